package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/wal/record"
)

// The timeline learns the owners of partitions from the offsets topic, which is the same for all clients and protocols. Records that it
// can't read leave a gap in the timeline, and are no failure: an application may use a group for a protocol of its own.

// instanceHost precedes an instance's name in its address and in the id of its Go client. The coordinator logs the address of Kafka
// clients, and only the id of NATS clients.
const instanceHost = "instance-"

// ownerName returns the name of a member's instance, or else its client id.
func ownerName(clientID, host string) string {
	if name, ok := strings.CutPrefix(host, "/"+instanceHost); ok {
		return name
	}
	return strings.TrimPrefix(clientID, instanceHost)
}

// wrote is called with each batch of records in the offsets topic once it is committed.
func (l *timeline) wrote(b record.Batch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b.Control() {
		l.endTransaction(b)
		return
	}
	changed := map[string]bool{}
	for r, err := range b.Records() {
		if err != nil {
			break
		}
		key := kbin.Reader{Src: r.Key}
		kind, group := key.Int16(), key.String()
		g := l.groups[group]
		if g == nil {
			g = &ownedGroup{consumer: map[string]*owner{}, committed: map[client.TopicPartition]int64{}, shown: map[string]string{}}
			l.groups[group] = g
		}
		switch kind {
		case brokersim.OffsetKey:
			p := client.TopicPartition{Topic: key.String(), Partition: key.Int32()}
			c := offsetCommit{group: group, partition: p, value: slices.Clone(r.Value)}
			l.attributeCommit(&c)
			if b.Transactional() {
				l.pending[b.ProducerID()] = append(l.pending[b.ProducerID()], c)
			} else {
				l.readOffset(c)
			}
			continue
		case brokersim.ClassicKey:
			if len(g.classic) > 0 && isRebalancing(r.Value) {
				continue
			}
			l.setClassicOwners(g, readClassicOwners(r.Value))
		case brokersim.MemberKey:
			g.readMember(key.String(), r.Value)
		case brokersim.CurrentKey:
			if m := g.consumer[key.String()]; m != nil {
				assigned, revoking := l.readCurrentAssignment(r.Value)
				m.partitions = append(assigned, revoking...)
				if len(revoking) > 0 && l.onRevoking != nil {
					l.onRevoking(m.name)
				}
			}
		}
		changed[group] = true
	}
	for group := range changed {
		l.followHandovers(l.groups[group])
		l.addChanges(group)
	}
}

// offsetCommit is a record of the offsets topic that commits an offset.
type offsetCommit struct {
	group     string
	partition client.TopicPartition
	value     []byte
	// These are decided when the commit is logged, since its transaction may rightly end after a handover.
	late     string
	byZombie bool
}

func (l *timeline) endTransaction(marker record.Batch) {
	if m, err := marker.Marker(); err == nil && m.Commit {
		for _, c := range l.pending[m.ProducerID] {
			l.readOffset(c)
		}
	}
	delete(l.pending, marker.ProducerID())
}

func (l *timeline) readOffset(c offsetCommit) {
	g, p := l.groups[c.group], c.partition
	before := g.committed[p]
	delete(g.committed, p)
	v := kmsg.NewOffsetCommitValue()
	if v.ReadFrom(c.value) != nil {
		return
	}
	g.committed[p] = v.Offset
	if v.Offset == before || max(v.Offset, before) <= 0 {
		return
	}
	text := fmt.Sprintf("committed: the offset of group %s moves from %d to %d", c.group, before, v.Offset)
	if v.Offset < before {
		text = "no longer " + text
	}
	l.addLocked(timelineEvent{text: text, partitions: []client.TopicPartition{p}, first: min(before, v.Offset), end: max(before, v.Offset)})
	l.judgeCommit(c, before, v.Offset)
}

// setClassicOwners begins a generation. Cooperative members then revoke the partitions that they no longer have.
func (l *timeline) setClassicOwners(g *ownedGroup, members map[string]*owner) {
	for id, m := range members {
		isGone := func(p client.TopicPartition) bool { return !slices.Contains(m.partitions, p) }
		if before := g.classic[id]; before != nil && l.onRevoking != nil && slices.ContainsFunc(before.partitions, isGone) {
			l.onRevoking(m.name)
		}
	}
	g.classic = members
}

// isRebalancing reports whether a classic group's record was written before the end of a rebalance, so that it hands no partition over.
func isRebalancing(value []byte) bool {
	v := kmsg.NewGroupMetadataValue()
	return v.ReadFrom(value) == nil && v.Protocol != nil && v.Leader == nil
}

// readClassicOwners reads the members of a group with the classic protocol.
func readClassicOwners(value []byte) map[string]*owner {
	v := kmsg.NewGroupMetadataValue()
	if v.ReadFrom(value) != nil {
		return nil
	}
	members := map[string]*owner{}
	for _, m := range v.Members {
		o := &owner{name: ownerName(m.ClientID, m.ClientHost)}
		members[m.MemberID] = o
		if a := kmsg.NewConsumerMemberAssignment(); a.ReadFrom(m.Assignment) == nil {
			for _, t := range a.Topics {
				for _, p := range t.Partitions {
					o.partitions = append(o.partitions, client.TopicPartition{Topic: t.Topic, Partition: p})
				}
			}
		}
	}
	return members
}

// readMember reads a member of a group with the consumer protocol (KIP-848).
func (g *ownedGroup) readMember(id string, value []byte) {
	if value == nil {
		delete(g.consumer, id)
		return
	}
	if g.consumer[id] == nil {
		g.consumer[id] = &owner{}
	}
	r := kbin.Reader{Src: value}
	r.Int16()                 // version
	r.CompactNullableString() // instance id
	r.CompactNullableString() // rack
	g.consumer[id].name = ownerName(r.CompactString(), r.CompactString())
}

// readCurrentAssignment reads the partitions that such a member is assigned, and those that it has yet to revoke.
func (l *timeline) readCurrentAssignment(value []byte) (assigned, revoking []client.TopicPartition) {
	r := kbin.Reader{Src: value}
	r.Span(2 + 4 + 4 + 1) // version, epoch, previous epoch, state
	for _, list := range []*[]client.TopicPartition{&assigned, &revoking} {
		for range r.CompactArrayLen() {
			topic := l.topicName(r.Uuid())
			for range r.CompactArrayLen() {
				*list = append(*list, client.TopicPartition{Topic: topic, Partition: r.Int32()})
			}
			kmsg.SkipTags(&r)
		}
	}
	return assigned, revoking
}
