package reuse

import (
	"math/bits"
	"sync"
)

const (
	// MinSize is the minimum size in bytes. Smaller requests get as much.
	MinSize = 1 << minShift
	// MaxSize is the maximum size in bytes. More memory is needed rarely, and is not kept.
	MaxSize = 1 << maxShift

	minShift, maxShift = 10, 23
)

// Pool keeps values of type T that hold memory, by its size. It shrinks with the garbage collector's cycles, so that it
// does not retain what was once needed. The zero Pool is ready for use, by any goroutine.
type Pool[T any] struct {
	classes [4*(maxShift-minShift) + 1]sync.Pool
}

// Get returns a value that holds at least n bytes. If there is none, it returns nil and the size of the memory to
// allocate.
func (p *Pool[T]) Get(n int) (kept *T, size int) {
	if n > MaxSize {
		return nil, n
	}
	class := classOf(n)
	kept, _ = p.classes[class].Get().(*T)
	return kept, sizeOf(class)
}

// Put keeps a value for reuse that holds size bytes, unless that is none of the sizes that Get returns.
func (p *Pool[T]) Put(used *T, size int) {
	if size > MaxSize {
		return
	}
	if class := classOf(size); size == sizeOf(class) {
		p.classes[class].Put(used)
	}
}

// classOf returns the smallest class with room for n bytes.
func classOf(n int) int {
	n = max(n, MinSize)
	shift := bits.Len(uint(n-1)) - 3
	return 4*(shift-minShift+3) + (n-1)>>shift - 7
}

// sizeOf returns the size of a class: 4, 5, 6 or 7 quarters of a power of two.
func sizeOf(class int) int { return (class%4 + 4) << (class/4 + minShift - 2) }
