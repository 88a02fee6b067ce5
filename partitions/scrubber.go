package partitions

import (
	"encoding/json"
	"math"
	"os"
	"slices"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// ScrubberOptions configure the verification of a node's logs in the background.
type ScrubberOptions struct {
	// BytesPerSecond limits what is read; 0 turns the scrubber off.
	BytesPerSecond int64
	// Interval is the time from the start of a pass over all logs to the start of the next one.
	Interval time.Duration
	// File keeps the progress, so that a node which restarts often still reaches all logs. It may be "".
	File string
}

const (
	scrubberName = "scrubber"
	// scrubStep is how many bytes are read at a time. Each step counts as at least scrubSeek bytes.
	scrubStep = 1 << 20
	scrubSeek = 64 << 10
	// scrubDelay leaves the disk to recovery after a start. It is also how often the progress is saved.
	scrubDelay = time.Minute
)

// scrubber is the actor that reads all logs, a step at a time. Their actors learn of damage as they do from any reader.
type scrubber struct {
	host *Host
	ScrubberOptions
	progress scrubProgress
	// pass is what remains of the current pass. The ranges in urgent go first.
	pass, urgent       []scrubRange
	startedAt, savedAt time.Time
	notBefore          time.Time // because of the limit
	timer              scrubDue  // the one that counts
}

// scrubRange is the records of a partition from the offset From up to To.
type scrubRange struct {
	ID       msg.TopicPartition
	From, To int64
}

// scrubProgress is the content of ScrubberOptions.File. It is a hint, and written without a sync.
type scrubProgress struct {
	Began time.Time
	Next  *scrubRange // nil between passes
}

type scrubDue uint64

func (scrubDue) Bytes() int        { return 0 }
func (scrubRange) Bytes() int      { return 0 }
func (ScrubberOptions) Bytes() int { return 0 }

// ConfigureScrubber starts the node's scrubber, or changes its options. It must not be called concurrently.
func (h *Host) ConfigureScrubber(o ScrubberOptions) {
	switch old := h.scrubbing.Swap(&o); {
	case old == nil:
		if _, err := h.o.System.Spawn(actors.Spec{Name: scrubberName, New: func() actors.Actor { return &scrubber{host: h} }}); err != nil {
			h.o.Log.Error().Err(err).Msg("no logs are scrubbed")
		}
	case *old != o:
		_ = h.o.System.Lookup(scrubberName).Post(o) // one that restarts reads them itself
	}
}

// scrubSoon has the scrubber, if there is one, verify a range before it continues.
func (h *Host) scrubSoon(r scrubRange) { _ = h.o.System.Lookup(scrubberName).Post(r) }

func (s *scrubber) Started(c *actors.Context) error {
	s.ScrubberOptions, s.startedAt = *s.host.scrubbing.Load(), c.Now()
	if text, err := os.ReadFile(s.File); err != nil || json.Unmarshal(text, &s.progress) != nil || s.progress.Began.After(c.Now()) {
		s.progress = scrubProgress{}
	}
	s.schedule(c)
	return nil
}

func (s *scrubber) Idle(*actors.Context) {}

func (s *scrubber) Stopped(c *actors.Context) {
	if len(s.pass) > 0 {
		s.save(c)
	}
}

func (s *scrubber) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case ScrubberOptions:
		s.ScrubberOptions, s.notBefore = m, c.Now()
	case scrubRange:
		if i := slices.IndexFunc(s.urgent, func(r scrubRange) bool { return r.ID == m.ID && r.To == m.To }); i >= 0 {
			s.urgent[i].From = min(s.urgent[i].From, m.From)
		} else if s.BytesPerSecond > 0 {
			s.urgent = append(s.urgent, m)
		}
	case scrubDue:
		if m != s.timer {
			return
		}
		if len(s.urgent) > 0 {
			s.urgent = s.scrubFirst(c, s.urgent)
		} else {
			s.continuePass(c)
		}
	}
	s.schedule(c)
}

func (s *scrubber) schedule(c *actors.Context) {
	s.timer++
	if s.BytesPerSecond == 0 {
		return
	}
	at := clock.Later(s.notBefore, c.Now())
	if len(s.urgent) == 0 {
		at = clock.Later(at, s.startedAt.Add(min(scrubDelay, s.Interval)))
		if len(s.pass) == 0 && s.progress.Next == nil {
			at = clock.Later(at, s.progress.Began.Add(s.Interval))
		}
	}
	c.After(at.Sub(c.Now()), s.timer)
}

func (s *scrubber) continuePass(c *actors.Context) {
	if len(s.pass) == 0 {
		s.beginPass(c.Now())
	}
	s.pass = s.scrubFirst(c, s.pass)
	if len(s.pass) == 0 {
		s.host.counters.scrubPasses.Add(1)
	}
	if len(s.pass) == 0 || c.Now().Sub(s.savedAt) >= scrubDelay {
		s.save(c)
	}
}

// beginPass lists all logs, or those that an interrupted pass has left.
func (s *scrubber) beginPass(now time.Time) {
	next := s.progress.Next
	if next == nil {
		s.progress.Began = now
	}
	for _, id := range s.host.All() {
		if next == nil || id.Compare(next.ID) > 0 {
			s.pass = append(s.pass, scrubRange{id, 0, math.MaxInt64})
		} else if id == next.ID {
			s.pass = append(s.pass, *next)
		}
	}
}

// scrubFirst takes a step in the first range that has files, and returns the ranges that remain.
func (s *scrubber) scrubFirst(c *actors.Context, ranges []scrubRange) []scrubRange {
	for ; len(ranges) > 0; ranges = ranges[1:] {
		r := &ranges[0]
		p, here := s.host.Partition(r.ID)
		if !here {
			continue
		}
		v := p.View().(*view)
		if v.idle != nil && v.state.Size > 0 && p.Post(&msg.Wait{Offset: -1, Epoch: v.state.Epoch, Waiter: make(signal, 1)}) == nil {
			s.notBefore = c.Now().Add(s.host.ticks(1)) // it opens meanwhile; the pause also limits how many are open
			return ranges
		}
		log := v.files()
		if log == nil || v.state.Size == 0 {
			continue
		}
		next, bytes, more := log.Scrub(r.From, min(scrubStep, s.BytesPerSecond))
		s.host.counters.scrubbedBytes.Add(uint64(bytes))
		s.notBefore = c.Now().Add(time.Duration(max(bytes, scrubSeek)) * time.Second / time.Duration(s.BytesPerSecond))
		r.From, r.To = next, min(r.To, v.state.LogEnd) // producers may be faster than the scrubber
		if more && r.From < r.To {
			return ranges
		}
		return ranges[1:]
	}
	return nil
}

func (s *scrubber) save(c *actors.Context) {
	s.progress.Next, s.savedAt = nil, c.Now()
	if len(s.pass) > 0 {
		s.progress.Next = new(s.pass[0])
	}
	text, err := json.Marshal(s.progress)
	if err == nil && s.File != "" {
		err = os.WriteFile(s.File, text, 0o640)
	}
	if err != nil {
		c.Log().Warn().Err(err).Msg("the scrubber's progress could not be saved; after a restart it reads some logs again")
	}
}
