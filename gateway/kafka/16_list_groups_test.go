package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// A client would take a partial list for the whole one.
func TestListsFailIfCoordinatorIsSilent(t *testing.T) {
	env, virtual := newTestEnv(t), clock.NewVirtual(time.Unix(0, 0))
	env.createTopic(msg.OffsetsTopic, 2)
	env.createTopic(msg.TransactionsTopic, 2)
	responding := fakeCoordinator(func(m msg.Message) error {
		switch q := m.(type) {
		case *msg.ListGroups:
			q.Groups = []msg.ListedGroup{{ID: "g"}}
			q.Answer(nil)
		case *msg.ListTransactions:
			q.Transactions = make([]msg.DescribedTransaction, 1)
			q.Answer(nil)
		}
		return nil
	})
	silent := fakeCoordinator(func(msg.Message) error {
		virtual.Advance(groupTimeout)
		return nil
	})
	_, addr := env.startServer(func(o *Options) {
		o.At = func(_ msg.NodeID, name string) msg.Target {
			if name == msg.GroupCoordinator(0) || name == msg.TransactionCoordinator(0) {
				return responding
			}
			return silent
		}
		o.Broker = newBroker(o, virtual)
	})
	c, want := dial(t, addr), kerr.CoordinatorNotAvailable
	if r := roundTrip[*kmsg.ListGroupsResponse](c, kmsg.NewPtrListGroupsRequest()); r.ErrorCode != want.Code || len(r.Groups) > 0 {
		t.Errorf("ListGroups: got %+v, want only %s", r, want.Message)
	}
	r := roundTrip[*kmsg.ListTransactionsResponse](c, kmsg.NewPtrListTransactionsRequest())
	if r.ErrorCode != want.Code || len(r.TransactionStates) > 0 {
		t.Errorf("ListTransactions: got %+v, want only %s", r, want.Message)
	}
}

// No other node lists the groups of such a coordinator.
func TestListsFailWhileCoordinatorIsInTransit(t *testing.T) {
	for _, tt := range []struct {
		name   string
		role   msg.Role
		leader msg.NodeID
		lease  msg.Lease
		want   int16
	}{
		{"a follower", msg.Follower, 2, nil, 0},
		{"a lapsed lease", msg.Leader, 1, fixedLease{}, kerr.CoordinatorNotAvailable.Code},
		{"a transfer", msg.Follower, msg.NoNode, movingLease{}, kerr.CoordinatorNotAvailable.Code},
	} {
		env := newTestEnv(t)
		for _, topic := range []string{msg.OffsetsTopic, msg.TransactionsTopic} {
			p := env.createTopic(topic, 1)[0]
			p.state.Role, p.state.Leader, p.state.Lease = tt.role, tt.leader, tt.lease
		}
		_, addr := env.startServer(func(o *Options) {
			o.At = func(msg.NodeID, string) msg.Target {
				return fakeCoordinator(func(msg.Message) error { return kerr.NotCoordinator })
			}
			o.Broker = newBroker(o, clock.System())
		})
		c := dial(t, addr)
		groups := roundTrip[*kmsg.ListGroupsResponse](c, kmsg.NewPtrListGroupsRequest()).ErrorCode
		transactions := roundTrip[*kmsg.ListTransactionsResponse](c, kmsg.NewPtrListTransactionsRequest()).ErrorCode
		if groups != tt.want || transactions != tt.want {
			t.Errorf("%s: got error %d for groups and %d for transactions, want %d", tt.name, groups, transactions, tt.want)
		}
	}
}
