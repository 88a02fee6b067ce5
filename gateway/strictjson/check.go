package strictjson

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/spelling"
)

// checker compares valid JSON with the type into which it was decoded.
type checker struct {
	Rules
	// judge, if set, is the only source of errors.
	judge func(Unknown) error
	// path leads to the present value.
	path []step
	// warned are the names that have their warning. Each record of a request may have the same ones.
	warned []string
	// err is the first error.
	err error
}

// step is the name of a member or, if that is "", an index.
type step struct {
	name  string
	index int
}

// at returns the path of the present value, followed by more steps.
func (c *checker) at(more ...step) string {
	var b strings.Builder
	for _, s := range slices.Concat(c.path, more) {
		if s.name == "" {
			fmt.Fprintf(&b, "[%d]", s.index)
		} else {
			fmt.Fprintf(&b, ".%.40s", s.name)
		}
	}
	return strings.TrimPrefix(b.String(), ".")
}

// fail records an error. format has a verb for the path.
func (c *checker) fail(format string, more ...step) {
	if c.err == nil && c.judge == nil {
		c.err = fmt.Errorf(format, c.at(more...))
	}
}

// warnOnce warns about a member, unless its name has a warning. format has a verb for the member's path.
func (c *checker) warnOnce(format, member string) {
	if len(c.warned) < MaxWarnings && !slices.Contains(c.warned, member) {
		c.warned = append(c.warned, member)
		c.Warn(format, c.at(step{name: member}))
	}
}

func (c *checker) check(v gjson.Result, t reflect.Type) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() == reflect.String && hasLoneSurrogate(v) {
		c.fail("the string %s has half of a surrogate pair, which UTF-8 can't hold")
	} else if v.Type == gjson.JSON && !decodesItself(t) {
		c.checkParts(v, t)
	}
}

func (c *checker) checkParts(v gjson.Result, t reflect.Type) {
	switch {
	case v.Type != gjson.JSON || t.Kind() == reflect.Interface:
	case t.Kind() == reflect.Struct:
		c.checkMembers(v, t)
	default:
		c.checkElements(v, t.Elem())
	}
}

func decodesItself(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

// checkAt checks a part of the present value, and reports whether there is no error so far.
func (c *checker) checkAt(s step, v gjson.Result, t reflect.Type) bool {
	c.path = append(c.path, s)
	c.check(v, t)
	c.path = c.path[:len(c.path)-1]
	return c.err == nil
}

// checkElements checks the elements of a slice or a map.
func (c *checker) checkElements(v gjson.Result, t reflect.Type) {
	nullable := c.Lenient || t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface || decodesItself(t)
	index, names := 0, map[string]bool{}
	for name, element := range v.ForEach {
		s := step{name.Str, index}
		switch {
		case element.Type == gjson.Null && !nullable:
			c.fail("%s is null: give it a value, or leave it out", s)
		case names[s.name]:
			c.fail("member %s is given twice", s)
		case name.Type == gjson.String:
			names[s.name] = true
		}
		if !c.checkAt(s, element, t) {
			return
		}
		index++
	}
}

// checkMembers checks the members of a struct.
func (c *checker) checkMembers(v gjson.Result, t reflect.Type) {
	var present, null uint64
	all, unknown := fieldsOf(t), false
	for name, member := range v.ForEach {
		i := all.index(name.Str, c.ExactCase)
		if i < 0 {
			unknown = true
			continue
		}
		if present&(1<<i) != 0 && c.Lenient {
			c.warnOnce("member %s is given twice", all[i].name)
		} else if present&(1<<i) != 0 {
			c.fail("member %s is given twice", step{name: all[i].name})
		}
		present |= 1 << i
		if member.Type == gjson.Null {
			null |= 1 << i
		}
		if !c.checkAt(step{name: all[i].name}, member, all[i].of) {
			return
		}
	}
	for i, f := range all {
		switch {
		case (present&^null)&(1<<i) != 0:
		case f.role == "number" && null&(1<<i) == 0 && !unknown && c.Warn != nil:
			c.warnOnce("took the missing member %s for 0", f.name)
		case f.role == "number" || f.role == "required":
			c.fail("member %s is missing", step{name: f.name})
		}
	}
	if !unknown {
		return
	}
	for name, member := range v.ForEach {
		if c.err == nil && all.index(name.Str, c.ExactCase) < 0 {
			c.err = c.checkUnknown(Unknown{name.Str, member, t, present}, all)
		}
	}
}

func (c *checker) checkUnknown(u Unknown, all fields) error {
	if c.judge != nil {
		return c.judge(u)
	}
	meant, folded := all.lackedMain(u.present), spelling.Fold(u.Name)
	for i, f := range all {
		if u.present&(1<<i) == 0 && spelling.Resembles(folded, f.folded) {
			meant = f.name
			break
		}
	}
	switch {
	case meant != "" && !c.Lenient:
		return fmt.Errorf("unknown member %s: did you mean %s?", c.at(step{name: u.Name}), meant)
	case c.Warn == nil:
		return fmt.Errorf("unknown member %s", c.at(step{name: u.Name}))
	}
	c.warnOnce("ignored the member %s, which has no effect here", u.Name)
	return nil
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
func (all fields) index(name string, exactCase bool) int {
	return slices.IndexFunc(all, func(f field) bool { return f.name == name || !exactCase && strings.EqualFold(f.name, name) })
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
