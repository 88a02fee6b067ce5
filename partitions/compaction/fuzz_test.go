package compaction

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/test/long"
)

const retention = 500 * time.Millisecond

// FuzzCompaction compacts logs with random histories: producers with and without transactions, tombstones, all codecs,
// deleted segments, more keys than fit into the key map, and crashes at any write. After each pass and each crash, it
// compares what consumers read with everything that was written.
func FuzzCompaction(f *testing.F) {
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 1))
		input := make([]byte, 500)
		for i := range input {
			input[i] = byte(rng.Uint32())
		}
		f.Add(input)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		input = input[:min(len(input), 700)]
		// The input is a script, in which one byte can start a pass or reopen the log.
		fuzzing.CheckMemory(t, 512<<10*len(input)+16<<20, func() {
			n := startNode(t)
			h := newHistory(n.log, input)
			for len(h.choices) > 0 {
				if err := h.step(n); err != nil {
					t.Fatal(err)
				}
			}
			h.compactEverything(n)
		})
	})
}

func TestCrashAtAnyWriteLeavesCorrectLog(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	input := make([]byte, 2000)
	for i := range input {
		input[i] = byte(rng.Uint32())
	}
	for writes, complete := int64(0), false; !complete; writes++ {
		n := startNode(t)
		h := newHistory(n.log, input)
		for range 3 {
			for range 6 {
				if err := h.append(); err != nil {
					t.Fatal(err)
				}
			}
			if err := errors.Join(h.endTransaction(h.producers[0]), h.endTransaction(h.producers[2]), h.log.Roll()); err != nil {
				t.Fatal(err)
			}
		}
		complete = h.compactAndCrash(n, writes)
	}
}

// A pass skips a group if the disk has no room for it. The group may have any part of a transaction, or the value before a tombstone.
func TestPassThatSkipsGroupsLeavesCorrectLog(t *testing.T) {
	for seed := range uint64(long.Size(12, 100)) {
		rng := rand.New(rand.NewPCG(seed, 3))
		input := make([]byte, 1500)
		for i := range input {
			input[i] = byte(rng.Uint32())
		}
		n := startNode(t)
		h := newHistory(n.log, input)
		for steps := 1; len(h.choices) > 0; steps++ {
			if err := h.step(n); err != nil {
				t.Fatal(err)
			}
			if steps%4 == 0 {
				h.compactSkipping(n, func() bool { return rng.IntN(6) == 0 })
			}
		}
		h.compactEverything(n)
	}
}

// compactSkipping makes a pass with a group for each segment, and skips some of them. Some passes resume at a random offset.
func (h *history) compactSkipping(n *node, skips func() bool) {
	n.t.Helper()
	p, o := h.plan(n), Options{Now: time.UnixMilli(h.now), MapBytes: 1 << 16, Producers: h.producerEnds()}
	if !p.Due() {
		return
	}
	resumes := skips()
	if resumes || skips() { // more often than a group is skipped
		p.Resume(p.From + (p.To-p.From)*int64(h.choices.n(8))/8)
	}
	p.groups, n.skips = p.segments, skips
	if err := n.compact(p, o, h.cover); err != nil {
		n.t.Fatal(err)
	}
	n.skips = nil
	h.check(n.t)
}

// step does one random thing.
func (h *history) step(n *node) error {
	h.now += int64(h.choices.n(20))
	switch h.choices.n(32) {
	case 0, 1, 2, 3, 4:
		return h.log.Roll()
	case 5, 6, 7, 8, 9:
		return h.endTransaction(h.producers[h.choices.n(len(h.producers)/2)*2])
	case 10:
		return h.newTerm()
	case 11:
		h.now += retention.Milliseconds()
	case 12:
		if s := h.log.Segments(); len(s) > 1 && s[0].NextOffset <= h.stable() {
			_, err := h.log.DropHead(s[0].NextOffset)
			return err
		}
	case 13: // as after a transfer of the files to another replica
		return h.log.SetCompacted(0)
	case 14, 15:
		h.compact(n, h.randomOptions())
	case 16, 17:
		h.compactAndCrash(n, int64(h.choices.n(60)))
	default:
		return h.append()
	}
	return nil
}

func (h *history) randomOptions() Options {
	return Options{MapBytes: slotSize * int64(2+h.choices.n(20)), Producers: h.producerEnds()}
}

// plan saves the log's state, and plans a pass over everything that is stable.
func (h *history) plan(n *node) Plan {
	n.save()
	config := Config{DeleteRetention: retention, SegmentBytes: int64(h.choices.n(4)) << 10}
	bounds := Bounds{Compacted: h.log.Compacted(), Stable: h.stable(), Index: h.log.LastIndex()}
	return NewPlan(h.log.Segments(), bounds, config, time.UnixMilli(h.now))
}

// compact makes one pass over the log, and checks the result.
func (h *history) compact(n *node, o Options) {
	n.t.Helper()
	o.Now = time.UnixMilli(h.now)
	p := h.plan(n)
	if !p.Due() {
		return
	}
	if err := n.compact(p, o, h.cover); err != nil {
		n.t.Fatal(err)
	}
	h.check(n.t)
	h.checkCompacted(n.t, o.Producers)
}

// compactAndCrash begins a pass, and kills the process after some writes. Another one starts with what is on disk. It
// reports whether the pass was complete before.
func (h *history) compactAndCrash(n *node, writes int64) (complete bool) {
	n.t.Helper()
	p, o := h.plan(n), h.randomOptions()
	o.Now = time.UnixMilli(h.now)
	n.disk.left.Store(writes)
	if p.Due() {
		_ = n.compact(p, o, h.cover)
	}
	complete = n.disk.left.Load() > 0
	n.restart()
	h.log = n.log
	h.check(n.t)
	return complete
}

// compactEverything ends all transactions and forgets the producers. It compacts until only the last values are left.
func (h *history) compactEverything(n *node) {
	for _, p := range h.producers {
		if p.first >= 0 {
			if err := h.endTransaction(p); err != nil {
				n.t.Fatal(err)
			}
		}
	}
	// Passes remove records, set the delete horizon of tombstones and markers, and remove these.
	for range 4 {
		h.now += retention.Milliseconds()
		if err := errors.Join(h.appendFrame(h.build(false)), h.log.Roll()); err != nil {
			n.t.Fatal(err)
		}
		h.compact(n, Options{MapBytes: 1 << 20})
	}
	h.checkOnlyValues(n.t)
}
