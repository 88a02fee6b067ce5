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

// sort orders the entries, which is a valid heap, too.
func (h heap) sort() { slices.SortFunc(h, func(a, b Entry) int { return a.Compare(b.Position) }) }

// shrink gives memory back once most of it is unused.
func (h *heap) shrink() {
	if len(*h) < cap(*h)/4 {
		*h = append(heap(nil), *h...)
	}
}
