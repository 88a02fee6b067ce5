package brokersim

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// chain is a topic whose records the members of a group process: for each record that a member reads, it writes another
// one to the next partition, until the last step. It commits its position in the same transaction, so every record has
// exactly one successor, whatever happens to members and coordinators.
type chain struct {
	txns  *transactions
	topic *topic
	// classic means that the members use the classic protocol, and not the consumer protocol (KIP-848).
	classic bool
	// sources counts the clients that write first records.
	sources int
	records map[recordAt]*chainRecord
	// unprocessed counts the records without a successor, except for those of the last step.
	unprocessed int
}

// chainSteps is the number of the last step.
const chainSteps = 3

type recordAt struct {
	partition int32
	offset    int64
}

// chainRecord is a committed record of a chain, and its successor.
type chainRecord struct {
	by         *transaction // nil if only the successor is known yet
	successors int
}

// Chain starts a group of n members that process the records of a new topic until Check, and clients that write the
// first records. The members use the consumer protocol (KIP-848).
func (c *Cluster) Chain(topic string, n int) { c.chain(topic, n, false) }

// ClassicChain is like Chain, with members that use the classic protocol.
func (c *Cluster) ClassicChain(topic string, n int) { c.chain(topic, n, true) }

func (c *Cluster) chain(topic string, n int, classic bool) {
	k := c.transacts()
	c.CreateTopic(topic, accounts, min(3, len(c.nodes)))
	t := c.topicNamed(topic)
	if t == nil {
		return
	}
	chain := &chain{txns: k, topic: t, classic: classic, records: map[recordAt]*chainRecord{}, sources: 2}
	k.chains[t.partitions[0].Topic] = chain
	for i := range chain.sources {
		id := fmt.Sprint(topic, "-source-", i)
		k.client("source", func(s *script) { chain.write(newTxnProducer(s, id)) })
	}
	for i := range n {
		id := fmt.Sprint(topic, "-", i)
		k.client("member", func(s *script) {
			(&chainMember{txnProducer: newTxnProducer(s, id), chain: chain, positions: map[int32]int64{}}).run()
		})
	}
}

// write writes first records, until some were committed after the last fault.
func (k *chain) write(p *txnProducer) {
	for done := false; !done; p.pause(500 * time.Millisecond) {
		healed := p.cluster.healed
		committed := p.transact(func() error {
			for range 1 + p.random.IntN(2) {
				if err := p.write(k.topic, int32(p.random.IntN(len(k.topic.partitions))), "0/0/0"); err != nil {
					return err
				}
			}
			if !healed && p.oneIn(4) {
				return errChanged
			}
			return nil
		})
		done = healed && committed
	}
	k.sources--
}

func (k *chain) record(at recordAt) *chainRecord {
	l := k.records[at]
	if l == nil {
		l = &chainRecord{}
		k.records[at] = l
	}
	return l
}

// committed is called with each record that the log shows as committed.
func (k *chain) committed(partition int32, r txnRecord) {
	var step int
	var from recordAt
	if _, err := fmt.Sscanf(r.content, "%d/%d/%d", &step, &from.partition, &from.offset); err != nil {
		k.txns.cluster.violated("exactly once", "partition %d of %s: offset %d has %q", partition, k.topic.name, r.offset, r.content)
		return
	}
	if k.record(recordAt{partition, r.offset}).by = r.txn; step < chainSteps {
		k.unprocessed++
	}
	if step == 0 {
		return
	}
	k.unprocessed--
	l := k.record(from)
	if l.successors++; l.successors > 1 {
		k.txns.cluster.violated("exactly once",
			"%s: the record at offset %d of partition %d was processed %d times, at last in transaction "+
				"%d of %s", k.topic.name, from.offset, from.partition, l.successors, r.txn.number, r.txn.id)
	}
	k.txns.dependencies = append(k.txns.dependencies, dependency{l, r.txn})
}

// finished reports whether every record is processed.
func (k *chain) finished() bool { return k.txns.cluster.healed && k.sources == 0 && k.unprocessed == 0 }

// chainMember is a member of the group that processes a chain.
type chainMember struct {
	*txnProducer
	chain *chain
	id    string // the member id
	// epoch is the member epoch or the generation. It is 0 while the member is in no group.
	epoch       int32
	coordinator *node
	owned       []int32
	// positions are the next offsets to read, of partitions where they are known.
	positions map[int32]int64
}

// run processes records until the chain is finished.
func (m *chainMember) run() {
	stay := m.stayOrJoin
	if !m.chain.classic {
		stay, m.id = m.heartbeat, fmt.Sprint(m.name, " of ", m.chain.topic.name)
	}
	for ; !m.chain.finished(); m.pause(100 * time.Millisecond) {
		if !stay() {
			continue
		}
		for _, partition := range slices.Clone(m.owned) {
			m.process(partition)
		}
	}
}

