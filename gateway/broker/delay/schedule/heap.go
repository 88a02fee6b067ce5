package schedule

import "slices"

// heap is a binary min-heap by position. Unlike container/heap, it allocates nothing per entry.
type heap []Entry

func (h *heap) push(e Entry) {
	*h = append(*h, e)
	for all, i := *h, len(*h)-1; i > 0 && all[i].Before(all[(i-1)/2].Position); i = (i - 1) / 2 {
		all[i], all[(i-1)/2] = all[(i-1)/2], all[i]
	}
}

func (h *heap) pop() Entry {
	all, last := *h, len(*h)-1
	first := all[0]
	all[0], all = all[last], all[:last]
	for i, child := 0, 1; child < last; i, child = child, 2*child+1 {
		if child+1 < last && all[child+1].Before(all[child].Position) {
			child++
		}
		if !all[child].Before(all[i].Position) {
			break
		}
		all[i], all[child] = all[child], all[i]
	}
	*h = all
	return first
}

// ascend passes the entries that are due before a time to accept, in order, until that returns false. It visits only them and their
// children, whereas each pop has a cache miss on most levels of a large heap.
func (h heap) ascend(before int64, accept func(Entry) bool) {
	var next heap // the entries whose parents were accepted, with their index in h as Size
	reach := func(i int) {
		if i < len(h) && h[i].Due < before {
			next.push(Entry{h[i].Position, i})
		}
	}
	for reach(0); len(next) > 0; {
		i := next.pop().Size
		if !accept(h[i]) {
			return
		}
		reach(2*i + 1)
		reach(2*i + 2)
	}
}

// sort orders the entries, which is a valid heap, too.
func (h heap) sort() { slices.SortFunc(h, func(a, b Entry) int { return a.Compare(b.Position) }) }

// shrink gives memory back once most of it is unused.
func (h *heap) shrink() {
	if len(*h) < cap(*h)/4 {
		*h = append(heap(nil), *h...)
	}
}
