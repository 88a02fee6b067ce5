package order

import "container/heap"

// readyLine holds the entries of a partition that may be handed out.
type readyLine[M any] struct {
	// fresh are the entries that were ready when they entered the window, in that order.
	fresh fifo[*Entry[M]]
	// waited are those that have waited for their key. Putting them behind the fresh ones would hold the commit back.
	waited byOffset[M]
	// inTurn is set while the line is in the queue's turns.
	inTurn bool
}

func (l *readyLine[M]) empty() bool { return l.fresh.empty() && len(l.waited) == 0 }

// pop removes the entry with the lowest offset from a line that is not empty.
func (l *readyLine[M]) pop() *Entry[M] {
	if len(l.waited) > 0 && (l.fresh.empty() || l.waited[0].Offset < l.fresh.first().Offset) {
		return heap.Pop(&l.waited).(*Entry[M])
	}
	return l.fresh.pop()
}

// byOffset is a heap.
type byOffset[M any] []*Entry[M]

func (h byOffset[M]) Len() int           { return len(h) }
func (h byOffset[M]) Less(i, j int) bool { return h[i].Offset < h[j].Offset }
func (h byOffset[M]) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *byOffset[M]) Push(e any)        { *h = append(*h, e.(*Entry[M])) }

func (h *byOffset[M]) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return e
}

// fifo is a queue that reuses its array.
type fifo[T any] struct {
	items []T
	head  int
}

func (f *fifo[T]) empty() bool { return f.head == len(f.items) }
func (f *fifo[T]) first() T    { return f.items[f.head] }
func (f *fifo[T]) push(item T) { f.items = append(f.items, item) }

// dropLast removes up to n items from the end.
func (f *fifo[T]) dropLast(n int) {
	end := max(f.head, len(f.items)-n)
	clear(f.items[end:])
	f.items = f.items[:end]
}

func (f *fifo[T]) pop() T {
	item := f.first()
	clear(f.items[f.head : f.head+1])
	f.head++
	if 2*f.head >= len(f.items) {
		n := copy(f.items, f.items[f.head:])
		clear(f.items[n:])
		f.items, f.head = f.items[:n], 0
	}
	return item
}
