package trio

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/nats-io/nats-server/v2/server"
)

// streamNodeArgument is the first argument of a program that runs as a JetStream node. The second is a streamNode as JSON.
const streamNodeArgument = "jetstream-node"

// streamNode configures one node of a JetStream cluster.
type streamNode struct {
	Number  int
	Clients string
	Routes  []string // of all nodes
	Dir     string
	Always  bool // sync before each answer
}

// BecomeJetStreamNode does not return if LaunchJetStream has started this process. A program that uses that calls it first.
func BecomeJetStreamNode() {
	if len(os.Args) == 3 && os.Args[1] == streamNodeArgument {
		fmt.Fprintln(os.Stderr, "jetstream:", runStreamNode(os.Args[2]))
		os.Exit(1)
	}
}

func runStreamNode(text string) error {
	var n streamNode
	if err := json.Unmarshal([]byte(text), &n); err != nil {
		return err
	}
	o := &server.Options{ServerName: fmt.Sprint("node", n.Number), NoSigs: true, JetStream: true, StoreDir: n.Dir, SyncAlways: n.Always,
		JetStreamMaxStore: 20 << 30, JetStreamMaxMemory: 1 << 30}
	o.Host, o.Port = split(n.Clients)
	o.Cluster.Name = "bench"
	o.Cluster.Host, o.Cluster.Port = split(n.Routes[n.Number])
	for _, at := range n.Routes {
		o.Routes = append(o.Routes, &url.URL{Scheme: "nats", Host: at})
	}
	s, err := server.NewServer(o)
	if err != nil {
		return err
	}
	s.Start()
	s.WaitForShutdown()
	return server.ErrServerNotRunning
}

// split splits an address of FreeAddresses.
func split(address string) (host string, port int) {
	at := netip.MustParseAddrPort(address)
	return at.Addr().String(), int(at.Port())
}

// LaunchJetStream starts Nodes nodes of JetStream, as copies of this program. With always, they sync before each response.
func LaunchJetStream(dir, name string, always bool) (*Cluster, error) {
	c := &Cluster{Name: name}
	at, err := FreeAddresses(2 * Nodes)
	if err != nil {
		return c, err
	}
	self, err := os.Executable()
	if err != nil {
		return c, err
	}
	for i := range Nodes {
		text, err := json.Marshal(streamNode{Number: i, Clients: at[i], Routes: at[Nodes:], Dir: filepath.Join(dir, fmt.Sprint(name, i)),
			Always: always})
		if err != nil {
			return c, err
		}
		if err := c.Start(dir, exec.Command(self, streamNodeArgument, string(text))); err != nil {
			return c, err
		}
		c.NATS = append(c.NATS, "nats://"+at[i])
	}
	return c, nil
}
