package brokersim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// forkAndDelete forks tiered partitions, also forks, and deletes all but the last two. It sends the requests of admin.Client.Fork itself,
// which uses goroutines.
func forkAndDelete(s *script) {
	c := s.cluster
	sources, originals := slices.Clone(c.histories), len(c.histories) // without keptTopic, whose work begins later
	for number := 1; originals > 0; number++ {
		s.pause(time.Second)
		if c.healed {
			return
		}
		h := sources[s.random.IntN(len(sources))]
		t := prepareFork(s, h, number)
		if t == nil || !createFork(s, t) {
			continue
		}
		h.id, h.end = msg.TopicPartition{Topic: t.ID}, min(h.end, t.Prepared.Partitions[0].End)
		sources, c.histories = append(sources, h), append(c.histories, h)
		if s.oneIn(2) {
			c.scribble(h.id, scribblePause)
		}
		if len(sources) > originals+2 {
			oldest := sources[originals].id
			sources = slices.Delete(sources, originals, originals+1)
			c.histories = slices.DeleteFunc(c.histories, func(h history) bool { return h.id == oldest })
			deleteFork(s, oldest.Topic)
		}
	}
}

// await returns the response to a request, or a timeout.
func (s *script) await(send func(done func(error))) error {
	var result error = kerr.RequestTimedOut
	s.wait(func(wake func()) {
		s.cluster.clock.AfterFunc(requestTimeout, wake)
		send(func(err error) {
			result = err
			s.cluster.clock.AfterFunc(0, wake)
		})
	})
	return result
}

// prepareFork returns a topic of one partition whose logs are made, or nil.
func prepareFork(s *script, of history, number int) *msg.NewTopic {
	c := s.cluster
	leader, state := c.serverOf(of.id)
	if leader == nil {
		return nil
	}
	t := &msg.NewTopic{Name: fmt.Sprint("fork-", number), ID: msg.TopicID{1, byte(number >> 8), byte(number)}, Partitions: -1,
		ReplicationFactor: -1, Assignment: [][]msg.NodeID{state.Replicas}, Configs: map[string]*string{},
		Prepared: &msg.PreparedTopic{Incarnations: map[msg.NodeID]string{}, Marks: leader.inside.Image().Collector().Marks}}
	for key, value := range tieredConfigs(of.expires) {
		t.Configs[key] = &value
	}
	first := msg.ForkPartition{Fork: msg.TopicPartition{Topic: t.ID}, End: -1, Transactions: c.txns != nil}
	if s.oneIn(2) {
		first.End = state.HighWatermark - s.random.Int64N(state.HighWatermark-state.LogStart+1)
	}
	ask := func(n *node, q *msg.ForkPartition) bool {
		t.Prepared.Incarnations[n.id] = n.incarnation()
		return n.running() && s.await(func(done func(error)) {
			q.Completion = msg.Completion{Done: done}
			if err := n.inside.At(msg.PartitionName(of.id)).Post(q); err != nil {
				done(err)
			}
		}) == nil
	}
	if !ask(leader, &first) {
		return nil
	}
	p := msg.PreparedPartition{Beginning: msg.Beginning{Last: first.Last, End: first.Point.End}}
	for _, id := range state.Replicas {
		if q := first; id == leader.id || ask(c.node(int(id)), &q) && q.Last == first.Last && q.Term == first.Term {
			p.Founders = append(p.Founders, id)
		}
	}
	t.Prepared.Partitions = []msg.PreparedPartition{p}
	s.trace("%s (%s) is prepared from %s on %v: %+v", t.Name, t.ID, of.id, p.Founders, p.Beginning)
	return t
}

// createFork creates the topic at once, during the collector's next mark, or just after it.
func createFork(s *script, t *msg.NewTopic) bool {
	c := s.cluster
	if when := s.random.IntN(3); when > 0 {
		_ = s.await(func(done func(error)) { c.bucket.listed = func() { done(nil) } }) // the collector may be suspended
		s.sleep(time.Duration(when-1) * 100 * time.Millisecond)
	}
	q := &msg.CreateTopics{Topics: []*msg.NewTopic{t}}
	if s.await(func(done func(error)) { c.ask(q, done) }) != nil {
		return false
	}
	s.trace("creating %s: %v", t.Name, t.Err)
	if t.Err == nil {
		c.sometimes(tieredForked)
	}
	return t.Err == nil
}

func deleteFork(s *script, id msg.TopicID) {
	s.cluster.bucket.check.dropped[id] = true
	for ; ; s.pause(200 * time.Millisecond) {
		q := &msg.DeleteTopics{Topics: []*msg.DeletedTopic{{ID: id}}}
		err := s.await(func(done func(error)) { s.cluster.ask(q, done) })
		if err == nil && (q.Topics[0].Err == nil || errors.Is(q.Topics[0].Err, kerr.UnknownTopicID)) {
			return
		}
	}
}
