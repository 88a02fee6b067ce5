package search

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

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

// Filter selects the records for which all its conditions hold.
type Filter struct {
	conditions   []condition
	keys, values Reader
}

type condition interface {
	judge(ctx context.Context, f *Filter, r *record.Record) (verdict, error)
}

// Parse returns the filter for conditions that people have written, each after its kind:
//
//	text:error                    the key or the value contains it, in any case
//	key:4711                      the key is exactly this, or what its schema or format makes of it
//	field:customer.city = Oslo    a field of the value, which is JSON; or != < <= > >=, or ~ for contains, or only the name
//	header:trace-id = 1f          the same for a header
//
// zone is that of a condition's time without an offset, if it is compared with a time that has one.
func Parse(conditions []string, zone *time.Location, keys, values Reader) (*Filter, error) {
	f := &Filter{keys: keys, values: values}
	if len(conditions) > maxConditions {
		return nil, fmt.Errorf("there are %d conditions, and %d are the limit", len(conditions), maxConditions)
	}
	for _, c := range conditions {
		kind, text, _ := strings.Cut(c, ":")
		if len(text) > maxCondition {
			return nil, fmt.Errorf("the condition %.40q… has more than %d bytes", text, maxCondition)
		}
		one, err := parseCondition(kind, text, zone)
		if err != nil {
			return nil, err
		}
		f.conditions = append(f.conditions, one)
	}
	return f, nil
}

func parseCondition(kind, text string, zone *time.Location) (condition, error) {
	switch kind {
	case "text":
		return newContains(text), nil
	case "key":
		return newKey(text, zone), nil
	case "field", "header":
		c, err := parseComparison(text, zone)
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

// judge returns selected if all conditions hold, and rejected if one does not. Otherwise it returns why one could not be applied.
// A nil Filter selects everything. It uses the reservation of ctx.
func (f *Filter) judge(ctx context.Context, r *record.Record) (verdict, error) {
	all := selected
	if f == nil {
		return all, nil
	}
	for _, c := range f.conditions {
		v, err := c.judge(ctx, f, r)
		if err != nil || v == rejected {
			return rejected, err
		}
		if all == selected {
			all = v
		}
	}
	return all, nil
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

// key holds for records with a key that is this text or, with its schema or format, this JSON. A string needs no quotes.
type key struct {
	text string
	// compact is the text without white space if it is JSON, and hex the bytes that it stands for if it is hex. Otherwise they are nil.
	compact, hex []byte
	// value compares a key that is a number, a time or a UUID.
	value comparison
}

func newKey(text string, zone *time.Location) *key {
	k := &key{text: text, compact: compact([]byte(text)), hex: parseHex(text), value: comparison{op: equal, with: text}}
	k.value.parseValue(zone)
	return k
}

// parseHex returns the bytes of hex digits, which may have spaces between them, or nil.
func parseHex(text string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(strings.TrimPrefix(text, "0x"), " ", ""))
	if err != nil {
		return nil
	}
	return b
}

func compact(text []byte) []byte {
	var b bytes.Buffer
	if json.Compact(&b, text) != nil {
		return nil
	}
	return b.Bytes()
}

func (k *key) judge(ctx context.Context, f *Filter, r *record.Record) (verdict, error) {
	format := f.keys.Format
	if r.Key != nil && (!format.IsBinary() && k.isWritten(r.Key) || format == Hex && k.hex != nil && bytes.Equal(r.Key, k.hex)) {
		return selected, nil
	}
	return f.keys.match(ctx, schemaid.Key(r), k), nil
}

// isWritten reports whether bytes are the text, or JSON that the list shows as the text, which is without its escapes.
func (k *key) isWritten(b []byte) bool {
	return string(b) == k.text ||
		len(b) <= keyExpansion*maxCondition && bytes.IndexByte(b, '\\') >= 0 && unescape(b) == k.text && json.Valid(b)
}

func (k *key) matches(d Decoded, stored bool) bool {
	if len(d.JSON) > keyExpansion*maxCondition {
		return false
	}
	v := gjson.ParseBytes(d.JSON)
	if k.is(v, stored) || !stored && k.isWritten(d.JSON) {
		return true
	}
	only, ok := onlyMember(v)
	return d.Avro && ok && k.is(only, stored)
}

func (k *key) mayBeStoredTime() bool { return k.compact != nil }

// keyExpansion is how much longer than a condition the JSON of its key can be, with escapes and white space.
const keyExpansion = 16

func (k *key) is(v gjson.Result, stored bool) bool {
	switch {
	case v.Type == gjson.Number && k.value.numeric:
		return k.value.judge(v.Raw, isNumber) == selected
	case v.Type == gjson.String && !stored: // as stored, it may be the bytes of a decimal
		if v.Str == k.text || !k.value.numeric && k.value.judge(v.Str, isText) == selected {
			return true
		}
	}
	return k.compact != nil && bytes.Equal(compact([]byte(v.Raw)), k.compact)
}

// contains holds for records with a text in their key or value, or in what their schemas or formats make of these.
type contains struct {
	text *text
	// hex has the bytes that the text stands for if it is hex.
	hex []byte
	// longNumber is set for an integer of at least storedDigits.
	longNumber bool
}

func newContains(s string) *contains {
	return &contains{text: newText(s), hex: parseHex(s), longNumber: len(s) >= storedDigits && strings.Trim(s, "-0123456789") == ""}
}

func (c *contains) judge(ctx context.Context, f *Filter, r *record.Record) (verdict, error) {
	if c.inBytes(r.Value, f.values.Format) || c.inBytes(r.Key, f.keys.Format) {
		return selected, nil
	}
	ofValue := f.values.match(ctx, schemaid.Value(r), c)
	if ofValue == selected {
		return selected, nil
	}
	if ofKey := f.keys.match(ctx, schemaid.Key(r), c); ofKey != rejected {
		return ofKey, nil
	}
	return ofValue, nil
}

func (c *contains) inBytes(b []byte, format Format) bool {
	if format == Hex {
		return c.hex != nil && bytes.Contains(b, c.hex)
	}
	return !format.IsBinary() && c.text.inUnescaped(b) || format == Text && c.text.in(b)
}

func (c *contains) matches(d Decoded, _ bool) bool { return c.text.inUnescaped(d.JSON) }

func (c *contains) mayBeStoredTime() bool { return c.longNumber }

// header holds for records with a header that fits.
type header struct{ comparison }

func (h *header) judge(ctx context.Context, _ *Filter, r *record.Record) (verdict, error) {
	var s seen
	for _, one := range r.Headers {
		if one.Key != h.name {
			continue
		}
		compare := func() { s.add(h.comparison.judge(string(bytes.TrimSpace(one.Value)), isText)) }
		if err := comparing(ctx, r, len(one.Value), compare); err != nil {
			return rejected, err
		}
	}
	return s.decide(h.op), nil
}
