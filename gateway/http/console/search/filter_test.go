package search

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/wal/record"
)

func TestConditions(t *testing.T) {
	r := &record.Record{
		Key: []byte("4711"),
		Value: []byte(`{"customer": {"city": "Oslo", "age": 30, "tags": ["new", "Vip"]}, "price": 12.50, "id": 9007199254740993,
			"a.b": 1, "paid": true, "gone": null, "code": "0042", "escaped": "\u00e5", "items": [{"sku": "x1"}, {"sku": "x2"}]}`),
		Headers: []record.Header{{Key: "trace-id", Value: []byte("1f")}, {Key: "try", Value: []byte("3")}},
	}
	for condition, want := range map[string]bool{
		"text:oslo": true, "text:OSLO": true, "text:47": true, "text:Bergen": false, "text:": true,
		"key:4711": true, "key:47": false,
		"field:customer.city = Oslo": true, "field:customer.city=oslo": false, "field:customer.city ~ osl": true,
		"field:customer.city != Oslo": false, "field:customer.city != Rome": true, "field:customer.town != Rome": false,
		"field:city = Oslo": false, "field:customer.city": true, "field:customer.town": false, "field:customer": true,
		"field:price > 10": true, "field:price > 12.5": false, "field:price >= 12.5": true, "field:price = 12.5": true,
		"field:price < 100":        true,
		"field:customer.city > 10": false, "field:id = 9007199254740993": true, "field:id = 9007199254740992": false,
		"field:a.b = 1": true, "field:paid = true": true, "field:paid == true": true, "field:gone = null": true,
		"field:code = 42": true, `field:code = "42"`: false, `field:code = "0042"`: true, "field:escaped = å": true,
		"field:customer.tags = Vip": true, "field:customer.tags = old": false, "field:customer.tags != new": false,
		"field:items.sku = x2": true, "field:items.1.sku = x2": true, "field:items.0.sku = x2": false,
		"header:trace-id = 1f": true, "header:trace-id": true, "header:try > 2": true, "header:other": false, "header:other != 1": false,
	} {
		f, err := Parse([]string{condition}, nil)
		if err != nil {
			t.Errorf("%s: %v", condition, err)
			continue
		}
		if got := selects(t, f, r); got != want {
			t.Errorf("%s: got %v, want %v", condition, got, want)
		}
	}
}

func TestConditionsThatCannotBeReadAreRefused(t *testing.T) {
	for _, c := range []string{"", "city = Oslo", "field:", "field: = 3", "field:a ! 3", "text:" + strings.Repeat("x", 2000)} {
		if _, err := Parse([]string{c}, nil); err == nil {
			t.Errorf("%.40q: got no error", c)
		}
	}
	if _, err := Parse(make([]string, 100), nil); err == nil {
		t.Error("100 conditions: got no error")
	}
}

func TestUnionsOfAvroStandForTheirValue(t *testing.T) {
	decode := func(context.Context, []byte) ([]byte, bool, bool) {
		return []byte(`{"customer": {"com.x.Customer": {"city": {"string": "Oslo"}}}}`), true, true
	}
	f, err := Parse([]string{"field:customer.city = Oslo"}, decode)
	if err != nil {
		t.Fatal(err)
	}
	if !selects(t, f, &record.Record{Value: []byte{0, 0, 0, 0, 1, 9}}) {
		t.Error("got false, want true")
	}
}

// Values are written by strangers.
func TestDeepValuesAreSearchedQuickly(t *testing.T) {
	f, err := Parse([]string{"field:a = 1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	deep := strings.Repeat(`[{"a":`, 100_000) + "2" + strings.Repeat("}]", 100_000)
	if selects(t, f, &record.Record{Value: []byte(deep)}) {
		t.Error("got true, want false")
	}
	selects(t, f, &record.Record{Value: []byte(deep[:300_000])})
}

func FuzzTextInAnyCase(f *testing.F) {
	f.Add("Der Zug nach Ålesund", "ÅLES")
	f.Add("aaaaaaab", "AAB")
	f.Add("привет МИР", "мир")
	f.Fuzz(func(t *testing.T, in, text string) {
		for _, r := range in + "\n" + text { // some letters have more than two forms, or forms of different lengths
			if r > 'ÿ' && (r < 'А' || r > 'я') || r == 'ß' || r == 'ÿ' || r == 'µ' {
				t.Skip()
			}
		}
		// The text is copied in each case, and the record not at all.
		fuzzing.CheckMemory(t, 8*len(text)+len(in)*2+1<<10, func() { newText(text).in([]byte(in)) })
		want := strings.Contains(strings.ToLower(in), strings.ToLower(text))
		if got := newText(text).in([]byte(in)); got != want {
			t.Errorf("%q in %q: got %v, want %v", text, in, got, want)
		}
	})
}

func BenchmarkText(b *testing.B) {
	t := newText("needle-4711")
	value := []byte(strings.Repeat(`{"name":"eleven","needed":17}`, 4))
	b.SetBytes(int64(len(value)))
	for b.Loop() {
		t.in(value)
	}
}

func selects(t *testing.T, f *Filter, r *record.Record) bool {
	t.Helper()
	selected, err := f.Selects(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return selected
}

func TestHugeHeaderIsAnErrorAndNotACopy(t *testing.T) {
	f, err := Parse([]string{"header:h = 1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	r := &record.Record{Headers: []record.Header{{Key: "h", Value: make([]byte, maxComparedBytes+1)}}}
	if _, err := f.Selects(t.Context(), r); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("got error %v, want %v", err, kerr.MessageTooLarge)
	}
}
