package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// WithPosition adds the line and the column to a syntax error that encoding/json has found in a text. Other errors stay as they are.
func WithPosition(text string, err error) error {
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("%s: %w", Position(text, int(e.Offset)-1), err)
	}
	return err
}

// Position returns the line and the column of a byte in a text. Both count from 1.
func Position(text string, offset int) string {
	before := text[:min(max(offset, 0), len(text))]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return fmt.Sprintf("line %d, column %d", 1+strings.Count(before, "\n"), 1+utf8.RuneCountInString(line))
}

// FieldError is an error with the path to its field.
type FieldError struct {
	path string
	err  error
}

func (e *FieldError) Error() string { return fmt.Sprintf("field %s: %v", e.path, e.err) }
func (e *FieldError) Unwrap() error { return e.err }

// InField returns an error that names the field of a value in which err was found. The names of nested fields are joined by dots.
func InField(name string, err error) error {
	if inner, ok := errors.AsType[*FieldError](err); ok {
		return &FieldError{fmt.Sprintf("%.200s.%.200s", name, inner.path), inner.err}
	}
	return &FieldError{name, err}
}
