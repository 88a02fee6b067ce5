package search

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/troupe/troupe/gateway/schema/schemaid"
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
		"field:code = 42": false, "field:code = 0042": true, "field:code >= 42": true,
		"field:customer.age = 030": false, "field:customer.age <= 030": true, "header:try = 3.0": false,
		`field:code = "42"`: false, `field:code = "0042"`: true, "field:escaped = å": true,
		"field:customer.tags = Vip": true, "field:customer.tags = old": false, "field:customer.tags != new": false,
		"field:items.sku = x2": true, "field:items.1.sku = x2": true, "field:items.0.sku = x2": false,
		"header:trace-id = 1f": true, "header:trace-id": true, "header:try > 2": true, "header:other": false, "header:other != 1": false,
	} {
		f, err := Parse([]string{condition}, time.UTC, Reader{}, Reader{})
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
	for _, c := range []string{"", "city = Oslo", "field:", "field: = 3", "field:a ! 3", "text:" + strings.Repeat("x", 2000),
		"field:$..id = 1", "field:items[?(@.n > 1)]", "field:items[-1] = 1", "field:items[0:2].sku", "field:items[0", "field:a. = 1",
		"field:a <> 1", "field:a => 1", "field:a === 1", `field:"a": 1`, "header:trace-id: 1f", "field:a contains b",
		"field:a = 1 AND b = 2", `field:a = "x" || b = "y"`, "field:a > 2026-01-01T00:00:00 01:00"} {
		if _, err := Parse([]string{c}, time.UTC, Reader{}, Reader{}); err == nil {
			t.Errorf("%.40q: got no error", c)
		}
	}
	if _, err := Parse(make([]string, 100), time.UTC, Reader{}, Reader{}); err == nil {
		t.Error("100 conditions: got no error")
	}
}

// checkConditions checks which conditions hold for a record. A part that begins with 0 has a schema, which makes the rest of it.
func checkConditions(t *testing.T, r record.Record, conditions map[string]bool) {
	t.Helper()
	decode := func(_ context.Context, p schemaid.Part, _ bool) (Decoded, error) {
		text, err := hex.DecodeString(string(p.Data[1:]))
		return Decoded{text, true}, err
	}
	for condition, want := range conditions {
		if f, err := Parse([]string{condition}, time.UTC, Reader{Decode: decode}, Reader{Decode: decode}); err != nil {
			t.Errorf("%s: %v", condition, err)
		} else if got := selects(t, f, &r); got != want {
			t.Errorf("%s: got %v, want %v", condition, got, want)
		}
	}
}

func withSchema(json string) []byte { return hex.AppendEncode([]byte{0}, []byte(json)) }

func TestSchemaInAHeaderIsUsed(t *testing.T) {
	headers := []record.Header{{Key: schemaid.KeyHeader, Value: []byte{1}}, {Key: schemaid.ValueHeader, Value: []byte{1}}}
	encoded := func(json string) []byte { return append([]byte{9}, withSchema(json)[1:]...) }
	checkConditions(t, record.Record{Key: encoded(`"ann"`), Value: encoded(`{"city":"Oslo"}`), Headers: headers},
		map[string]bool{"key:ann": true, "text:oslo": true, "field:city = Oslo": true, "field:city = Rome": false})
	checkConditions(t, record.Record{Value: []byte(`{"unknown":"schema"}`), Headers: headers}, map[string]bool{"field:unknown": true})
}

func TestNumbersAreComparedExactly(t *testing.T) {
	checkConditions(t, record.Record{Value: []byte(`{"n": 7, "nan": "NaN", "bare": NaN, "id": "89490200001234567891", "zero": -0.0,
		"big": 89490200001234567891, "small": -1.50e-3, "word": "inf", "top": "Infinity", "hex": "0x10", "no": null, "yes": true,
		"day": "2026-03-01"}`)}, map[string]bool{
		"field:n = NaN": false, "field:nan = 7": false, "field:nan >= 7": false, "field:nan = NaN": true, "field:nan != 7": true,
		"field:bare = 7": false, "field:bare = NaN": true, "field:n < NaN": false,
		"field:id = 89490200001234567891": true, "field:id = 89490200001234567892": false, "field:big = 89490200001234567892": false,
		"field:big < 89490200001234567892": true, "field:big > 9e18": true, "field:n = 0.70e1": true, "field:n = +7.": true,
		"field:n < 7.0000000000000000001": true, "field:n < 10": true, "field:n > -10": true, "field:zero = 0": true,
		"field:small = -.0015": true, "field:small < -0.001": true, "field:small > -0.01": true, "field:small < 0": true,
		"field:word > 1": false, "field:top > 1e999": true, "field:hex = 16": false, "field:n = 0x7p0": false,
		"field:no > 10": false, "field:yes > 10": false, "field:day > 2026-02-28": true,
	})
}

func TestPathsOfOtherToolsFindTheirFields(t *testing.T) {
	checkConditions(t, record.Record{Value: []byte("\ufeff" + `{"orderId": 5, "items": [{"sku": "x1"}, {"sku": "x2"}], "tags": ["a", "b"],
		"first name": "Ann", "a=b": 1, "$": {"id": 3}, "list[0]": 4, "note": "this and that = <b>"}`)}, map[string]bool{
		"field:$.orderId = 5": true, "field:.orderId = 5": true, `field:"orderId" = 5`: true, "field:$['orderId']": true,
		"field:$.orderId = 6": false, "field:items[0].sku = x1": true, "field:items[0].sku = x2": false, "field:$.items[*].sku = x2": true,
		"field:.items[].sku = x2": true, "field:/items/1/sku = x2": true, "field:tags[1] = b": true, "field:tags[2]": false,
		`field:["first name"] = Ann`: true, "field:first name = Ann": true, `field:["a=b"] = 1`: true, "field:*.id = 3": true,
		"field:$.id = 3": true, "field:list[0] = 4": true, `field:note = "this and that = <b>"`: true, "field:note~<b>": true,
	})
}

