package brokersim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe/troupe/wal"
)

// loneStore is a work that uses the product's store directly, on a machine of its own that crashes several times a second. Nodes seldom
// mix the ways to durability within milliseconds, or use a log's name again, and it does that all the time.
type loneStore struct {
	cluster *Cluster
	disk    *disk
	random  *rand.Rand
	logs    [3]loneLog
	term    uint64 // of new entries; it changes whenever entries may have been removed
}

// loneLog is a log of a loneStore.
type loneLog struct {
	open   *realLog    // nil until the process needs it
	frames []wal.Frame // that were appended
}

const (
	streamLoneStore = 1 << 22
	// loneStep and loneLife are the mean times between two operations, and between two crashes.
	loneStep = 2 * time.Millisecond
	loneLife = 150 * time.Millisecond
)

func (c *Cluster) runLoneStore() {
	d := &disk{cluster: c, directory: "the lone store", random: c.Stream(streamLoneStore), promised: map[string]uint64{}}
	s := &loneStore{cluster: c, disk: d, random: c.Stream(streamLoneStore + 1)}
	c.lone = d
	s.start()
}

// in calls f after a random time with that mean, unless the process has ended by then.
func (s *loneStore) in(mean time.Duration, f func()) {
	life := s.disk.life
	s.cluster.clock.AfterFunc(time.Duration(s.random.ExpFloat64()*float64(mean)), func() {
		if !s.cluster.healed && s.cluster.broken == nil {
			life.do(f)
		}
	})
}

func (s *loneStore) start() {
	d := s.disk
	d.life = &life{}
	s.term++
	for i := range s.logs {
		s.logs[i].open = nil
	}
	failed := func(error) {
		if !d.broken {
			d.broken = true
			s.in(0, func() { s.crash(false) })
		}
	}
	if err := d.openStore(s.cluster.clock.Now, failed); err != nil {
		s.cluster.violated("start", "the lone store can't open its directory: %v", err)
		return
	}
	s.in(loneStep, s.step)
	s.in(loneLife, func() {
		if kind := s.random.IntN(4); kind == 0 {
			d.treacherous = true
		} else {
			s.crash(kind > 1)
		}
	})
}

func (s *loneStore) crash(power bool) {
	s.cluster.trace.line(s.cluster.Now(), "the lone store crashes: power loss %v, failed sync %v", power, s.disk.broken)
	s.disk.life.end()
	s.disk.crash(power)
	s.disk.full = false
	s.start()
}

func (s *loneStore) step() {
	i := min(s.random.IntN(len(s.logs)+1), len(s.logs)-1)
	if err := s.use(&s.logs[i], fmt.Sprint("lone-", i)); err != nil && !s.disk.broken {
		s.cluster.violated("durable", "the lone store fails on a working disk: %v", err)
	}
	if !s.disk.broken {
		s.in(loneStep, s.step)
	}
}

// use does something to a log.
func (s *loneStore) use(l *loneLog, name string) error {
	if l.open == nil {
		return s.open(l, name)
	}
	ignore := func(error) {}
	switch n := s.random.IntN(100); {
	case n < 2:
		_ = l.open.Close() // it was open
		l.open = nil
		s.term++
		if err := s.disk.real.Remove(name); err != nil {
			return err
		}
		l.frames = nil
		return nil
	case n < 3:
		s.term++
		last := max(l.open.LastIndex(), 3) - 3
		err := l.open.TruncateBack(last)
		l.frames = l.frames[:l.open.LastIndex()]
		return err
	case n < 4:
		return l.open.Roll()
	case n < 5:
		s.disk.full = !s.disk.full && s.random.IntN(4) == 0
		return nil
	case n < 8:
		defer l.open.SyncLater(nil)
	case n < 11:
		defer l.open.Sync(&wal.HardState{Term: s.term}, ignore)
	default:
		defer l.open.Sync(nil, ignore)
	}
	index := l.open.LastIndex() + 1
	f := append(wal.NewFrame(0), bytes.Repeat([]byte{byte(index) | 1}, 1+s.random.IntN(3*sector))...)
	f.Seal(wal.KindRecords, s.term, l.open.NextOffset(), 1, 0)
	l.frames = append(l.frames, f)
	return l.open.Append(index, []wal.Frame{f})
}

// open opens a log, and checks that its entries are those that were appended.
func (s *loneStore) open(l *loneLog, name string) error {
	if _, err := s.disk.real.Open(name); err != nil {
		return err
	}
	l.open = s.disk.real.open[name]
	last := l.open.LastIndex()
	if last > uint64(len(l.frames)) {
		return fmt.Errorf("log %s has %d entries, and %d were appended", name, last, len(l.frames))
	}
	l.frames = l.frames[:last]
	for index := uint64(1); index <= last; {
		frames, err := l.open.Frames(index, last+1, 1<<20)
		if err != nil {
			return err
		}
		for _, f := range frames {
			if !bytes.Equal(f, l.frames[index-1]) {
				return fmt.Errorf("entry %d of log %s is not the one that was appended", index, name)
			}
			index++
		}
	}
	return nil
}
