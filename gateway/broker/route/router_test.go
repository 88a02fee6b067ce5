package route

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// cluster has the topics of both kinds of coordinators, with two partitions each.
type cluster struct {
	image   *metadata.Image
	clock   *clock.Virtual
	leaders [2]msg.NodeID
	// post receives every request, and sent lists where they went.
	post func(msg.Message) error
	sent []string
}

// follower is a replica whose leader is on another node.
type follower struct{ msg.Partition }

type followerView struct{ msg.View }

func (follower) View() msg.View        { return followerView{} }
func (followerView) State() *msg.State { return &msg.State{Leader: 7} }

func newCluster(t *testing.T) *cluster {
	t.Helper()
	image := metadatatest.New(t).Topic(Groups.Topic, msg.TopicID{1}, 2).Topic(Transactions.Topic, msg.TopicID{2}, 2).Image()
	return &cluster{image: image, clock: clock.NewVirtual(time.Unix(0, 0)), leaders: [2]msg.NodeID{7, 8}}
}

func (c *cluster) Leadership(tp msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: c.leaders[tp.Partition]}, true
}

func (c *cluster) Partition(msg.TopicPartition) (msg.Partition, bool) {
	return follower{}, true
}
func (c *cluster) Post(m msg.Message) error { return c.post(m) }

func (c *cluster) router() Router {
	return Router{Image: func() *metadata.Image { return c.image }, Leaders: c, Clock: c.clock,
		At: func(node msg.NodeID, actor string) msg.Target {
			c.sent = append(c.sent, fmt.Sprintf("%d %s", node, actor))
			return c
		}}
}

// add sends a request for a transactional id of partition 0, and returns its error.
func add(r Router) (got error) {
	q := &msg.AddToTransaction{Producer: msg.Producer{TransactionalID: "x"}}
	q.Done = func(err error) { got = err }
	r.AddToTransaction(q)
	return got
}

func answerWith(err error) func(msg.Message) error {
	return func(m msg.Message) error {
		m.(Request).Slot().Answer(err)
		return nil
	}
}

func TestRouterFindsCoordinator(t *testing.T) {
	c := newCluster(t)
	c.post = answerWith(nil)
	local := c.router().Local(1, c)
	if err := errors.Join(add(c.router()), add(local)); err != nil {
		t.Errorf("got %v, want no error", err)
	}
	if want := []string{"7 " + msg.TransactionCoordinator(0), "1 " + msg.TransactionCoordinator(0)}; !slices.Equal(c.sent, want) {
		t.Errorf("requests went to %q, want %q", c.sent, want)
	}
	c.leaders[0] = msg.NoNode
	if got := add(c.router()); !errors.Is(got, kerr.CoordinatorNotAvailable) {
		t.Errorf("without a leader: got %v, want COORDINATOR_NOT_AVAILABLE", got)
	}
	c.image = metadatatest.New(t).Image()
	if got := add(c.router()); !errors.Is(got, kerr.CoordinatorNotAvailable) {
		t.Errorf("without the topic: got %v, want COORDINATOR_NOT_AVAILABLE", got)
	}
	if got := add(local); !errors.Is(got, kerr.NotCoordinator) {
		t.Errorf("on this node without the topic: got %v, want NOT_COORDINATOR", got)
	}
}

// A partition gives up a producer's transaction on errors that it can't interpret, and so do clients.
func TestRouterReportsFailedDeliveriesAsRetriable(t *testing.T) {
	for _, test := range []struct{ cause, want error }{
		{msg.ErrStopped, kerr.NotCoordinator},
		{kerr.NotLeaderForPartition, kerr.NotCoordinator},
		{msg.ErrMailboxFull, kerr.CoordinatorLoadInProgress},
		{kerr.UnknownServerError, kerr.CoordinatorNotAvailable},
	} {
		c := newCluster(t)
		for _, post := range []func(msg.Message) error{answerWith(test.cause), func(msg.Message) error { return test.cause }} {
			c.post = post
			for _, r := range []Router{c.router(), c.router().Local(1, c)} {
				if got := add(r); !errors.Is(got, test.want) || !msg.IsUndecided(got) {
					t.Errorf("after %v: got %v, want %v", test.cause, got, test.want)
				}
			}
		}
	}
}

func TestListReportsEachCoordinatorThatIsMissing(t *testing.T) {
	for _, test := range []struct {
		name   string
		local  bool
		second func(msg.Message) error
		want   error
	}{
		{"moved", false, answerWith(kerr.NotCoordinator), kerr.NotCoordinator},
		{"on another node", true, answerWith(kerr.NotCoordinator), nil},
		{"loading", true, answerWith(kerr.CoordinatorLoadInProgress), kerr.CoordinatorLoadInProgress},
		{"silent", true, func(msg.Message) error { return nil }, kerr.RequestTimedOut},
	} {
		c := newCluster(t)
		c.post = func(m msg.Message) error {
			c.post, m.(*msg.ListGroups).Groups = test.second, []msg.ListedGroup{{ID: "b"}, {ID: "a"}}
			return answerWith(nil)(m)
		}
		r, calls := c.router(), 0
		if test.local {
			r = r.Local(1, c)
		}
		r.ListGroups(false, time.Second, func(all []msg.ListedGroup, failures []error) {
			calls++
			if len(all) != 2 || all[0].ID != "a" || len(failures) > 1 || !errors.Is(errors.Join(failures...), test.want) {
				t.Errorf("%s: got %v and %v, want the groups a and b, and %v", test.name, all, failures, test.want)
			}
		})
		if c.clock.Advance(time.Minute); calls != 1 {
			t.Errorf("%s: got %d responses, want 1", test.name, calls)
		}
	}
}
