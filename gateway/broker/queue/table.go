package queue

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
)

// blockEntries is the capacity of a block.
const blockEntries = 256

// phaseSet has a bit for each phase.
type phaseSet uint8

const (
	dyingPhases      phaseSet = 1<<rejected | 1<<exhausted
	waitingPhases    phaseSet = 1<<blocked | 1<<ready | 1<<delayed
	unfinishedPhases          = waitingPhases | 1<<locked | dyingPhases
)

// table has entries in the order of their offsets. It keeps them in blocks that know their phases, so that no operation looks at all
// records that wait. Pointers to entries are valid until the next insert or tidy.
type table struct {
	blocks []*block
	// counts leaves out the finished entries, which tidy removes. unfinished is their sum.
	counts     [phases]int
	unfinished int
	// recent is the index of the block that was used last.
	recent int
	untidy bool
}

// block is never empty.
type block struct {
	entries []entry
	counts  [phases]int16
	has     phaseSet
	// due is at most the earliest until of its locked and delayed entries.
	due int64
}

func (b *block) count(e *entry) {
	b.counts[e.phase]++
	b.has |= 1 << e.phase
	if e.phase == locked || e.phase == delayed {
		b.due = min(b.due, e.until)
	}
}

func (b *block) reset(entries []entry) {
	*b = block{entries: entries, due: math.MaxInt64}
	for i := range entries {
		b.count(&entries[i])
	}
}

func (b *block) isMostlyFinished() bool { return 2*int(b.counts[finished]) > len(b.entries) }

func (b *block) search(offset int64) (int, bool) {
	return slices.BinarySearchFunc(b.entries, offset, func(e entry, offset int64) int { return cmp.Compare(e.offset, offset) })
}

// locate returns the index of the block in which an offset belongs.
func (t *table) locate(offset int64) int {
	isAfter := func(i int) bool { return i >= len(t.blocks) || t.blocks[i].entries[0].offset > offset }
	if isAfter(t.recent) || !isAfter(t.recent+1) {
		t.recent = max(sort.Search(len(t.blocks), isAfter)-1, 0)
	}
	return t.recent
}

// insert adds an entry for an offset that is not unfinished. It begins as blocked.
func (t *table) insert(e entry) *entry {
	e.phase = finished
	b, at := t.makeRoom(e.offset)
	if at < len(b.entries) && b.entries[at].offset == e.offset {
		b.entries[at] = e
	} else {
		b.entries = slices.Insert(b.entries, at, e)
		b.count(&e)
	}
	t.unfinished++
	t.move(&b.entries[at], blocked, e.until)
	return &b.entries[at]
}

func (t *table) makeRoom(offset int64) (_ *block, at int) {
	if n := len(t.blocks); n == 0 || t.blocks[n-1].entries[len(t.blocks[n-1].entries)-1].offset < offset {
		if n == 0 || len(t.blocks[n-1].entries) == blockEntries {
			t.blocks = append(t.blocks, &block{entries: make([]entry, 0, min(n, 1)*blockEntries), due: math.MaxInt64})
		}
		last := t.blocks[len(t.blocks)-1]
		return last, len(last.entries)
	}
	if i := t.locate(offset); len(t.blocks[i].entries) == blockEntries {
		full, rest := t.blocks[i], &block{}
		rest.reset(slices.Clone(full.entries[blockEntries/2:]))
		full.reset(full.entries[:blockEntries/2])
		t.blocks, t.untidy = slices.Insert(t.blocks, i+1, rest), true
	}
	b := t.blocks[t.locate(offset)]
	at, _ = b.search(offset)
	return b, at
}

// move changes the phase of an entry.
func (t *table) move(e *entry, to phase, until int64) {
	b := t.blocks[t.locate(e.offset)]
	b.counts[e.phase]--
	if b.counts[e.phase] == 0 {
		b.has &^= 1 << e.phase
	}
	if e.phase != finished {
		t.counts[e.phase]--
	}
	e.phase, e.until = to, until
	b.count(e)
	if to == finished {
		t.unfinished--
		t.untidy = t.untidy || b.isMostlyFinished()
	} else {
		t.counts[to]++
	}
}

// between returns the entries in some phases, from one offset to before another. The caller may move them.
func (t *table) between(first, end int64, in phaseSet) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for _, b := range t.blocks[t.locate(first):] {
			if end < math.MaxInt64 && b.entries[0].offset >= end {
				return
			}
			if b.has&in == 0 {
				continue
			}
			for at, _ := b.search(first); at < len(b.entries); at++ {
				if e := &b.entries[at]; e.offset >= end || in&(1<<e.phase) != 0 && !yield(e) {
					return
				}
			}
		}
	}
}

func (t *table) all(in phaseSet) iter.Seq[*entry] { return t.between(0, math.MaxInt64, in) }

// find returns an unfinished record, or nil.
func (t *table) find(offset int64) *entry {
	if len(t.blocks) == 0 {
		return nil
	}
	b := t.blocks[t.locate(offset)]
	if at, found := b.search(offset); found && b.entries[at].phase != finished {
		return &b.entries[at]
	}
	return nil
}

// firstBetween returns the first offset of an unfinished record in a range, or else end.
func (t *table) firstBetween(first, end int64) int64 {
	for e := range t.between(first, end, unfinishedPhases) {
		return e.offset
	}
	return end
}

// countFrom returns the number of unfinished records from an offset on.
func (t *table) countFrom(offset int64) (n int) {
	for _, b := range t.blocks[t.locate(offset):] {
		n += len(b.entries) - int(b.counts[finished])
		for at := 0; at < len(b.entries) && b.entries[at].offset < offset; at++ {
			if b.entries[at].phase != finished {
				n--
			}
		}
	}
	return n
}

// tidy removes the finished entries of blocks in which they are the majority, and joins small blocks.
func (t *table) tidy() {
	if !t.untidy {
		return
	}
	kept := t.blocks[:0]
	for _, b := range t.blocks {
		if b.isMostlyFinished() {
			b.reset(slices.DeleteFunc(b.entries, func(e entry) bool { return e.phase == finished }))
		}
		switch last := len(kept) - 1; {
		case len(b.entries) == 0:
		case last >= 0 && len(kept[last].entries)+len(b.entries) <= blockEntries:
			kept[last].reset(append(kept[last].entries, b.entries...))
		default:
			kept = append(kept, b)
		}
	}
	clear(t.blocks[len(kept):])
	t.blocks, t.untidy = kept, false
}
