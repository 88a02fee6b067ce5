package http

import (
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// inspectedNode reports what remains on a node, and notes the requests that change something.
type inspectedNode struct {
	id      msg.NodeID
	remains map[msg.NodeID]msg.Remains
	changes *string
}

func (n inspectedNode) Post(m msg.Message) error {
	switch q := m.(type) {
	case *msg.InspectReplica:
		remains, responds := n.remains[n.id]
		if !responds {
			return kerr.RequestTimedOut
		}
		q.Remains = remains
		q.Answer(nil)
	case *msg.RecoverUnsafe:
		*n.changes += fmt.Sprint("continue on ", n.id)
		q.Answer(nil)
	case *msg.RestartPartition:
		*n.changes += fmt.Sprint("restart without ", q.Empty)
		q.Answer(nil)
	}
	return nil
}

// The partition was moving from node 2 to the nodes 1 and 3.
func TestRecoveryOfALostPartitionKeepsTheMostCompleteCopy(t *testing.T) {
	c := newController(t)
	c.apply(metadatatest.Node(3, ""))
	c.apply(metadata.PartitionMoving{Topic: msg.TopicID{2},
		Target: []metadata.Replica{{Node: 1, Directory: "d", RaftID: 21}, {Node: 3, Directory: "d", RaftID: 23}}})
	type nodes = map[msg.NodeID]msg.Remains
	missing, some := msg.Remains{RaftID: 12, Missing: true}, msg.Remains{Term: 1, Index: 5}
	for name, tt := range map[string]struct {
		remains nodes
		want    string
	}{
		"nothing was copied":   {nodes{2: missing, 1: {RaftID: 21}, 3: {RaftID: 23}}, "restart without [12 21 23]"},
		"a longer log":         {nodes{2: missing, 1: some, 3: {Term: 1, Index: 6}}, "continue on 3"},
		"a later term":         {nodes{2: missing, 1: {Term: 2, Index: 4}, 3: some}, "continue on 1"},
		"a copy leads":         {nodes{2: missing, 1: some, 3: {Term: 1, Index: 5, Leads: true}}, ""},
		"a copy is silent":     {nodes{2: missing, 1: some}, ""},
		"the disk is back":     {nodes{2: some, 1: {}, 3: {}}, ""},
		"the origin is silent": {nodes{1: {}, 3: {}}, ""},
	} {
		got := ""
		client := admin.New(admin.Options{Directory: c, Image: func() *metadata.Image { return c.image }, Clock: clock.NewVirtual(start),
			At: func(node msg.NodeID, _ string) msg.Target { return inspectedNode{node, tt.remains, &got} }})
		q := httptest.NewRequest("POST", "/", nil)
		q.SetPathValue("topic", "lost")
		q.SetPathValue("number", "0")
		if _, err := recoverLost(client, q); got != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("%s: got %q and the error %v, want %q, or else an error", name, got, err, tt.want)
		}
	}
}
