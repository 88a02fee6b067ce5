package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/spelling"
)

// Decode decodes a body into v. Beside what Text and json.Unmarshal reject, these are errors:
//
//   - a member that is given twice, null in place of an element, and a string that UTF-8 can't hold
//   - a missing member, or null, for a field with the tag `input:"required"`
//   - the same for the tag `input:"number"`. But encoders leave out a 0, so that is only a warning in an object without unknown members
//   - an unknown member that resembles an absent one
//   - any unknown member in an object that has none of the members whose fields have the tag `input:"main"`
//
// Other unknown members add a warning to the response.
func Decode(response http.Header, body []byte, v any) error {
	return (&checker{response: response}).decode(body, v)
}

// DecodeStrictly is Decode for bodies in which every unknown member is an error.
func DecodeStrictly(body []byte, v any) error { return new(checker).decode(body, v) }

// DecodeLeniently is Decode for the schema registry, whose clients are written for a server that ignores much. Unknown and repeated
// fields, and whatever follows the value, only add warnings, and an element may be null.
func DecodeLeniently(response http.Header, body []byte, v any) error {
	return (&checker{response: response, lenient: true}).decode(body, v)
}

// checker compares valid JSON with the type into which it was decoded.
type checker struct {
	// response is nil if unknown members are errors.
	response http.Header
	lenient  bool
	// path leads to the present value.
	path []step
	// warned are the names that have their warning. Each record of a request may have the same ones.
	warned []string
}

// step is the name of a member or, if that is "", an index.
type step struct {
	name  string
	index int
}

func (c *checker) decode(body []byte, v any) error {
	text, err := Text(body)
	if err != nil {
		return err
	}
	var first json.RawMessage
	if c.lenient && !json.Valid(text) && json.NewDecoder(bytes.NewReader(text)).Decode(&first) == nil {
		Warn(c.response, "ignored what follows the JSON object in the body")
		text = first
	}
	if err := json.Unmarshal(text, v); err != nil {
		return explain(schema.WithPosition(string(text), err))
	}
	return c.check(gjson.ParseBytes(text), reflect.TypeOf(v))
}

// explain returns an error of encoding/json with its position, and without the names of Go's types.
func explain(err error) error {
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("it is not JSON at byte %d: %w", e.Offset, err)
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

// at returns the path of the present value, or of a member of it.
func (c *checker) at(member ...string) string {
	var b strings.Builder
	for _, s := range c.path {
		if s.name == "" {
			fmt.Fprintf(&b, "[%d]", s.index)
		} else {
			fmt.Fprintf(&b, ".%.40s", s.name)
		}
	}
	for _, name := range member {
		fmt.Fprintf(&b, ".%.40s", name)
	}
	return strings.TrimPrefix(b.String(), ".")
}

func (c *checker) check(v gjson.Result, t reflect.Type) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case t.Kind() == reflect.String && hasLoneSurrogate(v.Raw):
		return fmt.Errorf("the string %s has half of a surrogate pair, which UTF-8 can't hold", c.at())
	case v.Type != gjson.JSON || t.Kind() == reflect.Interface || decodesItself(t):
		return nil
	case t.Kind() == reflect.Struct:
		return c.checkMembers(v, fieldsOf(t))
	}
	return c.checkElements(v, t.Elem())
}

