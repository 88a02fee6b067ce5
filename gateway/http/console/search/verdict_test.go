package search

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// checkVerdicts checks what conditions, which " & " separates, make of a record.
func checkVerdicts(t *testing.T, reader Reader, r record.Record, all map[string]verdict) {
	t.Helper()
	for conditions, want := range all {
		f, err := Parse(strings.Split(conditions, " & "), time.UTC, reader, reader)
		if err != nil {
			t.Fatalf("%s: %v", conditions, err)
		}
		if got, err := f.judge(t.Context(), &r); got != want || err != nil {
			t.Errorf("%s: got the verdict %d and %v, want %d", conditions, got, err, want)
		}
	}
}

func TestTimesAreComparedAsTimes(t *testing.T) {
	checkVerdicts(t, Reader{}, record.Record{Value: []byte(`{"at": "2026-01-01T00:00:00.000500Z", "local": "2026-01-01T10:00:00",
		"day": "2026-01-01", "opens": "09:30:00.000", "took": "10.500s", "id": "0a0b0c0d-0000-4000-8000-00000000000f"}`)}, map[string]verdict{
		"field:at > 2026-01-01T00:00:00Z": selected, `field:at > "2026-01-01T00:00:00Z"`: selected, "field:at > 2026-01-01": selected,
		"field:at = 2026-01-01T01:00:00.0005+01:00": selected, "field:at != 2025-12-31t19:00:00.0005-0500": rejected,
		"field:at > 2026-01-01T00:30+01": selected, "field:at >= 2026-01-01 00:00:00.000501": rejected, "field:at > 2025-12": selected,
		"field:local = 2026-01-01T10:00Z": selected, "field:day = 2026-01-01T00:00:00Z": selected, "field:day < 2026-01-02": selected,
		"field:opens = 09:30": selected, "field:opens < 10:00": selected, "field:opens < 2026-01-01": incomparable,
		"field:took > 2s": selected, "field:took = 10.5s": selected, "field:at ~ 2026-01": selected,
		"field:id = 0A0B0C0D-0000-4000-8000-00000000000F": selected, "field:id = 0a0b0c0d-0000-4000-8000-00000000000e": rejected,
	})
}

func TestTextsThatOnlyBeginAsDatesAreComparedAsTexts(t *testing.T) {
	checkVerdicts(t, Reader{}, record.Record{Value: []byte(`{"at": "2026-02-03T10:00:00Z", "zoned": "2026-02-03 10:00:00 CET"}`)},
		map[string]verdict{"field:at >= 2026-02-03T10": selected, "field:at > 2026-02-31": rejected, "field:zoned > 2026-02-01": selected,
			"field:zoned < 2026-02-01": rejected})
}

func TestMemberWithTheNameOfTheRootIsFound(t *testing.T) {
	checkVerdicts(t, Reader{}, record.Record{Value: []byte(`{"$": 5}`)},
		map[string]verdict{"field:$ = 5": selected, "field:$ > 5": rejected})
}

func TestTimesOfAvroAreAlsoFoundByTheirStoredNumbers(t *testing.T) {
	decode := func(_ context.Context, p schemaid.Part, stored bool) (Decoded, error) {
		forms := map[byte][2]string{
			'k': {`"2026-01-01"`, `20454`},
			'v': {`{"at":{"long":"2026-01-01T00:00:00Z"},"amount":125.94,"rate":1.5,"note":"2026-01-01"}`,
				`{"at":{"long":1767225600000},"amount":"12","rate":{"scale":1,"value":"x"},"note":"2026-01-01"}`},
		}[p.Data[1]]
		if stored {
			return Decoded{[]byte(forms[1]), true}, nil
		}
		return Decoded{[]byte(forms[0]), true}, nil
	}
	checkVerdicts(t, Reader{Decode: decode}, record.Record{Key: []byte("\x00k"), Value: []byte("\x00v")}, map[string]verdict{
		"field:at = 1767225600000": selected, "field:at != 1767225600000": rejected, "field:at > 1767225599999": selected,
		"field:at > 1767225600000": rejected, "field:at ~ 17672256": selected, "field:at ~ 1767": rejected, "field:* = 12": rejected,
		"field:note > 5": incomparable, "text:1767225600000": selected, "text:1767225600001": rejected,
		"key:20454": selected, "key:2026-01-01": selected, "key:2026-01-01T01:00+01:00": selected, "key:20455": rejected,
		"field:rate.scale = 1": selected, "field:rate.scale = 2": rejected,
	})
}

func TestQuotedValuesAreEqualOnlyAsTexts(t *testing.T) {
	checkVerdicts(t, Reader{}, record.Record{Value: []byte(`{"at":"2026-01-31T00:00:00Z","n":20260130}`)}, map[string]verdict{
		`field:at = "2026-01-31"`: rejected, `field:at != "2026-01-31"`: selected, `field:n != "2026-01-31"`: selected})
}

