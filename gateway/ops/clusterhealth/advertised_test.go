package clusterhealth

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestNodesThatAdvertiseOneAddressAreNamed(t *testing.T) {
	for name, c := range map[string]struct {
		hosts, peers [2]string
		want         bool
	}{
		"their own hosts":          {[2]string{"a", "b"}, [2]string{"a", "b"}, false},
		"one host":                 {[2]string{"a", "A"}, [2]string{"a", "b"}, true},
		"loopback of one machine":  {[2]string{"localhost", "127.0.0.1"}, [2]string{"127.0.0.1", "127.0.0.1"}, true},
		"loopback of two machines": {[2]string{"localhost", "localhost"}, [2]string{"a", "b"}, false},
	} {
		b := metadatatest.New(t)
		for i, host := range c.hosts {
			n := metadatatest.Node(msg.NodeID(2+i), "")
			n.Listeners, n.Peer = map[string]msg.Endpoint{"PLAINTEXT": {Host: host, Port: 1234}}, msg.Endpoint{Host: c.peers[i], Port: 1}
			b.Apply(n)
		}
		got := (&Observer{Image: b.Image()}).AddressWarnings()
		if strings.Contains(fmt.Sprint(got), "the nodes 2 and 3 both advertise") != c.want {
			t.Errorf("%s: got %q, want a warning: %t", name, got, c.want)
		}
	}
}
