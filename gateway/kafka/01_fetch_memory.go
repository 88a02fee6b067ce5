package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/budget"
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
	// fewParts is the number of partitions up to which a fetch reserves nothing for them.
	fewParts = 64
	// maxWaitingFetchBytes bounds the partitions of a principal's waiting fetches. Further ones wait for at most maxCrowdedWait.
	maxWaitingFetchBytes = 64 << 20
	maxCrowdedWait       = 100 * time.Millisecond
)

// readRecords reads from a view, with memory from the node's budget. If that is used up, it sets starved and returns
// no records. While the answer has no records, the first batch is read whatever its size.
func (f *fetch) readRecords(p *fetchPart, view msg.View, a *fetchAnswer) *kerr.Error {
	room, first := min(f.maxBytes-a.bytes, int(p.request.maxBytes)), a.bytes == 0
	switch state := view.State(); {
	case !state.InRange(p.request.offset):
		return kerr.OffsetOutOfRange
	case p.request.offset >= state.HighWatermark || room <= 0 && !first || f.throttled:
		return nil // not committed yet, no room, or no quota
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
		Sections: f.call.Connection().CanSendFiles(), Later: true, Memory: f, Principal: f.call.Client().Principal.Name})
	a.memory.Correct(min(read.Bytes, max(granted, msg.LargeFrame)) - granted) // what exceeds that is a file or reserved
	if miss := msg.MissOf(err); miss.Loading() || miss != nil && f.deadline == nil {
		p.miss = miss
		return nil
	}
	if err != nil {
		return kerr.TypedErrorForCode(msg.Code(err))
	}
	p.read = read
	p.opening = read.Bytes == 0 && p.request.offset < p.readable(f.isolation)
	return nil
}

func (s *Server) reservedForNewRecords() int { return s.Limits.FetchBytes / 4 }

// largeFetch is the memory that a fetch needs beside its records.
type largeFetch struct {
	// frames and parts are what the call has reserved for large frames, and for the partitions of a session.
	frames, parts int
	// waiting is for the partitions of a fetch that has waited.
	waiting budget.Reservation
}

func (l *largeFetch) release() {
	if l != nil {
		l.waiting.Release()
	}
}

func (f *fetch) makeLarge() *largeFetch {
	if f.large == nil {
		f.large = &largeFetch{waiting: f.server.waitingFetches.For(f.call.Client().Principal)}
	}
	return f.large
}

// ReserveFrame implements msg.FrameMemory.
func (f *fetch) ReserveFrame(bytes int) bool {
	l := f.makeLarge()
	if l.frames >= enoughLargeFrames {
		return false
	}
	l.frames += bytes
	return f.call.Reserve(l.frames + l.parts)
}

// reserveParts reserves the memory for that many partitions of a session, which a request of a few bytes makes the node read.
func (f *fetch) reserveParts(n int) bool {
	if n <= fewParts && f.large == nil {
		return true
	}
	l := f.makeLarge()
	l.parts = n * elementMemory
	return f.call.Reserve(l.frames + l.parts)
}

// releaseForWait moves the fetch from the budget for requests to that for waiting fetches, as the producers that it waits for need
// the former. If there is no room, it shortens the wait instead.
func (f *fetch) releaseForWait() {
	if len(f.parts) <= fewParts && f.large == nil {
		return
	}
	l := f.makeLarge()
	l.frames = 0
	if more := len(f.parts)*elementMemory - l.waiting.Held(); more <= 0 || l.waiting.TryGrow(more) {
		l.parts = 0
		f.call.ReleaseFrame(0)
	} else if f.maxWait > maxCrowdedWait {
		f.maxWait = maxCrowdedWait
		if f.deadline != nil {
			f.deadline.Stop()
			f.deadline = nil
		}
	}
	f.call.Reserve(l.parts)
}
