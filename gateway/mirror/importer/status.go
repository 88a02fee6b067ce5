package importer

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// Status is how far the copy is.
type Status struct {
	Topics int   `json:"topics"`
	Bytes  int64 `json:"bytes"` // copied by this process
	// BytesPerSecond and Seconds, the time that the remaining records will take, follow from the last half minute. Seconds is -1
	// if nothing moves.
	BytesPerSecond int64 `json:"bytes_per_second"`
	Seconds        int64 `json:"seconds_left"`
	Offsets        int64 `json:"offsets"` // copied in all
	Lag            int64 `json:"lag"`     // offsets that the source has, and the copy has not
	Lags           []Lag `json:"lags"`    // by topic, the largest first
	// Known is false until the source has told the ends of all partitions. Stopped is set if a partition can't be copied.
	Known    bool     `json:"-"`
	Stopped  bool     `json:"-"`
	Problems []string `json:"problems"`
	// Comparing are the topics that have caught up, and are being compared with the source.
	Comparing []string `json:"comparing,omitempty"`
	// OffsetsWaitFor is a partition whose records have to be copied before the offsets of groups are.
	OffsetsWaitFor string `json:"offsets_wait_for,omitempty"`
}

// Lag is the number of offsets that a topic's copy has still to get.
type Lag struct {
	Topic string `json:"topic"`
	Lag   int64  `json:"lag"`
	// Open is set if a transaction is open in the source. Its records are copied when it ends.
	Open bool `json:"open_transaction,omitempty"`
}

// Status returns how far the copy is.
func (i *Importer) Status() Status {
	s := Status{Known: true, Lags: []Lag{}, Problems: append([]string{}, i.lastingProblems()...)}
	topics := i.copied()
	for _, t := range topics {
		s.add(t)
	}
	if waiting := i.pending.Load(); waiting != nil && i.Clock.Now().Sub(waiting.taken) >= problemAge {
		s.OffsetsWaitFor = i.awaited(waiting)
	}
	slices.SortFunc(s.Lags, func(a, b Lag) int { return cmp.Compare(b.Lag, a.Lag) })
	slices.Sort(s.Problems)
	s.Problems = slices.Compact(s.Problems)
	s.Bytes, s.BytesPerSecond, s.Seconds = i.speed.measure(i.Clock.Now(), s.Offsets, s.Lag)
	return s
}

func (s *Status) add(t topic) {
	s.Topics++
	lag, comparing := Lag{Topic: t.name}, false
	for _, p := range t.partitions {
		if err := p.stopped(); err != nil {
			s.Stopped, s.Problems = true, append(s.Problems, err.Error())
		} else if p.caughtUp.Load() && !p.isChecked() {
			comparing = true
		}
		next := p.next.Load()
		if !p.seen.Load() || next == unknown {
			s.Known = false
			continue
		}
		start, stable, end := p.start.Load(), p.stable.Load(), p.end.Load()
		s.Offsets += max(next-start, 0)
		lag.Lag += max(end-max(next, start), 0)
		lag.Open = lag.Open || next >= stable && stable < end
	}
	if s.Lag += lag.Lag; lag.Lag > 0 {
		s.Lags = append(s.Lags, lag)
	}
	if comparing {
		s.Comparing = append(s.Comparing, t.name)
	}
}

// meter measures the speed over the last half minute.
type meter struct {
	mu     sync.Mutex
	bytes  int64
	points []point
}

type point struct {
	at             time.Time
	bytes, offsets int64
}

func (m *meter) add(bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes += int64(bytes)
}

// measure returns the bytes so far, those per second, and the seconds that the remaining offsets take at this speed.
func (m *meter) measure(at time.Time, offsets, remaining int64) (bytes, perSecond, seconds int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := point{at, m.bytes, offsets}
	m.points = append(m.points, now)
	for len(m.points) > 2 && now.at.Sub(m.points[1].at) > 30*time.Second {
		m.points = m.points[1:]
	}
	took := now.at.Sub(m.points[0].at).Seconds()
	seconds = -1
	if took > 0 {
		perSecond = int64(float64(m.bytes-m.points[0].bytes) / took)
		if moved := float64(offsets - m.points[0].offsets); moved > 0 {
			seconds = int64(float64(remaining) * took / moved)
		}
	}
	return m.bytes, perSecond, seconds
}
