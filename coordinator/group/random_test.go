package group

import (
	"fmt"
	"maps"
	"math/rand"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
)

// randomClients is clients of both protocols that do anything at any time: they join, sync, send heartbeats, hand
// partitions over or don't, commit, leave, and fall silent. Topics come and grow, and coordinators take over.
type randomClients struct {
	*coreTest
	r        *rand.Rand
	ids      []string  // that somebody was given
	requests []request // what the core has and has not answered
	count    int
}

// TestInvariantsHoldForRandomRequests checks after every step that the core's books are right, that no partition has
// two owners, and that another coordinator would know the same.
func TestInvariantsHoldForRandomRequests(t *testing.T) {
	for seed := range int64(30) {
		c := &randomClients{coreTest: newCoreTest(t), r: rand.New(rand.NewSource(seed))}
		c.topic("t", 6)
		for range 250 {
			c.step()
			c.checkGroups(seed)
		}
		c.core.Stop(nil)
		c.collectAnswers()
		for _, q := range c.requests {
			if _, waits := c.requestNames[q]; waits {
				t.Fatalf("seed %d: a %T was never answered", seed, q)
			}
		}
	}
}

func (c *randomClients) id() string {
	if len(c.ids) == 0 || c.r.Intn(6) == 0 {
		return ""
	}
	return c.ids[c.r.Intn(len(c.ids))]
}

func (c *randomClients) step() {
	c.count++
	switch c.r.Intn(20) {
	case 0:
		c.advance(time.Duration(c.r.Intn(20)) * time.Second)
	case 1:
		c.topic("t", 6+c.r.Intn(3))
	case 2:
		if c.r.Intn(4) == 0 {
			c.core.Stop(nil)
			c.collectAnswers()
			c.reload(c.compactedLog())
		}
	default:
		if q := c.randomRequest(); q != nil {
			c.requests = append(c.requests, q)
			c.requestNames[q] = "x"
			c.core.Handle(q, c.now)
		}
	}
	c.collectAnswers()
}

// compactedLog returns the log as compaction leaves it that has reached any batch.
func (c *randomClients) compactedLog() writtenLog {
	end := c.r.Intn(len(c.log) + 1)
	return append(fakelog.Compacted(c.log[:end]), c.log[end:]...)
}

// collectAnswers takes what the core wants done.
func (c *randomClients) collectAnswers() {
	out := c.core.TakeEffects()
	c.log.add(out, c.now)
	for _, a := range out.Answers {
		if _, waits := c.requestNames[a.Request]; !waits {
			c.t.Fatalf("%T was answered twice, or never asked", a.Request)
		}
		delete(c.requestNames, a.Request)
		switch q := a.Request.(type) {
		case *msg.JoinGroup:
			if q.NewMemberID != "" {
				c.ids = append(c.ids, q.NewMemberID)
			}
		case *msg.HeartbeatConsumer:
			if a.Err == nil && q.Epoch == 0 {
				c.ids = append(c.ids, q.NewMemberID)
			}
		}
	}
}

