package search

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/guard"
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
type Decode func(ctx context.Context, value []byte) (json []byte, unions, ok bool)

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
//	key:4711                      the key is exactly this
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
		switch kind {
		case "text":
			f.conditions = append(f.conditions, newText(text))
		case "key":
			f.conditions = append(f.conditions, key(text))
		case "field", "header":
			p, err := parseComparison(text)
			if err != nil {
				return nil, err
			}
			if kind == "field" {
				f.conditions = append(f.conditions, newField(p))
			} else {
				f.conditions = append(f.conditions, &header{*p})
			}
		default:
			return nil, fmt.Errorf("%.40q is no condition: one begins with text, key, field or header, and a colon", c)
		}
	}
	return f, nil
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

// key holds for records with this key.
type key string

func (k key) holds(_ context.Context, _ *Filter, r *record.Record) (bool, error) {
	return r.Key != nil && string(r.Key) == string(k), nil
}

// text holds for records with a text in their key or value.
func (t *text) holds(_ context.Context, _ *Filter, r *record.Record) (bool, error) {
	return t.in(r.Value) || t.in(r.Key), nil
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
