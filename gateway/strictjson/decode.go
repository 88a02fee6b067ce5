package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/schema"
)

// Decode decodes text into v. Beside what Text and json.Unmarshal reject, these are errors:
//
//   - an unknown member, a member that is given twice, null in place of an element, and a string that UTF-8 can't hold
//   - a missing member, or null, for a field with the tag `input:"required"` or `input:"number"`
//
// The contents of a json.RawMessage, an interface and a json.Unmarshaler are not checked.
func Decode(text []byte, v any) error { return Rules{}.Decode(text, v) }

// Rules change what Decode accepts.
type Rules struct {
	// ExactCase makes a name in another case an unknown member.
	ExactCase bool
	// Warn, if set, is told of two faults that are then no errors, once for each of the first MaxWarnings names:
	//
	//   - a missing "number" in an object without unknown members, since encoders leave out a 0
	//   - an unknown member, unless it resembles an absent one, or its object has none of the members with the tag `input:"main"`
	Warn func(format string, args ...any)
	// Lenient needs Warn, which is then told of all unknown and repeated members, and of whatever follows the value. Elements may be null.
	Lenient bool
}

// MaxWarnings is how many members of a text get a warning at most.
const MaxWarnings = 5

// Decode is the function Decode under the rules.
func (r Rules) Decode(text []byte, v any) error {
	text, err := Text(text)
	if err != nil {
		return err
	}
	var first json.RawMessage
	if r.Lenient && !json.Valid(text) && json.NewDecoder(bytes.NewReader(text)).Decode(&first) == nil {
		r.Warn("ignored what follows the JSON object in the body")
		text = first
	}
	if err := json.Unmarshal(text, v); err != nil {
		return explain(text, err)
	}
	c := checker{Rules: r}
	c.check(gjson.ParseBytes(text), reflect.TypeOf(v))
	return c.err
}

// Unknown is a member for which a struct has no field.
type Unknown struct {
	Name  string
	Value gjson.Result
	// In is the struct.
	In reflect.Type

	present uint64
}

// Beside reports whether the object also has this member, which the struct knows.
func (u Unknown) Beside(name string) bool {
	return u.present&(1<<fieldsOf(u.In).index(name, true)) != 0
}

// Unmarshal is json.Unmarshal into a struct, with judge deciding whether an unknown member is an error. It checks nothing else, and reads a
// text without unknown members only once.
func Unmarshal(text []byte, v any, judge func(Unknown) error) error {
	if _, hidesMembers := v.(json.Unmarshaler); !hidesMembers {
		d := json.NewDecoder(bytes.NewReader(text))
		d.DisallowUnknownFields()
		if d.Decode(v) == nil && len(bytes.Trim(text[d.InputOffset():], " \t\r\n")) == 0 {
			return nil
		}
	}
	if err := json.Unmarshal(text, v); err != nil {
		return explain(text, err)
	}
	c := checker{judge: judge}
	c.checkParts(gjson.ParseBytes(text), reflect.TypeOf(v).Elem())
	return c.err
}

// explain returns an error of encoding/json with its position, and without the names of Go's types.
func explain(text []byte, err error) error {
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("it is not JSON at byte %d: %w", e.Offset, schema.WithPosition(string(text), err))
	}
	e, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	want := "a value of type " + e.Type.Kind().String()
	switch e.Type.Kind() {
	case reflect.Struct, reflect.Map:
		want = "an object"
	case reflect.Slice:
		want = "an array"
	}
	if e.Field == "" {
		return fmt.Errorf("got %.40s, want %s", e.Value, want)
	}
	return fmt.Errorf("member %s: got %.40s, want %s", e.Field[strings.LastIndexByte(e.Field, '.')+1:], e.Value, want)
}
