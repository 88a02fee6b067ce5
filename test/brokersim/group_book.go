package brokersim

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// groupBook records what can be observed of a group: what members were told, what they believe, and what the offsets
// topic contains.
type groupBook struct {
	group *Group
	// partition is the group's partition of the offsets topic, once members have learnt it.
	partition int32
	// lives counts how often the log has removed all members of the group's protocol. Generations may begin again after
	// that.
	lives int

	owners   groupOwners
	commits  groupCommits
	offsets  groupOffsets
	reads    groupReads
	movement groupMovement
	history  []change
}

// change records that a member has got or revoked a partition.
type change struct {
	at        time.Duration
	partition int32
	member    *member
	got       bool
}

func newGroupBook(g *Group) *groupBook {
	b := &groupBook{group: g}
	n := len(g.topic.partitions)
	b.owners = groupOwners{book: b, first: map[ownedIn]string{}, latest: make([]assignedTo, n)}
	b.commits = groupCommits{book: b}
	b.offsets = groupOffsets{book: b, log: make([][]loggedOffset, n), acked: make([]int, n)}
	b.reads = groupReads{book: b, to: make([]int64, n), at: slices.Repeat([]time.Duration{g.cluster.Now()}, n)}
	b.movement = groupMovement{book: b}
	b.movement.forget()
	return b
}

// coordinates returns the partition of the offsets topic that the group hashes to.
func (b *groupBook) coordinates() msg.TopicPartition {
	return msg.TopicPartition{Topic: b.group.cluster.offsets, Partition: b.partition}
}

// mixed reports whether members use different protocols.
func (b *groupBook) mixed() bool {
	return slices.ContainsFunc(b.group.members, func(m *member) bool { return m.speaks != b.group.members[0].speaks })
}

// classicOnly reports whether no member has ever used the consumer protocol.
func (b *groupBook) classicOnly() bool {
	return !slices.ContainsFunc(b.group.members, func(m *member) bool { return m.speaks.knowsEpochs() })
}

func (b *groupBook) violated(checker, format string, args ...any) {
	b.group.cluster.violated(checker, format, args...)
}

func (b *groupBook) now() time.Duration { return b.group.cluster.Now() }

// answered is called when a coordinator answers that a member owns exactly these partitions.
func (b *groupBook) answered(m *member, id string, epoch int32, partitions []int32) {
	for _, p := range partitions {
		b.owners.answered(m, id, epoch, p)
	}
}

func (b *groupBook) got(m *member, p int32) {
	b.history = append(b.history, change{b.now(), p, m, true})
	b.group.cluster.trace.line(b.now(), "member %s has partition %d of %s, in epoch %d", m, p, b.group.topic.name, m.epoch)
}

func (b *groupBook) gave(m *member, p int32) {
	b.history = append(b.history, change{b.now(), p, m, false})
	b.group.cluster.trace.line(b.now(), "member %s has no longer partition %d of %s", m, p, b.group.topic.name)
}

func (b *groupBook) read(m *member, r *reading, next int64) { b.reads.read(m, r, next) }

// These are the kinds of keys in the offsets topic, with Kafka's numbers.
const (
	offsetKeyOld    = 0
	OffsetKey       = 1
	ClassicKey      = 2
	consumerKey     = 3
	MemberKey       = 5
	targetKey       = 6
	targetMemberKey = 7
	CurrentKey      = 8
)

// wroteOffsets is called with each batch of the offsets topic when it is first shown as committed.
func (c *Cluster) wroteOffsets(b record.Batch) {
	if c.observer != nil {
		c.observer.Committed(b)
	}
	if b.Control() {
		return
	}
	for r, err := range b.Records() {
		if err != nil || len(r.Key) < 4 {
			c.violated("group offsets", "offset %d of %s can't be read: %v", b.BaseOffset(), msg.OffsetsTopic, err)
			return
		}
		kind, key := int16(binary.BigEndian.Uint16(r.Key)), r.Key[2:]
		name := takeString(&key)
		for _, g := range c.groups {
			if g.name == name {
				g.book.wrote(kind, key, r)
			}
		}
	}
}

// takeString removes a string from b that begins with its length in two bytes.
func takeString(b *[]byte) string {
	if len(*b) < 2 {
		return ""
	}
	n := min(int(binary.BigEndian.Uint16(*b))+2, len(*b))
	s := string((*b)[2:n])
	*b = (*b)[n:]
	return s
}

// wrote handles a record about the group. rest is the part of its key after the group's name.
func (b *groupBook) wrote(kind int16, rest []byte, r record.Record) {
	switch kind {
	case OffsetKey, offsetKeyOld:
		k, v := kmsg.NewOffsetCommitKey(), kmsg.NewOffsetCommitValue()
		if err := k.ReadFrom(r.Key); err != nil || r.Value == nil || k.Topic != b.group.topic.name {
			return
		}
		if err := v.ReadFrom(r.Value); err != nil {
			b.violated("group offsets", "group %s: a committed offset can't be read: %v", b.group.name, err)
		}
		b.offsets.wrote(k.Partition, loggedOffset{v.Offset, v.Metadata})
	case ClassicKey, consumerKey:
		if r.Value == nil {
			b.lives++
			b.movement.forget()
		}
	default:
		b.movement.wrote(kind, takeString(&rest), r.Value)
	}
}
