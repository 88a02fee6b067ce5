package search

import (
	"context"
	"errors"

	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// Decoded is a key or value as JSON.
type Decoded struct {
	JSON []byte
	// Avro means that an object can stand for the value of its only member, as a union does, and that times are stored as numbers.
	Avro bool
}

// Reader reads the keys or the values of a topic. The zero value leaves them as they are.
type Reader struct {
	Format Format
	// AlsoStored applies conditions to the stored form of decimals, dates and times too, for a file that has this form.
	AlsoStored bool
	// Decode applies the schema or the format. With stored, decimals, dates and times are as they are stored. The error is
	// schemaid.ErrNoSchema if there is nothing to apply.
	Decode func(ctx context.Context, p schemaid.Part, stored bool) (Decoded, error)
}

// mayDecode reports whether there is a format, or a key or value begins as those with a schema do, or has a header for it.
func (r *Reader) mayDecode(p schemaid.Part) bool {
	return r.Decode != nil && p.Data != nil && (r.Format != Auto || p.Header != nil || len(p.Data) > 0 && p.Data[0] == 0)
}

// matcher is a condition on the whole JSON of a key or value.
type matcher interface {
	matches(d Decoded, stored bool) bool
	// mayBeStoredTime reports whether it may look for the number that a date or time is stored as.
	mayBeStoredTime() bool
}

// match applies a condition to what a key or value is decoded to.
func (r *Reader) match(ctx context.Context, p schemaid.Part, m matcher) verdict {
	if !r.mayDecode(p) {
		return rejected
	}
	defer guard.Mark(ctx)()
	d, err := r.Decode(ctx, p, false)
	if err == nil && m.matches(d, false) {
		return selected
	}
	if err == nil && (r.AlsoStored || d.Avro && m.mayBeStoredTime() && mayHaveMoment(d.JSON)) {
		d, err = r.Decode(ctx, p, true)
		if err == nil && m.matches(d, true) {
			return selected
		}
	}
	if err != nil && !errors.Is(err, schemaid.ErrNoSchema) {
		return undecoded
	}
	return rejected
}
