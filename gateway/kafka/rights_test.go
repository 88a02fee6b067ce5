package kafka

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/test/poll"
)

// withRights makes a server enforce ACLs.
func (env *testEnv) withRights(o *Options) {
	env.Helper()
	var err error
	env.authority, err = auth.New(auth.Options{
		Image: env.Image, Clock: clock.System(), Log: zerolog.Nop(),
		Static: map[string]string{"authorizer.mode": "on", "super.users": "User:root"},
	})
	if err != nil {
		env.Fatal(err)
	}
	o.Authority = env.authority
}

// allow returns an ACL that lets all clients pass a rule for a resource.
func allow(r *rights.Rule, name string) msg.ACL {
	if r.Resource() == msg.ClusterACLResource {
		name = msg.ClusterACLName
	}
	return msg.ACL{
		Resource: r.Resource(), Pattern: msg.LiteralACLPattern, Name: name, Principal: "User:*", Host: "*", Operation: r.Operation(),
		Permission: msg.AllowPermission,
	}
}

func (env *testEnv) grant(r *rights.Rule, name string) {
	env.apply(metadata.ACLCreated{ACL: allow(r, name)})
	env.authority.Apply(env.Image())
}

func (env *testEnv) revoke(r *rights.Rule, name string) {
	env.apply(metadata.ACLDeleted{ACL: allow(r, name)})
	env.authority.Apply(env.Image())
}

// dialAs connects a client that counts as logged in.
func dialAs(s *Server, addr string, t *testing.T, p auth.Principal) *client {
	t.Helper()
	c := dial(t, addr)
	roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(3))
	for _, open := range s.connections.Connections() {
		open.SetSession(auth.Session{Principal: p})
	}
	return c
}

// failAllButShareOffsets lets the requests pass whose topics are denied in the response of the coordinator.
func failAllButShareOffsets(m msg.Message) error {
	switch m.(type) {
	case *msg.DescribeShares, *msg.ResetShares, *msg.DeleteShares:
		return failWith(nil).Post(m)
	}
	return failWith(kerr.InvalidRequest).Post(m)
}

// inShareSession opens a session for a request that needs one.
func inShareSession(c *client, req kmsg.Request) kmsg.Request {
	var group, member *string
	switch q := req.(type) {
	case *kmsg.ShareFetchRequest:
		group, member, q.ShareSessionEpoch, q.ForgottenTopicsData = q.GroupID, q.MemberID, 1, nil
		q.MaxRecords, q.ShareAcquireMode, q.IsRenewAck = 1, 0, false
	case *kmsg.ShareAcknowledgeRequest:
		group, member, q.ShareSessionEpoch = q.GroupID, q.MemberID, 1
		q.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			{AcknowledgeTypes: []int8{1}}}
	default:
		return req
	}
	roundTrip[kmsg.Response](c, &kmsg.ShareFetchRequest{Version: 1, GroupID: group, MemberID: member})
	return req
}

// The rights that the table names are enough, and none of them can be left out.
func TestAPIsNeedTheRightsOfTheTable(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic(msg.TransactionsTopic, 1)
	env.createTopic(msg.OffsetsTopic, 1)
	env.createTopic(secret, 2)
	server, addr := env.startServer(env.withRights, func(o *Options) {
		o.At = func(msg.NodeID, string) msg.Target { return fakeCoordinator(failAllButShareOffsets) }
	})
	c := dialAs(server, addr, t, auth.User("ann"))
	refused := func(a *api) bool {
		resp := roundTrip[kmsg.Response](c, inShareSession(c, secretRequest(a, a.min, false)))
		return slices.ContainsFunc(errorCodes(reflect.ValueOf(resp)), func(code int16) bool { return slices.Contains(refusals, code) })
	}
	for _, a := range registeredAPIs() {
		if refusesNothing(a, a.min) {
			continue
		}
		for _, r := range a.need.rules {
			env.grant(r, secret)
		}
		if refused(a) {
			t.Errorf("%s is refused with %s", a.name, inWords(a.need.rules))
		}
		for _, r := range a.need.rules {
			env.revoke(r, secret)
			if a.need.note == "" && !refused(a) { // a note names alternatives
				t.Errorf("%s is allowed without %s", a.name, inWords(of(r)))
			}
			env.grant(r, secret)
		}
		for _, r := range a.need.rules {
			env.revoke(r, secret)
		}
	}
}

// awaitWaiter waits until a fetch waits at a partition.
func awaitWaiter(t *testing.T, p *fakePartition) {
	t.Helper()
	poll.NoError(t, func() error { return poll.Want(p.waiterCount() > 0, "no fetch waits") })
}

func TestRevokedRightEndsWaitingFetch(t *testing.T) {
	env := newTestEnv(t)
	topic := env.createTopic("t", 1)
	_, addr := env.startServer(env.withRights)
	env.grant(rights.Consume, "t")
	c := dial(t, addr)
	req := newFetchRequest(12, "t", 0, 0)
	req.MaxWaitMillis, req.MinBytes = int32(time.Hour.Milliseconds()), 1
	id := c.send(req)
	awaitWaiter(t, topic[0])
	env.revoke(rights.Consume, "t")
	got, body := c.receive()
	resp := decodeReply[*kmsg.FetchResponse](t, req, body)
	if code := resp.Topics[0].Partitions[0].ErrorCode; got != id || code != noTopicRight {
		t.Errorf("request %d was answered with error %d, want request %d and %d", got, code, id, noTopicRight)
	}
}

func TestPatternMatchesOnlyTopicsThatTheClientMaySee(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic(msg.OffsetsTopic, 1)
	env.createTopic("a", 1)
	env.createTopic("b", 1)
	_, addr := env.startServer(env.withRights, func(o *Options) {
		o.At = func(msg.NodeID, string) msg.Target {
			return fakeCoordinator(func(m msg.Message) error {
				q := m.(*msg.HeartbeatConsumer)
				q.Assignment = &[]msg.AssignedTopic{{Topic: topicID("a"), Partitions: []int32{0}},
					{Topic: topicID("b"), Partitions: []int32{0}}}
				q.Answer(nil)
				return nil
			})
		}
	})
	env.grant(rights.JoinGroup, "g")
	env.grant(rights.Consume, "b")
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.SubscribedTopicRegex = 1, "g", "m", kmsg.StringPtr(".*")
	resp := roundTrip[*kmsg.ConsumerGroupHeartbeatResponse](dial(t, addr), req)
	if resp.ErrorCode != 0 || len(resp.Assignment.Topics) != 1 || resp.Assignment.Topics[0].TopicID != topicID("b") {
		t.Errorf("got error %d and assignment %+v, want topic b", resp.ErrorCode, resp.Assignment)
	}
}