func TestConditionsOfAFileInTheStoredFormAlsoApplyToThat(t *testing.T) {
	decode := func(_ context.Context, p schemaid.Part, stored bool) (Decoded, error) {
		forms := map[byte][2]string{
			'a': {`{"day":{"int":"2024-11-24"},"amount":138.78,"rate":1.5,"n":7}`,
				`{"day":{"int":20051},"amount":"66","rate":{"scale":1,"value":"x"},"n":7}`},
			'p': {`{"day":"2026-01-31"}`, `{"day":{"year":2026,"month":1,"day":31}}`},
		}[p.Data[1]]
		if stored {
			forms[0] = forms[1]
		}
		return Decoded{JSON: []byte(forms[0]), Avro: p.Data[1] == 'a'}, nil
	}
	reader := Reader{AlsoStored: true, Decode: decode}
	checkVerdicts(t, reader, record.Record{Value: []byte("\x00a")}, map[string]verdict{
		`text:"scale":1`: selected, `text:"int":20051`: selected, "field:day ~ 200": selected, `field:amount = "66"`: selected,
		"field:n != 2026-01-31": selected, "field:amount > 100": selected, "field:amount < 100": rejected, "field:amount = 66": rejected,
		"field:amount != 138.78": rejected, "field:day != 2024-11-24": rejected, "field:day != 20051": rejected,
	})
	checkVerdicts(t, reader, record.Record{Key: []byte("\x00p"), Value: []byte("\x00p")}, map[string]verdict{
		`text:"year":2026`: selected, "field:day.* = 2026": selected, "field:day.* = 2025": rejected,
		`key:{"day":{"year":2026,"month":1,"day":31}}`: selected,
	})
}

func TestConditionsThatCannotBeAppliedSayWhy(t *testing.T) {
	deep := strings.Repeat("[", maxNested+1) + `{"n":1}` + strings.Repeat("]", maxNested+1)
	checkVerdicts(t, Reader{}, record.Record{Value: []byte(`{"n":1767225600000,"s":"NjY=","no":null,"o":{},"deep":` + deep + "}"),
		Headers: []record.Header{{Key: "try", Value: []byte{0, 3}}}}, map[string]verdict{
		"field:s > 100": incomparable, "field:n > 2026-01-01": incomparable, "field:n = 2026-01-01": incomparable,
		"field:o > 1": incomparable, "field:deep.n = 1": incomparable, "field:deep = 1": incomparable, "header:try > 2": incomparable,
		"field:no > 1": rejected, "field:absent > 1": rejected, "field:s = 1": rejected,
		"field:s > 100 & text:NjY": incomparable, "field:s > 100 & text:absent": rejected,
	})
	checkVerdicts(t, Reader{}, record.Record{Value: []byte("plain")}, map[string]verdict{"field:a": notJSON, "text:x": rejected})
	checkVerdicts(t, Reader{}, record.Record{}, map[string]verdict{"field:a": rejected})
	broken := Reader{Decode: func(context.Context, schemaid.Part, bool) (Decoded, error) { return Decoded{}, errors.New("broken") }}
	checkVerdicts(t, broken, record.Record{Key: []byte{0}, Value: []byte("\x00Oslo")},
		map[string]verdict{"field:a": undecoded, "key:a": undecoded, "text:Rome": undecoded, "text:Oslo": selected})
}

func TestFormatsAreSearchedAsTheyAreShown(t *testing.T) {
	long := Reader{Format: "long", Decode: func(_ context.Context, p schemaid.Part, _ bool) (Decoded, error) {
		return Decoded{JSON: Format("long").Fixed(p.Data)}, nil
	}}
	r := record.Record{Key: []byte("\x00\x00\x00\x00\x00\x00\x001"), Value: []byte("\x7f\xff\xff\xff\xff\xff\xff\xfe")}
	checkVerdicts(t, long, r, map[string]verdict{"key:49": selected, "key:4": rejected, "text:1": rejected, "text:49": selected,
		"field:$ > 9223372036854775805": selected, "field:$ = 9223372036854775807": rejected, "field:n": rejected})
	checkVerdicts(t, Reader{Format: Hex}, r, map[string]verdict{"key:0000000000000031": selected, "key:31": rejected,
		"text:7F ff": selected, "text:fe7f": rejected, "text:1": rejected})
}

func TestNumbersAreReadAsKafkaWritesThem(t *testing.T) {
	for _, c := range [][3]string{
		{"short", "\xff\xfe", "-2"}, {"integer", "\x80\x00\x00\x00", "-2147483648"}, {"float", "\x3d\xcc\xcc\xcd", "0.1"},
		{"float", "\x7f\xc0\x00\x00", `"NaN"`}, {"double", "\xc0\x09\x21\xfb\x54\x44\x2d\x18", "-3.141592653589793"},
		{"double", "\xff\xf0\x00\x00\x00\x00\x00\x00", `"-Infinity"`}, {"uuid", "0123456789abcdef", `"30313233-3435-3637-3839-616263646566"`},
	} {
		f, err := ParseFormat(c[0])
		if got := f.Fixed([]byte(c[1])); err != nil || f.Size() != len(c[1]) || string(got) != c[2] {
			t.Errorf("%q as %s: got %s, the size %d and %v, want %s", c[1], c[0], got, f.Size(), err, c[2])
		}
	}
}
