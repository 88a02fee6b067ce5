package overview

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/auth"
)

// The kinds of listeners for other nodes in the config open.listeners, whose entries are "KIND ADDRESS". ACLs don't protect them.
const (
	PeerListener  = "peer"
	RouteListener = "NATS route"
)

func isForNodes(entry string) bool {
	return strings.HasPrefix(entry, PeerListener+" ") || strings.HasPrefix(entry, RouteListener+" ")
}

// openListenersIn returns the listeners that are open according to a node's configs.
func openListenersIn(configs map[string]string) []string {
	var open []string
	for entry := range strings.SplitSeq(configs["open.listeners"], ",") {
		if isForNodes(entry) || entry != "" && auth.ModeIn(configs) != auth.On {
			open = append(open, entry)
		}
	}
	return open
}

// requestOpenListeners returns a node's listeners that other machines can use without authentication. It returns none if the node does
// not respond, or if the client may not see its configs.
func requestOpenListeners(ctx context.Context, node kmsg.Requestor, id int32) []string {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(id)}}
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return nil
	}
	configs := map[string]string{}
	for _, r := range resp.Resources {
		for _, c := range r.Configs {
			if c.Value != nil {
				configs[c.Name] = *c.Value
			}
		}
	}
	return openListenersIn(configs)
}
