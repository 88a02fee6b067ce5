package search

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxConditions is the limit of the conditions of a search.
	maxConditions = 10
	// maxCondition is the limit of one, in bytes.
	maxCondition = 1000
	// maxComparedBytes is the limit of a value whose fields are compared, and of a header that is compared.
	maxComparedBytes = 48 << 20
	// comparedCopies is how often such a value is copied meanwhile. Up to unreservedBytes, nothing is reserved for that.
	comparedCopies  = 4
	unreservedBytes = 64 << 10
)

// Decode returns a value that was written with a schema as JSON. unions means that an object can stand for the value of its only
// member, as in Avro.
type Decode func(ctx context.Context, value schemaid.Part) (json []byte, unions, ok bool)

// Filter selects the records for which all its conditions hold.
type Filter struct {
	conditions []condition
	decode     Decode
}

type condition interface {
	holds(ctx context.Context, f *Filter, r *record.Record) (bool, error)
}

// Parse returns the filter for conditions that people have written, each after its kind:
//
//	text:error                    the key or the value contains it, in any case
//	key:4711                      the key is exactly this, or what its schema makes of it
//	field:customer.city = Oslo    a field of the value, which is JSON; or != < <= > >=, or ~ for contains, or only the name
//	header:trace-id = 1f          the same for a header
//
// decode is nil if there are no schemas.
func Parse(conditions []string, decode Decode) (*Filter, error) {
	f := &Filter{decode: decode}
	if len(conditions) > maxConditions {
		return nil, fmt.Errorf("there are %d conditions, and %d are the limit", len(conditions), maxConditions)
	}
	for _, c := range conditions {
		kind, text, _ := strings.Cut(c, ":")
		if len(text) > maxCondition {
			return nil, fmt.Errorf("the condition %.40q… has more than %d bytes", text, maxCondition)
		}
		one, err := parseCondition(kind, text)
		if err != nil {
			return nil, err
		}
		f.conditions = append(f.conditions, one)
	}
	return f, nil
}

func parseCondition(kind, text string) (condition, error) {
	switch kind {
	case "text":
		return newContains(text), nil
	case "key":
		return newKey(text), nil
	case "field", "header":
		c, err := parseComparison(text)
		if err != nil {
			return nil, err
		}
		if kind == "field" {
			return newField(c)
		}
		return &header{*c}, nil
	}
	return nil, fmt.Errorf("%.40q is no kind of condition: one begins with text, key, field or header, and a colon", kind)
}

// hasSchema reports whether a key or value begins as those with a schema do, or has a header for it.
func (f *Filter) hasSchema(p schemaid.Part) bool {
	return (p.Header != nil || len(p.Data) > 0 && p.Data[0] == 0) && f.decode != nil
}

// decodedFits reports whether a key or value has a schema, and fits as JSON.
func (f *Filter) decodedFits(ctx context.Context, p schemaid.Part, fits func(json []byte, unions bool) bool) bool {
	if !f.hasSchema(p) {
		return false
	}
	defer guard.Mark(ctx)()
	decoded, unions, ok := f.decode(ctx, p)
	return ok && fits(decoded, unions)
}

// Selects reports whether all conditions hold. A nil Filter selects everything. It uses the reservation of ctx.
func (f *Filter) Selects(ctx context.Context, r *record.Record) (bool, error) {
	if f == nil {
		return true, nil
	}
	for _, c := range f.conditions {
		if holds, err := c.holds(ctx, f, r); !holds {
			return false, err
		}
	}
	return true, nil
}

// comparing calls compare with the memory for copies of a part of a record, which has that size.
func comparing(ctx context.Context, r *record.Record, size int, compare func()) error {
	if size > maxComparedBytes {
		return msg.Errorf(kerr.MessageTooLarge, "the record at offset %d has a part of %d bytes, and conditions on fields and headers "+
			"compare at most %d: search for a text, or begin behind it", r.Offset, size, maxComparedBytes)
	}
	if size > unreservedBytes {
		defer guard.Mark(ctx)()
		if err := guard.Reserve(ctx, comparedCopies*size); err != nil {
			return err
		}
	}
	compare()
	return nil
}

// All reports whether the filter selects every record.
func (f *Filter) All() bool { return f == nil || len(f.conditions) == 0 }

// key holds for records with a key that is this text or, with its schema, this JSON. A string needs no quotes.
type key struct {
	text string
	// compact is the text without white space if it is JSON, and otherwise nil.
	compact []byte
}

func newKey(text string) *key { return &key{text, compact([]byte(text))} }

func compact(text []byte) []byte {
	var b bytes.Buffer
	if json.Compact(&b, text) != nil {
		return nil
	}
	return b.Bytes()
}

func (k *key) holds(ctx context.Context, f *Filter, r *record.Record) (bool, error) {
	return r.Key != nil && string(r.Key) == k.text || f.decodedFits(ctx, schemaid.Key(r), k.fits), nil
}

func (k *key) fits(decoded []byte, unions bool) bool {
	if len(decoded) > keyExpansion*maxCondition {
		return false
	}
	v := gjson.ParseBytes(decoded)
	if k.is(v) {
		return true
	}
	only, ok := onlyMember(v)
	return unions && ok && k.is(only)
}

// keyExpansion is how much longer than a condition the JSON of its key can be, with escapes and white space.
const keyExpansion = 16

func (k *key) is(v gjson.Result) bool {
	if v.Type == gjson.String && v.Str == k.text {
		return true
	}
	return k.compact != nil && bytes.Equal(compact([]byte(v.Raw)), k.compact)
}

// contains holds for records with a text in their key or value, or in what their schemas make of these. It has the forms of the text.
type contains []*text

func newContains(s string) contains {
	forms := []string{s}
	if escapeJSON(s) != s {
		forms = append(forms, slices.Compact([]string{escapeJSON(strings.ToLower(s)), escapeJSON(s), escapeJSON(strings.ToUpper(s))})...)
	}
	var c contains
	for _, form := range forms {
		c = append(c, newText(form))
	}
	return c
}

// escapeJSON returns a text as the JSON encoders write it that keep to ASCII, such as Python's.
func escapeJSON(s string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(s)) {
		if unit < utf8.RuneSelf {
			b.WriteByte(byte(unit))
		} else {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}

func (c contains) holds(ctx context.Context, f *Filter, r *record.Record) (bool, error) {
	return c.fits(r.Value, false) || c.fits(r.Key, false) || f.decodedFits(ctx, schemaid.Value(r), c.fits) ||
		f.decodedFits(ctx, schemaid.Key(r), c.fits), nil
}

func (c contains) fits(b []byte, _ bool) bool {
	return slices.ContainsFunc(c, func(t *text) bool { return t.in(b) })
}

// header holds for records with a header that fits.
type header struct{ comparison }

func (h *header) holds(ctx context.Context, _ *Filter, r *record.Record) (bool, error) {
	var s seen
	for _, one := range r.Headers {
		if one.Key != h.name {
			continue
		}
		if err := comparing(ctx, r, len(one.Value), func() { s.add(h.fits(string(bytes.TrimSpace(one.Value)), isText)) }); err != nil {
			return false, err
		}
	}
	return s.decide(h.op), nil
}
