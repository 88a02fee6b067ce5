package record

import (
	"fmt"
	"math/rand"
	"testing"
)

// events returns n records like those of applications: JSON with a compression ratio of three to six.
func events(n, size int) Batch {
	r := rand.New(rand.NewSource(1))
	records := make([]Record, n)
	for i := range records {
		var value []byte
		for len(value) < size {
			value = fmt.Appendf(value, `{"order":%d,"customer":"%08x","amount":%d.%02d,"state":"shipped"}`, i, r.Uint32(), r.Intn(1000),
				r.Intn(100))
		}
		records[i] = Record{Timestamp: testTime.UnixMilli() + int64(i), Key: fmt.Appendf(nil, "%08x", r.Uint32()), Value: value[:size]}
	}
	return Build(records, testTime)
}

func BenchmarkCheckEmptyHeaders(b *testing.B) {
	batch := mustRecompress(b, withHeaders(MaxHeaders-1), Zstd, -1)
	var k Checker
	for b.Loop() {
		if _, err := k.Check(batch, nil); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/MaxHeaders, "ns/header")
}

// BenchmarkCheck measures what a compressed batch costs in addition to Validate, by codec, number and size of the
// records. The throughput refers to the uncompressed records.
func BenchmarkCheck(b *testing.B) {
	for _, shape := range []struct{ records, size int }{{160, 80}, {16, 1000}, {10_000, 80}, {1000, 1000}} {
		records := events(shape.records, shape.size)
		for _, c := range codecs[1:] {
			batch := mustRecompress(b, records, c, -1)
			b.Run(fmt.Sprintf("%dx%dB/%s", shape.records, shape.size, c), func(b *testing.B) {
				b.ReportAllocs()
				b.SetBytes(int64(len(records)))
				var k Checker
				for b.Loop() {
					if _, err := k.Check(batch, nil); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(batch.Count()), "ns/record")
				b.ReportMetric(float64(len(records))/float64(len(batch)), "ratio")
			})
		}
	}
}