func decodesItself(t reflect.Type) bool {
	return t == reflect.TypeFor[json.RawMessage]() || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

func (c *checker) checkAt(s step, v gjson.Result, t reflect.Type) error {
	c.path = append(c.path, s)
	defer func() { c.path = c.path[:len(c.path)-1] }()
	return c.check(v, t)
}

// checkElements checks the elements of a slice or a map.
func (c *checker) checkElements(v gjson.Result, t reflect.Type) error {
	nullable := t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface || decodesItself(t)
	index, names := 0, map[string]bool{}
	for name, element := range v.ForEach {
		s := step{name.Str, index}
		switch {
		case element.Type == gjson.Null && !nullable && !c.lenient:
			c.path = append(c.path, s)
			return fmt.Errorf("%s is null: give it a value, or leave it out", c.at())
		case names[s.name]:
			return fmt.Errorf("member %s is given twice", c.at(s.name))
		case name.Type == gjson.String:
			names[s.name] = true
		}
		if err := c.checkAt(s, element, t); err != nil {
			return err
		}
		index++
	}
	return nil
}

// checkMembers checks the members of a struct.
func (c *checker) checkMembers(v gjson.Result, all fields) error {
	var present, null uint64
	unknown := false
	for name, member := range v.ForEach {
		i := all.index(name.Str)
		if i < 0 {
			unknown = true
			continue
		}
		if present&(1<<i) != 0 && c.lenient {
			c.warnOnce(all[i].name, "member %s is given twice")
		} else if present&(1<<i) != 0 {
			return fmt.Errorf("member %s is given twice", c.at(all[i].name))
		}
		if present |= 1 << i; member.Type == gjson.Null {
			null |= 1 << i
		}
		if err := c.checkAt(step{name: all[i].name}, member, all[i].of); err != nil {
			return err
		}
	}
	for i := range all {
		switch f := all[i]; {
		case (present&^null)&(1<<i) != 0:
		case f.role == "number" && null&(1<<i) == 0 && !unknown && c.response != nil:
			c.warnOnce(f.name, "took the missing member %s for 0")
		case f.role == "number" || f.role == "required":
			return fmt.Errorf("member %s is missing", c.at(f.name))
		}
	}
	if !unknown {
		return nil
	}
	return c.checkUnknown(v, all, present)
}

// checkUnknown decides about the unknown members of a struct. present has a bit for each field that has its member.
func (c *checker) checkUnknown(v gjson.Result, all fields, present uint64) error {
	main := all.lackedMain(present)
	for name := range v.ForEach {
		if all.index(name.Str) >= 0 {
			continue
		}
		meant, folded := main, spelling.Fold(name.Str)
		for i := range all {
			if present&(1<<i) == 0 && spelling.Resembles(folded, all[i].folded) {
				meant = all[i].name
				break
			}
		}
		switch {
		case meant != "" && !c.lenient:
			return fmt.Errorf("unknown member %s: did you mean %s?", c.at(name.Str), meant)
		case c.response == nil:
			return fmt.Errorf("unknown member %s", c.at(name.Str))
		}
		c.warnOnce(name.Str, "ignored the member %s, which has no effect here")
	}
	return nil
}

// warnOnce adds a warning about a member, unless its name has one. format has a verb for the member's path.
func (c *checker) warnOnce(member, format string) {
	if len(c.warned) < listed && !slices.Contains(c.warned, member) {
		c.warned = append(c.warned, member)
		Warn(c.response, format, c.at(member))
	}
}

// field is a field of a struct, which has at most 64.
type field struct {
	name, folded string
	of           reflect.Type
	// role is the tag "input".
	role string
}

type fields []field

var knownFields sync.Map // reflect.Type → fields

func fieldsOf(t reflect.Type) fields {
	if all, ok := knownFields.Load(t); ok {
		return all.(fields)
	}
	var all fields
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "-" || f.Anonymous && name == "" {
			continue
		}
		if name == "" {
			name = f.Name
		}
		all = append(all, field{name, spelling.Fold(name), f.Type, f.Tag.Get("input")})
	}
	knownFields.Store(t, all)
	return all
}

// index returns the field into which encoding/json decodes a member, or -1.
func (all fields) index(name string) int {
	return slices.IndexFunc(all, func(f field) bool { return strings.EqualFold(f.name, name) })
}

// lackedMain returns the name of the first main field if none of them is present, and otherwise "".
func (all fields) lackedMain(present uint64) (first string) {
	for i, f := range slices.Backward(all) {
		if f.role != "main" {
			continue
		}
		if present&(1<<i) != 0 {
			return ""
		}
		first = f.name
	}
	return first
}
