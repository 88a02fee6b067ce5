package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe/troupe/gateway/schema"
)

// codec implements schema.Codec. The bytes of a value are its JSON.
type codec struct{ parsed }

// Codec implements schema.Schema.
func (p parsed) Codec() (schema.Codec, error) { return &codec{p}, nil }

// Decode implements schema.Codec. The value is not checked, as its producer has done that.
func (*codec) Decode(data []byte, limit int, m *schema.Meter) ([]byte, error) {
	if len(data) > limit {
		return nil, schema.ErrTooLarge
	}
	if err := m.Charge(2 * len(data)); err != nil {
		return nil, err
	}
	if !schema.IsJSON(data) {
		return nil, errors.New("the value is not JSON")
	}
	return bytes.Clone(data), nil
}

// Encode implements schema.Codec.
func (c *codec) Encode(text []byte, m *schema.Meter) ([]byte, error) {
	shape := schema.ShapeOf(text)
	if err := m.Charge(shape.Decoded()); err != nil {
		return nil, err
	}
	var compact bytes.Buffer
	if shape.Spaces == 0 && schema.IsJSON(text) { // as programs write it
		compact.Write(text)
	} else if err := json.Compact(&compact, text); err != nil {
		return nil, fmt.Errorf("the value is not JSON: %w", err)
	}
	v, err := readValue(new(schema.Cursor(text)), 0)
	if err != nil {
		return nil, err
	}
	if c.backtracks {
		if err := m.Charge(backtrackingBytes(len(text))); err != nil {
			return nil, err
		}
	}
	if err := c.validate(v, len(text), m); err != nil {
		return nil, err
	}
	return compact.Bytes(), nil
}

func (c *codec) validate(v any, size int, m *schema.Meter) (err error) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case undecided:
			err = reason.error
		default:
			panic(reason)
		}
	}()
	if err := chargeVisits(c.parsed, v, size, m); err != nil {
		return err
	}
	if err := c.root.Validate(v); err != nil {
		return fmt.Errorf("the value does not match its schema: %.300s", firstCause(err))
	}
	return nil
}

// firstCause returns the first reason why a value does not fit its schema. There can be very many.
func firstCause(err error) error {
	e := new(jsonschema.ValidationError)
	if !errors.As(err, &e) {
		return err
	}
	for len(e.Causes) > 0 {
		e = relevantCauses(e)[0]
	}
	return e
}
