package leaders

import (
	"slices"
	"sync"

	"github.com/troupe/troupe/actors/msg"
)

// Announcement tells which node leads a partition. Only leaders announce themselves. A leader that has stepped down
// announces NoNode, in the epoch in which it led.
type Announcement struct {
	Partition msg.TopicPartition
	msg.Leadership
}

// Table holds the latest announcement for each partition. It is safe for concurrent use.
type Table struct {
	mu    sync.RWMutex
	known map[msg.TopicPartition]msg.Leadership
}

// NewTable returns an empty table.
func NewTable() *Table { return &Table{known: map[msg.TopicPartition]msg.Leadership{}} }

// Record records an announcement, unless the table has one of a later epoch. All announcements of one epoch come from
// one node, and the Announcer keeps their order, so a later one replaces the previous one.
func (t *Table) Record(a Announcement) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.known[a.Partition]; ok && a.Epoch < known.Epoch {
		return
	}
	t.known[a.Partition] = a.Leadership
}

// Get returns the last known leadership of a partition. If none is known, it returns false and a Leader of NoNode.
func (t *Table) Get(id msg.TopicPartition) (msg.Leadership, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l, ok := t.known[id]
	if !ok {
		l.Leader = msg.NoNode
	}
	return l, ok
}

// LedBy returns the partitions that a node leads, sorted by topic id and partition number.
func (t *Table) LedBy(node msg.NodeID) []Announcement {
	var led []Announcement
	t.mu.RLock()
	for id, l := range t.known {
		if l.Leader == node {
			led = append(led, Announcement{id, l})
		}
	}
	t.mu.RUnlock() // the readers of links wait for it
	slices.SortFunc(led, func(a, b Announcement) int { return a.Partition.Compare(b.Partition) })
	return led
}

// partitionsOf returns the set of partitions that a node leads.
func (t *Table) partitionsOf(node msg.NodeID) map[msg.TopicPartition]bool {
	led := map[msg.TopicPartition]bool{}
	t.mu.RLock()
	defer t.mu.RUnlock()
	for id, l := range t.known {
		if l.Leader == node {
			led[id] = true
		}
	}
	return led
}

// withdraw records that a node has stepped down, unless the partition has another leader by now.
func (t *Table) withdraw(id msg.TopicPartition, node msg.NodeID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l, ok := t.known[id]; ok && l.Leader == node {
		t.known[id] = msg.Leadership{Leader: msg.NoNode, Epoch: l.Epoch}
	}
}

// Forget removes the partitions of a deleted topic.
func (t *Table) Forget(topic msg.TopicID, partitions int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range partitions {
		delete(t.known, msg.TopicPartition{Topic: topic, Partition: int32(p)})
	}
}
