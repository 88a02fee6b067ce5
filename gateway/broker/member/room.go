package member

import "unsafe"

const (
	// minRoom is how many unacknowledged deliveries a member may always have, so that each makes progress.
	minRoom = 32
	// sentBytes is the memory for one of them.
	sentBytes = int(unsafe.Sizeof(sent{}))
)

// mayDeliver reports whether the client wants another record, and there is room to remember its delivery. Without room, a pull ends
// early, and a push waits as if its credit were used up.
func (m *Member) mayDeliver() bool {
	return m.demand != nil && !m.demand.full() && len(m.unacknowledged) < cap(m.unacknowledged)
}

// growRoom makes room for more deliveries if the client wants them. After a failure, the next event tries again.
func (m *Member) growRoom() {
	if n := len(m.unacknowledged); n == cap(m.unacknowledged) && m.demand != nil && !m.demand.full() {
		m.resizeRoom(max(2*n, minRoom))
	}
}

// shrinkRoom returns room of which little is used.
func (m *Member) shrinkRoom() {
	if n, room := len(m.unacknowledged), cap(m.unacknowledged); room > minRoom && n <= room/4 {
		m.resizeRoom(max(2*n, minRoom))
	}
}

func (m *Member) resizeRoom(deliveries int) {
	if m.ReserveRoom == nil || m.ReserveRoom((deliveries-minRoom)*sentBytes) {
		m.unacknowledged = append(make([]sent, 0, deliveries), m.unacknowledged...)
	}
}
