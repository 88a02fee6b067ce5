package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// advertisedTo returns the address that the node advertises to a client of the given address.
func advertisedTo(t *testing.T, n *Node, address string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	meta, err := kadm.NewClient(client(t, n, kgo.SeedBrokers(address))).BrokerMetadata(ctx)
	if err != nil {
		t.Fatalf("asking %s: %v", address, err)
	}
	return net.JoinHostPort(meta.Brokers[0].Host, fmt.Sprint(meta.Brokers[0].Port))
}

// Some clients dial only the first address that localhost resolves to.
func TestLocalhostListensOnBothLoopbackAddresses(t *testing.T) {
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no ::1: ", err)
	}
	probe.Close()
	for name, l := range map[string]Listener{
		"bound to localhost":         {Name: "PLAINTEXT", Bind: "localhost:0"},
		"advertised as localhost":    {Name: "PLAINTEXT", Bind: "127.0.0.1:0", Advertise: "localhost:0"},
		"bound to and advertised so": {Name: "PLAINTEXT", Bind: "LOCALHOST:0", Advertise: "localhost:0"},
	} {
		t.Run(name, func(t *testing.T) {
			o := options(t, t.TempDir())
			o.Kafka = []Listener{l}
			n := start(t, o)
			_, port, _ := net.SplitHostPort(n.KafkaAddr())
			for _, host := range []string{"127.0.0.1", "::1"} {
				if got, want := advertisedTo(t, n, net.JoinHostPort(host, port)), "localhost:"+port; got != want {
					t.Errorf("a client of %s gets the address %s, want %s", host, got, want)
				}
			}
		})
	}
}

func TestLocalhostIsNotAdvertisedIfAnotherProcessHasThePort(t *testing.T) {
	o := options(t, t.TempDir())
	address := reserveAddress(t, &o)
	other, err := net.Listen("tcp", withHost("::1", address))
	if err != nil {
		t.Skip("this machine has no ::1: ", err)
	}
	defer other.Close()
	o.Kafka = []Listener{{Name: "PLAINTEXT", Bind: withHost("localhost", address)}}
	n := start(t, o)
	if got := advertisedTo(t, n, n.KafkaAddr()); !strings.HasPrefix(got, "127.0.0.1:") {
		t.Errorf("clients get %s, want 127.0.0.1, as another process has the port on ::1", got)
	}
}