// randomRequest is a request that some client might send.
func (c *randomClients) randomRequest() request {
	asked := msg.Completion{Done: func(error) {}}
	id := c.id()
	var instance *string
	if c.r.Intn(3) == 0 {
		instance = stringPointer(fmt.Sprint("i", c.r.Intn(3)))
	}
	g, _ := c.core.find("g")
	epoch := int32(c.r.Intn(4))
	var owned []msg.AssignedTopic
	if g != nil {
		epoch = g.kind.currentEpoch()
		if k, is := kindAs[*consumer](g); is && k.members.get(id) != nil {
			m := k.members.get(id)
			epoch = m.epoch
			owned = c.core.describeAssignment(m.assigned)
		}
	}
	switch c.r.Intn(9) {
	case 0, 1:
		return &msg.JoinGroup{Completion: asked, Group: "g", MemberID: id, InstanceID: instance, ClientID: "c", ProtocolType: consumerType,
			SessionTimeout:   10 * time.Second,
			RebalanceTimeout: 20 * time.Second, HandsShake: c.r.Intn(2) == 0, Protocols: c.protocols()}
	case 2:
		q := &msg.SyncGroup{Completion: asked, Group: "g", MemberID: id, InstanceID: instance, Generation: epoch}
		for i, id := range c.ids {
			q.Assignments = append(q.Assignments, msg.MemberAssignment{ID: id,
				Assignment: encodeAssignment(0, []ownedTopic{{"t", []int32{int32(i % 6)}}})})
		}
		return q
	case 3:
		return &msg.HeartbeatGroup{Completion: asked, Group: "g", MemberID: id, InstanceID: instance, Generation: epoch}
	case 4:
		return &msg.CommitOffsets{Completion: asked, Group: "g", MemberID: id, Epoch: epoch, Retention: -1, KnowsEpochs: true,
			Offsets: []msg.CommittedOffset{{Topic: "t", Partition: int32(c.r.Intn(3)), Offset: int64(c.count)}}}
	case 5:
		if c.r.Intn(3) == 0 {
			return &msg.LeaveGroup{Completion: asked, Group: "g", Members: []msg.LeavingMember{{ID: id}, {InstanceID: instance}}}
		}
	case 6:
		return &msg.HeartbeatConsumer{Completion: asked, Group: "g", MemberID: fmt.Sprint("n", c.r.Intn(6)), InstanceID: instance,
			ClientID:         "c",
			RebalanceTimeout: 20 * time.Second,
			Topics:           []string{"t"}, Owned: []msg.AssignedTopic{}}
	case 7:
		if c.r.Intn(4) == 0 {
			epoch = -1 - int32(c.r.Intn(2))
		}
		q := &msg.HeartbeatConsumer{Completion: asked, Group: "g", MemberID: id, InstanceID: instance, ClientID: "c", RebalanceTimeout: -1,
			Epoch: epoch}
		if c.r.Intn(2) == 0 {
			q.Owned = append([]msg.AssignedTopic{}, owned...)
		}
		return q
	case 8:
		return &msg.FetchOffsets{Completion: asked, Group: "g", MemberEpoch: -1, All: true}
	}
	return nil
}

// protocols are some ways to assign; most clients know the first.
func (c *randomClients) protocols() []msg.GroupProtocol {
	var all []msg.GroupProtocol
	for i, name := range []string{"range", "sticky", "cooperative"} {
		if c.r.Intn(4) > i || i == 2 && len(all) == 0 {
			all = append(all, msg.GroupProtocol{Name: name, Metadata: subscriptionTo([]string{"t"}, nil)})
		}
	}
	return all
}

func (c *randomClients) checkGroups(seed int64) {
	for _, g := range c.core.sorted() {
		if k, is := kindAs[*consumer](g); is {
			c.checkConsumer(seed, k)
		} else {
			c.checkClassic(seed, g.classic())
		}
	}
	if c.count%5 > 0 {
		return
	}
	other := newCore(&countingRandom{})
	c.compactedLog().replay(other, func(err error) { c.t.Fatalf("seed %d, step %d: %v", seed, c.count, err) })
	for id, g := range c.core.groups {
		o, known := other.groups[id]
		old, isClassic := kindAs[*classic](g)
		if g.unused() && !known || isClassic && len(old.pending) > 0 && !known {
			continue
		}
		if !known && isClassic && !old.written && len(g.offsets) == 0 {
			continue // its first rebalance is under way
		}
		if !known {
			c.t.Fatalf("seed %d, step %d: another coordinator does not know the group", seed, c.count)
		}
		if !equalOffsets(g.offsets, o.offsets) {
			c.t.Fatalf("seed %d, step %d: offsets %v, and after a take-over %v", seed, c.count, g.offsets, o.offsets)
		}
		if k, is := kindAs[*consumer](g); is {
			replayed, _ := kindAs[*consumer](o)
			checkSameConsumers(c.t, fmt.Sprintf("seed %d, step %d", seed, c.count), k, replayed)
		}
	}
}

// equalOffsets compares offsets without their positions, which depend on what compaction has left.
func equalOffsets(a, b offsets) bool {
	return maps.EqualFunc(a, b, func(a, b map[int32]offset) bool {
		return maps.EqualFunc(a, b, func(a, b offset) bool {
			a.position = b.position
			return a == b
		})
	})
}

func checkSameConsumers(t *testing.T, where string, a, b *consumer) {
	t.Helper()
	if b == nil || a.epoch != b.epoch || a.targetEpoch != b.targetEpoch || a.hash != b.hash || len(a.members.list) != len(b.members.list) {
		t.Fatalf("%s: a group in epoch %d, target %d, %d members; after a take-over %+v", where, a.epoch, a.targetEpoch,
			len(a.members.list), b)
	}
	for _, m := range a.members.list {
		o := b.members.get(m.id)
		if o == nil || o.epoch != m.epoch || o.state != m.state || !o.assigned.equal(m.assigned) || !o.revoking.equal(m.revoking) ||
			!a.target[m.id].equal(b.target[m.id]) ||
			!slices.Equal(o.topics, m.topics) || (o.classic == nil) != (m.classic == nil) || !reflect.DeepEqual(o.since, m.since) ||
			!equalPointers(o.instance, m.instance) {
			t.Fatalf("%s: member %+v, and after a take-over %+v", where, m, o)
		}
	}
}

