package node

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/long"
)

func TestMemberIsTakenOverWithoutRoutes(t *testing.T) {
	long.Test(t)
	t.Parallel()
	nodes := startThree(t, func(o *Options) {
		o.Routes = ""
		o.Static = map[string]string{"offsets.topic.num.partitions": "1"}
	})
	if _, err := kadm.NewClient(client(t, nodes[0])).CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	awaitMembers := func(n *Node, want int) {
		t.Helper()
		awaitReason(t, fmt.Sprintf("node %d with %d members", n.o.ID, want), func() error {
			if got := n.meter.Members.Read().Members; got != want {
				return fmt.Errorf("%d members", got)
			}
			return nil
		}, "")
	}
	for _, n := range nodes[:2] {
		awaitMembers(n, 0)
		conn, err := nats.Connect("nats://"+n.NATSAddr(), nats.Timeout(hangAfter))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		inbox, err := conn.SubscribeSync(nats.NewInbox())
		if err != nil {
			t.Fatal(err)
		}
		pull := []byte(`{"member":"a","topics":["t"],"wait_ms":60000,"session_ms":600000}`)
		if err := conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbPull), inbox.Subject, pull); err != nil {
			t.Fatal(err)
		}
		awaitMembers(n, 1)
	}
	awaitMembers(nodes[0], 0)
}