func TestKeysAndTextsAreFoundAsTheyAreShown(t *testing.T) {
	for key, conditions := range map[string]map[string]bool{
		`"ann"`:            {"key:ann": true, `key:"ann"`: true, "key:an": false, "text:ANN": true},
		`{"string":"ann"}`: {"key:ann": true, `key:{"string": "ann"}`: true, "key:string": false},
		`4711`:             {"key:4711": true, "key:471": false},
		`{"a":1,"b":"c"}`:  {`key:{"a": 1, "b": "c"}`: true, "key:1": false},
	} {
		checkConditions(t, record.Record{Key: withSchema(key)}, conditions)
	}
	checkConditions(t, record.Record{Value: withSchema(`{"state":"PAID"}`)}, map[string]bool{"text:paid": true, "text:open": false})
	checkConditions(t, record.Record{Value: []byte(`{"city":"K\u00f6ln"}`)}, map[string]bool{"text:KÖLN": true, "text:Käln": false})
}

func TestUnionsOfAvroStandForTheirValue(t *testing.T) {
	decode := func(context.Context, schemaid.Part, bool) (Decoded, error) {
		return Decoded{[]byte(`{"customer": {"com.x.Customer": {"city": {"string": "Oslo"}}}}`), true}, nil
	}
	f, err := Parse([]string{"field:customer.city = Oslo"}, time.UTC, Reader{Decode: decode}, Reader{Decode: decode})
	if err != nil {
		t.Fatal(err)
	}
	if !selects(t, f, &record.Record{Value: []byte{0, 0, 0, 0, 1, 9}}) {
		t.Error("got false, want true")
	}
}

// Values are written by strangers.
func TestDeepValuesAreSearchedQuickly(t *testing.T) {
	f, err := Parse([]string{"field:a = 1"}, time.UTC, Reader{}, Reader{})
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
	f.Add("@AZ[`az{ Straße", "@az[`AZ{ STRASSE")
	f.Add("@@@@@@@@[[[[[[[[", "`{")
	f.Add("YILMAZ \"İpek\" <😀>\n\\u0041", "yılmaz \"ipek\" <😀>\n\\U0041")
	for before := foldedPiece - 20; before < foldedPiece; before++ {
		f.Add(strings.Repeat("x", before)+"<Иван>", "X<иВАН>")
	}
	foldings()
	fold := func(s string) string {
		return cases.Fold().String(strings.NewReplacer("ı", "i", "İ", "i").Replace(s))
	}
	f.Fuzz(func(t *testing.T, in, text string) {
		if !utf8.ValidString(in) || !utf8.ValidString(text) {
			t.Skip()
		}
		escaped, _ := json.Marshal(in) // strings have no errors
		// Of the record, only a piece is copied at a time. Folding can triple it, and slices grow in steps.
		fuzzing.CheckMemory(t, 40*(len(text)+foldedPiece), func() { newText(text).inUnescaped(escaped) })
		has := func(form string) bool { return strings.Contains(fold(in), fold(form)) }
		want := has(text) || has(norm.NFC.String(text)) || has(norm.NFD.String(text))
		if got := newText(text).in([]byte(in)); got != want {
			t.Errorf("%q in %q: got %v, want %v", text, in, got, want)
		}
		if got := newText(text).search(escaped[1:len(escaped)-1], true); got != want {
			t.Errorf("%q in %s: got %v, want %v", text, escaped, got, want)
		}
	})
}

func TestEscapesAreSearchedAsWhatTheyStandFor(t *testing.T) {
	checkConditions(t, record.Record{Value: []byte(`{"o":{"a":"\u0418\ud83d\ude00\ud83d.\nick"}}`)}, map[string]bool{
		"text:и😀\ufffd.": true, "text:0418": false, `text:\u0418`: true, "text:nick": false, "field:o ~ и😀": true, "field:o ~ 0418": false})
	checkConditions(t, record.Record{Value: []byte(`C:\new {"a":"\u0418"} \u04 ` + "\xff\\")}, map[string]bool{
		"text:new": true, `text:c:\new`: true, `text:"и"`: true, `text:\u04 `: true, "text:\xff\\": true, "text:\xfe": false})
	checkConditions(t, record.Record{Key: withSchema(`{"a":"\u0418"}`)}, map[string]bool{`key:{"a":"И"}`: true, `key:{"a":"и"}`: false})
}

func TestAccentsAreFoundComposedOrNot(t *testing.T) {
	for _, name := range []string{"Jos\u00e9", "Jose\u0301", `Jose\u0301`} {
		checkConditions(t, record.Record{Value: []byte(`{"name":"` + name + `"}`)}, map[string]bool{
			"text:jos\u00e9": true, "text:jose\u0301": true, "field:name ~ JOS\u00c9": true, "text:jos\u00e8": false})
	}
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
	v, err := f.judge(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return v == selected
}

func TestHugeHeaderIsAnErrorAndNotACopy(t *testing.T) {
	f, err := Parse([]string{"header:h = 1"}, time.UTC, Reader{}, Reader{})
	if err != nil {
		t.Fatal(err)
	}
	r := &record.Record{Headers: []record.Header{{Key: "h", Value: make([]byte, maxComparedBytes+1)}}}
	if _, err := f.judge(t.Context(), r); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("got error %v, want %v", err, kerr.MessageTooLarge)
	}
}
