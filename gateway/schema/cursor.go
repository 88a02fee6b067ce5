package schema

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"
)

// Cursor is the unread part of a valid JSON text. It shows how values were written, which decoding hides, and reads each byte once,
// however deep they nest.
type Cursor []byte

// Peek returns the first byte of the next value, or 0 at the end.
func (c *Cursor) Peek() byte {
	for ; len(*c) > 0; *c = (*c)[1:] {
		if b := (*c)[0]; b > ' ' && b != ',' && b != ':' {
			return b
		}
	}
	return 0
}

// Read returns the text of the next value. For each member of an object, and with the name "" for each element of an array, it calls
// part, which must read that value.
func (c *Cursor) Read(part func(name string) error) ([]byte, error) {
	opening := c.Peek()
	if opening != '{' && opening != '[' {
		return c.token(), nil
	}
	from := *c
	for c.token(); c.Peek() != '}' && c.Peek() != ']' && len(*c) > 0; {
		name := ""
		if opening == '{' {
			name = c.Name()
		}
		if err := part(name); err != nil {
			return nil, err
		}
	}
	c.token()
	return from[:len(from)-len(*c)], nil
}

// Name reads the name of a member. Like encoding/json, it replaces bytes that are not UTF-8.
func (c *Cursor) Name() string {
	quoted := c.token()
	if bytes.IndexByte(quoted, '\\') < 0 && utf8.Valid(quoted) {
		return string(bytes.Trim(quoted, `"`))
	}
	var name string
	_ = json.Unmarshal(quoted, &name) // the text is valid
	return name
}

// token reads a bracket, or a value without parts.
func (c *Cursor) token() []byte {
	first := c.Peek()
	text, end := *c, 1
	switch first {
	case '{', '}', '[', ']':
	case '"':
		for ; end < len(text) && text[end] != '"'; end++ {
			if text[end] == '\\' {
				end++
			}
		}
		end++
	default:
		for end < len(text) && text[end] > ' ' && text[end] != ',' && text[end] != '}' && text[end] != ']' {
			end++
		}
	}
	end = min(end, len(text))
	*c = text[end:]
	return text[:end]
}
