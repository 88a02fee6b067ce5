package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// decode returns a schema as maps and slices.
func decode(text string, m *schema.Meter) (v any, shape schema.Shape, err error) {
	if text, err = asJSON(text, m); err != nil {
		return nil, shape, err
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	err = d.Decode(&v)
	return v, schema.ShapeOf(text), err
}

// asJSON returns a schema as valid JSON, and charges for decoding that. As in Java, a schema may have comments. The name of a primitive
// type alone needs no quotes.
func asJSON(text string, m *schema.Meter) (string, error) {
	if name := strings.TrimSpace(text); isPrimitive(name) {
		text = `"` + name + `"`
	}
	if err := m.Charge(2 * len(text)); err != nil {
		return "", err
	}
	plain := []byte(text)
	if err := blankComments(plain); err != nil {
		return "", err
	}
	m.Release(2 * len(text))
	if err := m.Charge(schema.ShapeOf(plain).Decoded()); err != nil { // quotes in comments would mislead it
		return "", err
	}
	if !json.Valid(plain) {
		return "", fmt.Errorf("an Avro schema is JSON: %w", schema.WithPosition(text, json.Unmarshal(plain, new(json.RawMessage))))
	}
	return string(plain), nil
}

// blankComments overwrites comments with spaces, so that everything else keeps its position.
func blankComments(text []byte) error {
	for i := 0; i+1 < len(text); i++ {
		end := i
		switch {
		case text[i] == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			continue
		case text[i] == '/' && text[i+1] == '/':
			for end < len(text) && text[end] != '\n' && text[end] != '\r' {
				end++
			}
		case text[i] == '/' && text[i+1] == '*':
			length := bytes.Index(text[i+2:], []byte("*/"))
			if length < 0 {
				return fmt.Errorf("%s: the comment has no end", schema.Position(string(text), i))
			}
			end += length + len("/**/")
		}
		for at := i; at < end; at++ {
			text[at] = ' '
		}
	}
	return nil
}
