package bus

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"

	"github.com/troupe/troupe/actors/msg"
)

// ProbeRoute reports whether the route listener of a node of this cluster responds at an address. It looks the name up and dials as the
// server does, and sends nothing.
func (b *Bus) ProbeRoute(ctx context.Context, node msg.NodeID, address string) bool {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	line, _ := bufio.NewReader(io.LimitReader(c, maxRouteLogin)).ReadBytes('\n') // part of a line does not parse
	var info struct {
		Name    string `json:"server_name"`
		Cluster string `json:"cluster"`
	}
	err = json.Unmarshal(bytes.TrimPrefix(line, []byte("INFO ")), &info)
	return err == nil && info.Name == serverName(node) && info.Cluster == b.options.Cluster
}
