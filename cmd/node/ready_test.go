package node

import (
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/test/poll"
)

// awaitReason waits until a check fails with a text, or passes if that is empty.
func awaitReason(t *testing.T, what string, check func() error, want string) {
	t.Helper()
	poll.NoError(t, func() error {
		err := check()
		return poll.Want(err == nil && want == "" || err != nil && want != "" && strings.Contains(err.Error(), want),
			"%s: got %v, want %q", what, err, want)
	})
}

func TestNodeWithAuthenticationServesOnlyOnceItsNATSListenerIsOpen(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	o.NATS, o.NATSLogin = "127.0.0.1:0", LoginOptional
	n, err := newNode(o.withDefaults())
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error, 1)
	go func() { started <- n.start(t.Context()) }()
	for n.Serves() != nil && len(started) == 0 {
		runtime.Gosched() // the moment is short
	}
	isOpen := n.gateways.logins.Load() != nil
	err = <-started
	defer stop(t, n)
	if err != nil || !isOpen {
		t.Errorf("got the error %v, and an open listener when the node first served: %t; want none, and true", err, isOpen)
	}
}

func TestNodeServesWhileAPartitionWaitsForAnother(t *testing.T) {
	t.Parallel()
	o := withPeers(options(t, t.TempDir()))
	o.LeaderTimeout = time.Millisecond
	first := start(t, o)
	joining := withPeers(options(t, t.TempDir()), first.PeerAddr())
	joining.ID, joining.Users = 2, missingUsers // only founders need them
	second := start(t, joining)
	topic, err := kadm.NewClient(client(t, first)).CreateTopic(t.Context(), 1, 2, nil, "logs")
	if err != nil {
		t.Fatal(err)
	}
	cluster := func(nodeLimit int) func() error { return func() error { return first.ClusterInSync(nodeLimit) } }
	awaitReason(t, "the cluster", cluster(2), "")
	awaitReason(t, "the cluster, with a limit of one node", cluster(1), "decommission")

	id := msg.TopicPartition{Topic: msg.TopicID(topic.ID)}
	withoutFirst := func(check func() error) func() error {
		return func() error {
			l, _ := first.network.announcer.Table.Get(id)
			l.Leader, l.InSync = 2, []msg.NodeID{2}
			first.network.announcer.Table.Record(leaders.Announcement{Partition: id, Leadership: l})
			return check()
		}
	}
	awaitReason(t, "the cluster, with a replica out of sync", withoutFirst(cluster(0)), "node 1 has replicas out of sync")
	awaitReason(t, "the node of that replica", withoutFirst(first.CaughtUp), "not in sync yet")

	stop(t, second)
	awaitReason(t, "the cluster without a node", cluster(0), "node 2 is down")
	stop(t, first)
	first = start(t, o)
	awaitReason(t, "Ready without a node", first.Ready, "have no leader")
	if err := errors.Join(first.Serves(), first.CaughtUp()); err != nil {
		t.Errorf("the remaining node alone: got %v, want it to serve and to have caught up", err)
	}
}

func TestProbesDoNotTakeUnreportedLinksForSound(t *testing.T) {
	t.Parallel()
	first := start(t, withPeers(options(t, t.TempDir())))
	joining := withPeers(options(t, t.TempDir()), first.PeerAddr())
	joining.ID = 2
	start(t, joining)
	cluster, linked := func() error { return first.ClusterInSync(0) }, func() error { return first.Linked(time.Hour) }
	awaitReason(t, "the cluster", cluster, "")
	awaitReason(t, "the links", linked, "")
	for what, check := range map[string]func() error{"the cluster": cluster, "the links": linked} {
		awaitReason(t, what+", with a new link", func() error {
			first.network.relay.LinkUp(2) // node 2 sees no change, and so reports nothing
			return check()
		}, "node 2 has not reported its links yet")
	}
}
