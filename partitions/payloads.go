package partitions

import "slices"

// payloads are the payloads of links in which a follower has received entries that its core may still read. Once it has applied
// them, their memory goes back to the links. A payload that leaves the list in another way is collected as garbage.
type payloads struct{ list []heldPayload }

// heldPayload is a payload, and the index of the last entry in it.
type heldPayload struct {
	bytes []byte
	last  uint64
}

// hold adds the payload of a message that the core has taken.
func (p *payloads) hold(s *Step) {
	if entries := s.Message.GetEntries(); s.payload != nil && len(entries) > 0 {
		p.list = append(p.list, heldPayload{s.payload, entries[len(entries)-1].GetIndex()})
	}
}

// abandon forgets all payloads. A replica that sends entries calls it, as it does not learn when the links are done with these.
func (p *payloads) abandon() { p.list = nil }

// release releases the payloads whose entries are all at or below the index forgotten. It forgets those that reach beyond the
// log's last entry: raft has rejected or replaced them.
func (p *payloads) release(to Transport, forgotten, last uint64) {
	p.list = slices.DeleteFunc(p.list, func(h heldPayload) bool {
		if h.last <= forgotten {
			to.Release(h.bytes)
			return true
		}
		return h.last > last
	})
}
