package reuse

import "testing"

func TestSizesFitRequests(t *testing.T) {
	for n := range MaxSize + 1 {
		class := classOf(n)
		size := sizeOf(class)
		if size < n || size > max(n+n/4, MinSize) || class > 0 && sizeOf(class-1) >= n {
			t.Fatalf("%d bytes get %d, want the smallest size with room for them", n, size)
		}
	}
}

func TestPoolKeepsOnlyItsOwnSizes(t *testing.T) {
	for _, n := range []int{0, 1, 1 << 10, 1500, 600_000, MaxSize, 9 << 20} {
		var p Pool[[]byte]
		kept, size := p.Get(n)
		if kept != nil || size < n {
			t.Fatalf("an empty pool returns %v and size %d for %d bytes", kept, size, n)
		}
		p.Put(new(make([]byte, size+1)), size+1)
		if kept, _ := p.Get(n); kept != nil {
			t.Errorf("%d bytes: the pool has kept memory of another size, %d", n, len(*kept))
		}
		p.Put(new(make([]byte, size)), size)
		if kept, _ := p.Get(n); kept != nil && len(*kept) != size {
			t.Errorf("%d bytes: got memory of %d, want %d", n, len(*kept), size)
		}
	}
}
