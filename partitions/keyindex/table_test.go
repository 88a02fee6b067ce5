package keyindex

import (
	"maps"
	"math"
	"math/rand/v2"
	"testing"
	"unsafe"

	"github.com/troupe/troupe/actors/msg"
)

// A third of the keys begin their searches at the last slot, so that they collide and wrap around.
func TestTableAgreesWithAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		keys := make([]msg.KeyHash, 1+random.IntN(60)) // the first is the zero hash
		for i := 1; i < len(keys); i++ {
			keys[i] = msg.KeyHash{0, []uint32{random.Uint32(), random.Uint32(), math.MaxUint32}[i%3], uint32(i)}
		}
		x, m := table{}, model{}
		for offset := range int64(300) {
			switch key, n := keys[random.IntN(len(keys))], random.IntN(20); {
			case n == 0:
				start := offset - random.Int64N(60)
				x.removeBefore(start)
				maps.DeleteFunc(m, func(_ msg.KeyHash, at int64) bool { return at < start })
			case n < 5:
				x.set(key, msg.Absent)
				delete(m, key)
			default:
				x.set(key, offset)
				m[key] = offset
			}
			for _, key := range keys {
				if got := x.get(key); got != m.find(key) || x.count != len(m) {
					t.Fatalf("key %x: got offset %d and %d keys, want %d and %d", key, got, x.count, m.find(key), len(m))
				}
			}
		}
	}
}

func TestTableTakesAtMostBytesPerKey(t *testing.T) {
	var x table
	for n := 1; n <= 5000; n++ {
		if x.set(hashOf(n), 0); len(x.slots)*int(unsafe.Sizeof(slot{})) > n*BytesPerKey {
			t.Fatalf("got %d slots for %d keys, want at most %d bytes for each", len(x.slots), n, BytesPerKey)
		}
	}
}
