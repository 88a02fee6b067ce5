package record

import (
	"errors"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// withHeaders returns a batch whose record has n empty headers, and then one with the key "id".
func withHeaders(n int) Batch {
	headers := append(make([]Header, n), Header{Key: "id", Value: []byte("7")})
	return Build([]Record{{Value: []byte("v"), Headers: headers}}, testTime)
}

func TestHeadersOfARecordAreLimited(t *testing.T) {
	for n, accepted := range map[int]bool{MaxHeaders - 1: true, MaxHeaders: false} {
		plain := withHeaders(n)
		_, validated := Validate(plain)
		_, checked := new(Checker).Check(mustRecompress(t, plain, Lz4, -1), nil)
		var read error
		for _, read = range plain.Records() {
		}
		for name, err := range map[string]error{"Validate": validated, "Check": checked, "Records": read} {
			rejected := errors.Is(err, kerr.InvalidRecord) && strings.Contains(err.Error(), "more than 1048576 headers")
			if accepted && err != nil || !accepted && !rejected {
				t.Errorf("%s of %d headers: got %v, want accepted %v, or else an error that names the limit", name, n+1, err, accepted)
			}
		}
	}
}

// Earlier releases have stored records with any number of headers.
func TestReadersThatNeedNoHeadersAllocateNone(t *testing.T) {
	b := withHeaders(MaxHeaders)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var stamp int64
	if err := b.VisitTimestamps(func(_, timestamp int64) bool { stamp = timestamp; return true }); err != nil ||
		stamp != testTime.UnixMilli() {
		t.Errorf("got the timestamp %d, %v; want %d", stamp, err, testTime.UnixMilli())
	}
	var got []Header
	for r, err := range b.RecordsWithHeader("id") {
		if got = r.Headers; err != nil {
			t.Error(err)
		}
	}
	if want := []Header{{Key: "id", Value: []byte("7")}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %d headers, want %v", len(got), want)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 1<<20 {
		t.Errorf("got %d bytes allocated, want less than 1 MiB", got)
	}
}