func (c *randomClients) checkConsumer(seed int64, k *consumer) {
	owners := 0
	for _, m := range k.members.list {
		if m.epoch > k.targetEpoch || k.targetEpoch > k.epoch {
			c.t.Fatalf("seed %d, step %d: member in epoch %d, target %d, group %d", seed, c.count, m.epoch, k.targetEpoch, k.epoch)
		}
		for _, a := range []assignment{m.assigned, m.revoking} {
			for t, partitions := range a {
				for _, p := range partitions {
					owners++
					if k.owners[t][p] != m.id {
						c.t.Fatalf("seed %d, step %d: %s has %d, which is in the books of %q", seed, c.count, m.id, p, k.owners[t][p])
					}
				}
			}
		}
		if m.instance != nil && k.statics[*m.instance] != m.id {
			c.t.Fatalf("seed %d, step %d: instance %s is %s, not %s", seed, c.count, *m.instance, k.statics[*m.instance], m.id)
		}
	}
	for _, booked := range k.owners {
		owners -= len(booked)
	}
	if owners != 0 {
		c.t.Fatalf("seed %d, step %d: the books have %d owners more or less than there are", seed, c.count, owners)
	}
}

func (c *randomClients) checkClassic(seed int64, k *classic) {
	newJoin, supported, common := 0, map[string]int{}, len(k.members.list) == 0
	for _, m := range k.members.list {
		if m.join != nil {
			newJoin++
		}
		for _, p := range m.protocols {
			supported[p.Name]++
			common = common || supported[p.Name] == len(k.members.list)
		}
		if m.sync != nil && k.state != completing {
			c.t.Fatalf("seed %d, step %d: %s waits for an assignment while %s", seed, c.count, m.id, k.state)
		}
	}
	switch {
	case newJoin != k.joining:
		c.t.Fatalf("seed %d, step %d: %d members have joined, the books say %d", seed, c.count, newJoin, k.joining)
	case len(supported) > 0 && !reflect.DeepEqual(supported, k.supported):
		c.t.Fatalf("seed %d, step %d: protocols %v, the books say %v", seed, c.count, supported, k.supported)
	case !common:
		c.t.Fatalf("seed %d, step %d: %d members know protocols %v, want one that all know", seed, c.count, len(k.members.list), supported)
	case k.state == empty && len(k.members.list) > 0, (k.state == stable || k.state == completing) && len(k.members.list) == 0:
		c.t.Fatalf("seed %d, step %d: %s with %d members", seed, c.count, k.state, len(k.members.list))
	case (k.state == stable || k.state == completing) && k.members.get(k.leader) == nil:
		c.t.Fatalf("seed %d, step %d: the leader %q is no member", seed, c.count, k.leader)
	}
}

// BenchmarkHeartbeat is the steady state of a consumer group of a thousand members.
func BenchmarkHeartbeat(b *testing.B) {
	s := newCoreTest(nil)
	s.t = &testing.T{}
	s.topic("t", 1000)
	for i := range 1000 {
		s.core.Handle(&msg.HeartbeatConsumer{Group: "g", MemberID: fmt.Sprint("m", i), Topics: []string{"t"}, Owned: []msg.AssignedTopic{}},
			s.now)
		s.core.TakeEffects()
	}
	g, _ := s.core.find("g")
	for range 3 {
		for _, m := range g.consumer().members.list {
			s.core.Handle(&msg.HeartbeatConsumer{Group: "g", MemberID: m.id, Epoch: m.epoch, RebalanceTimeout: -1,
				Owned: s.core.describeAssignment(m.assigned)}, s.now)
		}
		s.core.TakeEffects()
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		m := g.consumer().members.list[i%1000]
		s.core.Handle(&msg.HeartbeatConsumer{Group: "g", MemberID: m.id, Epoch: m.epoch, RebalanceTimeout: -1, ClientID: "",
			ClientHost: ""}, s.now)
		s.core.TakeEffects()
	}
}
