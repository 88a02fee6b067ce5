package leaders

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// stream is what this node has received from one peer. Announcer.receiving guards it.
type stream struct {
	// last is the version of the last frame that was applied.
	last version
	// intact means that no frame is missing since the peer last began a snapshot.
	intact bool
	// unconfirmed holds the partitions that the link has yet to name: those from the bus, and during a snapshot those that the peer led
	// before it.
	unconfirmed map[msg.TopicPartition]bool
}

// streamOf returns the stream of a peer. The caller holds receiving.
func (a *Announcer) streamOf(peer msg.NodeID) *stream {
	if a.streams[peer] == nil {
		a.streams[peer] = &stream{unconfirmed: map[msg.TopicPartition]bool{}}
	}
	return a.streams[peer]
}

// needsSnapshot reports whether the table may differ from what a peer has announced.
func (a *Announcer) needsSnapshot(peer msg.NodeID) bool {
	a.receiving.Lock()
	defer a.receiving.Unlock()
	return !a.streamOf(peer).intact
}

// Receive handles a frame from another node that came over a link.
func (a *Announcer) Receive(from msg.NodeID, frame []byte) {
	h, frame := cutHeader(frame)
	all, ok := a.decode(from, frame)
	if !ok {
		return
	}
	if h.flags&wantsSnapshot != 0 {
		a.scheduleResend(from)
	}
	a.notify(a.applyFrame(from, h, all))
}

// applyFrame records the announcements of a frame, unless a later frame has overtaken it. It returns what may have changed.
func (a *Announcer) applyFrame(from msg.NodeID, h header, all []Announcement) (changed []msg.TopicPartition) {
	a.receiving.Lock()
	defer a.receiving.Unlock()
	s := a.streamOf(from)
	switch {
	case h.sequence == 0:
		s.intact = false // the peer sends no versions yet
	case h.process == s.last.process && h.sequence <= s.last.sequence:
		return nil
	case h.flags&beginsSnapshot != 0:
		s.last, s.intact, s.unconfirmed = h.version, true, a.Table.partitionsOf(from)
	default:
		// Processes have no order. A late frame of an earlier one is applied, and the snapshot that follows the gap corrects it.
		follows := h.version == version{s.last.process, s.last.sequence + 1}
		s.last, s.intact = h.version, s.intact && follows
	}
	for _, announcement := range all {
		a.Table.Record(announcement)
		delete(s.unconfirmed, announcement.Partition)
		changed = append(changed, announcement.Partition)
	}
	if h.flags&endsSnapshot != 0 && s.intact {
		for _, id := range slices.SortedFunc(maps.Keys(s.unconfirmed), msg.TopicPartition.Compare) {
			a.Table.withdraw(id, from)
			changed = append(changed, id)
		}
		s.unconfirmed = map[msg.TopicPartition]bool{} // a large map would keep its memory
	}
	if len(all) == 0 && len(s.unconfirmed) > 0 {
		s.intact = false // a heartbeat has come in place of the confirmation
	}
	return changed
}

// ReceiveFromBus handles announcements from the bus. They may be older than those from the link. So while their sender can be reached,
// only those count whose epoch proves that they are news.
func (a *Announcer) ReceiveFromBus(_ string, data []byte) {
	if len(data) < 4 {
		return
	}
	from := msg.NodeID(binary.BigEndian.Uint32(data))
	if from == a.node {
		return
	}
	all, _ := a.decode(from, data[4:])
	var changed []msg.TopicPartition
	a.receiving.Lock()
	reached := a.Reaches(from)
	for _, announcement := range all {
		id := announcement.Partition
		if known, ok := a.Table.Get(id); reached && ok && announcement.Epoch <= known.Epoch {
			continue
		}
		a.Table.Record(announcement)
		a.streamOf(from).unconfirmed[id] = true
		changed = append(changed, id)
	}
	a.receiving.Unlock()
	a.notify(changed)
}

// decode returns the announcements of a frame that its sender may make, and false if the frame is invalid.
func (a *Announcer) decode(from msg.NodeID, frame []byte) ([]Announcement, bool) {
	all, err := Decode(frame)
	if err != nil {
		a.limited.Warn("ignoring an invalid announcement of leaders", fmt.Sprint("node ", from), err.Error()).
			Err(err).Int32("from", from).Send()
		return nil, false
	}
	return slices.DeleteFunc(all, func(l Announcement) bool { return l.Leader != from && l.Leader != msg.NoNode }), true
}

func (a *Announcer) notify(changed []msg.TopicPartition) {
	for _, id := range changed {
		a.Watch.Changed(id)
	}
}
