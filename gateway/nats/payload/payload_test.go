//troupe:norace

package payload

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

func TestItemsAreObjectsNamesAndNullsInArrays(t *testing.T) {
	for text, want := range map[string]int{
		`{"a":1,"b" : "c","d":{},"e":null}`: 0, `{"a":[1,2,3]}`: 0, `{"a":[{}, {"x":1,"y":["p","q"]},null]}`: 5,
		`["a\",{,\\", "b:"]`: 2, `["`: 1,
	} {
		if got := countItems([]byte(text)); got != want {
			t.Errorf("%s: got %d items, want %d", text, got, want)
		}
	}
}

func TestOnlyLargePayloadsNeedRoomAndNoneWaits(t *testing.T) {
	b := budget.New(1 << 20)
	list := func(n int) []byte { return []byte("[" + strings.Repeat("{},", n-1) + "{}]") }
	if at, beyond := Check(list(model.MaxItems)), Check(list(model.MaxItems+1)); at != nil || !errors.Is(beyond, kerr.InvalidRequest) {
		t.Errorf("got %v at the limit and %v beyond it, want no error and INVALID_REQUEST", at, beyond)
	}
	first := b.For(auth.Anonymous)
	if large, err := Reserve(&first, list(model.MaxItems)); !large || err != nil {
		t.Fatalf("the largest request, alone: got %v, %v, want a reservation", large, err)
	}
	for items, want := range map[int]error{100: nil, 10_000: kerr.ThrottlingQuotaExceeded} {
		r := b.For(auth.Anonymous)
		if _, err := Reserve(&r, list(items)); !errors.Is(err, want) || b.Waiting() > 0 {
			t.Errorf("%d items: got %v with %d waiting, want %v and none", items, err, b.Waiting(), want)
		}
	}
}
