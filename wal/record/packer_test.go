package record

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/troupe/troupe/test/long"
)

// A reused Packer returns the same bytes as a new one, whatever it compressed before, and even after an invalid batch.
func TestReusedPackerMatchesNewOne(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	batches := []Batch{sample(), manyRecords(300, 100), manyRecords(1, 1<<18), manyRecords(20, 3000)}
	damaged := mustRecompress(t, manyRecords(50, 400), Gzip, 1)
	damaged[len(damaged)-200] ^= 0xff
	levels := []int{-1, -1, -1, 1, 9, 3}
	var k Packer
	kept, rounds := 0, long.Size(60, 400)
	for range rounds {
		c, level := codecs[1+rng.IntN(len(codecs)-1)], levels[rng.IntN(len(levels))]
		if rng.IntN(8) == 0 && c != Gzip {
			if _, err := k.Recompress(damaged, c, level); err == nil {
				t.Fatal("a damaged batch was packed")
			}
			continue
		}
		b := batches[rng.IntN(len(batches))]
		if k.kept != nil && k.codec == c {
			kept++
		}
		got, err := k.Recompress(b, c, level)
		if err != nil {
			t.Fatal(err)
		}
		if want := mustRecompress(t, b, c, level); !bytes.Equal(got, want) {
			t.Fatalf("%s at level %d: %d bytes, want %d, or others", c, level, len(got), len(want))
		}
	}
	if kept < rounds/20 {
		t.Errorf("an encoder was there %d times only", kept)
	}
}

// A Packer that has an encoder allocates hardly more than the returned batch.
func TestPackerReusesEncoder(t *testing.T) {
	b := manyRecords(500, 100)
	for _, c := range []Compression{Gzip, Lz4, Zstd} {
		var k Packer
		allocs := testing.AllocsPerRun(20, func() {
			if _, err := k.Recompress(b, c, -1); err != nil {
				t.Fatal(err)
			}
		})
		if allocs > 3 {
			t.Errorf("%s: %v allocations", c, allocs)
		}
	}
}