// find returns the group's coordinator, or nil.
func (m *chainMember) find() *node {
	if m.coordinator == nil {
		m.coordinator = m.findCoordinator(m.chain.topic.name, 0)
	}
	return m.coordinator
}

func (m *chainMember) forget() { m.coordinator = nil }

// lose gives up all partitions.
func (m *chainMember) lose(why error) {
	m.trace("loses its partitions %v: %v", m.owned, why)
	m.epoch, m.owned = 0, nil
	clear(m.positions)
}

// heartbeat joins the group, or stays in it, and learns which partitions the member has.
func (m *chainMember) heartbeat() bool {
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Version, q.Group, q.MemberID, q.MemberEpoch, q.RebalanceTimeoutMillis = 1, m.chain.topic.name, m.id, m.epoch, 5000
	q.SubscribedTopicNames = []string{m.chain.topic.name}
	q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if len(m.owned) > 0 {
		q.Topics = append(q.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: m.chain.topic.partitions[0].Topic,
			Partitions: m.owned})
	}
	r, err := m.call(m.find, m.forget, q, func(r kmsg.Response) int16 { return r.(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode })
	if err != nil {
		m.lose(err)
		return false
	}
	got := r.(*kmsg.ConsumerGroupHeartbeatResponse)
	if m.epoch = got.MemberEpoch; got.Assignment == nil {
		return true
	}
	before := m.owned
	m.owned = nil
	for _, t := range got.Assignment.Topics {
		m.owned = append(m.owned, t.Partitions...)
	}
	for p := range m.positions {
		if !slices.Contains(m.owned, p) {
			delete(m.positions, p)
		}
	}
	if !slices.Equal(m.owned, before) {
		m.trace("has partitions %v in epoch %d", m.owned, m.epoch)
	}
	return true
}

// position returns the next offset to read in a partition.
func (m *chainMember) position(partition int32) (offset int64, ok bool) {
	if at, known := m.positions[partition]; known {
		return at, true
	}
	q := kmsg.NewPtrOffsetFetchRequest()
	q.Version, q.Group, q.RequireStable = 7, m.chain.topic.name, true
	q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: m.chain.topic.name, Partitions: []int32{partition}}}
	r, err := m.call(m.find, m.forget, q, func(r kmsg.Response) int16 {
		if got := r.(*kmsg.OffsetFetchResponse); got.ErrorCode != 0 {
			return got.ErrorCode
		}
		return r.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0].ErrorCode
	})
	if err != nil {
		return 0, false
	}
	m.positions[partition] = max(r.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0].Offset, 0)
	return m.positions[partition], true
}

// chainWriting limits the records of a transaction between distant nodes. Each takes a round trip, and the shortest timeout is 2 s.
const chainWriting = 750 * time.Millisecond

// process reads some records of a partition, and writes their successors.
func (m *chainMember) process(partition int32) {
	from, ok := m.position(partition)
	if !ok {
		return
	}
	read, next := m.fetch(partition, from)
	if len(read) == 0 {
		m.positions[partition] = next
		return
	}
	if most := max(1, int(chainWriting/max(m.cluster.knobs.roundTrip, 1))); len(read) > most {
		read, next = read[:most], read[most].offset
	}
	committed := m.transact(func() error {
		for _, r := range read {
			var step int
			if _, err := fmt.Sscanf(r.content, "%d/", &step); err != nil || step == chainSteps {
				continue
			}
			to := (partition + 1) % int32(len(m.chain.topic.partitions))
			if err := m.write(m.chain.topic, to, fmt.Sprintf("%d/%d/%d", step+1, partition, r.offset)); err != nil {
				return err
			}
		}
		if m.oneIn(15) {
			m.linger(10 * time.Second) // perhaps others get its partitions meanwhile
		}
		return m.commitOffset(m.chain.topic.name, m, m.chain.topic, partition, next)
	})
	if delete(m.positions, partition); committed {
		m.positions[partition] = next
	}
}

// fetch reads committed records from an offset on. It also returns the offset after them.
func (m *chainMember) fetch(partition int32, from int64) (read []txnRecord, next int64) {
	id := m.chain.topic.partitions[partition]
	r, err := m.call(m.leader(id), func() { m.leaders[id] = nil }, fetchRequest(id, from, -1, msg.ReadCommitted),
		func(r kmsg.Response) int16 {
			got := r.(*kmsg.FetchResponse)
			if len(got.Topics) == 0 {
				return got.ErrorCode
			}
			return got.Topics[0].Partitions[0].ErrorCode
		})
	if err != nil || len(r.(*kmsg.FetchResponse).Topics) == 0 {
		return nil, from
	}
	got := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	for _, b := range readCommitted(got, from) {
		read = append(read, m.cluster.txns.records(id, b)...)
	}
	read = slices.DeleteFunc(read, func(r txnRecord) bool { return r.offset < from })
	return read, endOf(got.RecordBatches, from)
}
