package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// minRead is how many bytes of the budget must be free to read a partition, unless fewer are requested.
	minRead = 64 << 10
	// newRecords is how many of a partition's last records count as new. A quarter of the budget is reserved for them, so
	// that consumers of old data, who take all that they get, don't delay others. maxReservedRead is how many bytes of the
	// reserve a partition may take.
	newRecords      = 10_000
	maxReservedRead = 256 << 10
	// enoughLargeFrames is the size of large frames from which on a fetch reads no further one.
	enoughLargeFrames = 16 << 20
)

// readRecords reads from a view, with memory from the node's budget. If that is used up, it sets starved and returns
// no records. While the answer has no records, the first batch is read whatever its size.
func (f *fetch) readRecords(p *fetchPart, view msg.View, a *fetchAnswer) *kerr.Error {
	room, first := min(f.maxBytes-a.bytes, int(p.request.maxBytes)), a.bytes == 0
	switch state := view.State(); {
	case p.request.offset < state.LogStart || p.request.offset > state.LogEnd:
		return kerr.OffsetOutOfRange
	case p.request.offset >= state.HighWatermark || room <= 0 && !first:
		return nil // not committed yet, or no room
	}
	room = max(room, 1)
	granted := a.memory.GrowUpTo(room, f.server.reservedForNewRecords())
	if granted < min(room, minRead) && view.State().HighWatermark-p.request.offset <= newRecords {
		a.memory.Correct(-granted)
		room = min(room, maxReservedRead)
		granted = a.memory.GrowUpTo(room, 0)
	}
	if granted < min(room, minRead) {
		a.memory.Correct(-granted)
		f.starved = true
		return nil
	}
	read, err := view.Read(msg.ReadRequest{Offset: p.request.offset, MaxBytes: granted, AtLeastOne: first, Isolation: f.isolation,
		Sections: f.call.Connection().CanSendFiles(), Later: true, Memory: f})
	a.memory.Correct(min(read.Bytes, max(granted, msg.LargeFrame)) - granted) // what exceeds that is a file or reserved
	if err != nil {
		return kerr.TypedErrorForCode(msg.Code(err))
	}
	p.read = read
	p.opening = read.Bytes == 0 && p.request.offset < p.readable(f.isolation)
	return nil
}

func (s *Server) reservedForNewRecords() int { return s.Limits.FetchBytes / 4 }

// ReserveFrame implements msg.FrameMemory.
func (f *fetch) ReserveFrame(bytes int) bool {
	if f.largeFrames >= enoughLargeFrames {
		return false
	}
	f.largeFrames += bytes
	return f.call.Reserve(f.largeFrames)
}

func (f *fetch) releaseLargeFrames() {
	f.largeFrames = 0
	f.call.Reserve(0)
}
