package search

import (
	"bytes"
	"context"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/wal/record"
)

// maxNested limits how many arrays and unions are entered on the way to a field.
const maxNested = 8

// field holds for records whose value is JSON with a field that fits. Of an array, one element has to.
type field struct {
	comparison
	// member is the last part of the name in quotes, and literal a text that the value must contain, or nil. They spare parsing
	// most values.
	member, literal []byte
}

func newField(c *comparison) *field {
	f := &field{comparison: *c}
	last := c.name[strings.LastIndexByte(c.name, '.')+1:]
	if _, err := strconv.Atoi(last); err != nil {
		f.member = []byte(last + `"`)
	}
	if c.op == equal && !c.numeric {
		f.literal = []byte(c.with)
	}
	return f
}

func (f *field) holds(ctx context.Context, filter *Filter, r *record.Record) (bool, error) {
	value, unions := r.Value, false
	if len(value) > 0 && value[0] == 0 && filter.decode != nil {
		defer guard.Mark(ctx)()
		var ok bool
		if value, unions, ok = filter.decode(ctx, value); !ok {
			return false, nil
		}
	}
	value = bytes.TrimLeft(value, " \t\r\n")
	if len(value) == 0 || value[0] != '{' && value[0] != '[' {
		return false, nil
	}
	// JSON can write any character in another way, but needs a backslash for it.
	if (!bytes.Contains(value, f.member) || !bytes.Contains(value, f.literal)) && bytes.IndexByte(value, '\\') < 0 {
		return false, nil
	}
	w := walker{field: f, unions: unions}
	err := comparing(ctx, r, len(value), func() { w.walk(gjson.ParseBytes(value), f.name, 0) })
	return err == nil && w.seen.decide(f.op), err
}

// walker looks for a field in a value.
type walker struct {
	*field
	unions bool
	seen   seen
}

// walk looks at everything that path leads to. Names may contain dots.
func (w *walker) walk(v gjson.Result, path string, nested int) {
	switch {
	case path == "":
		w.reach(v, nested)
	case v.IsObject():
		only, members, found := gjson.Result{}, 0, false
		v.ForEach(func(name, member gjson.Result) bool {
			only, members = member, members+1
			if rest, ok := strings.CutPrefix(path, name.Str); ok && (rest == "" || rest[0] == '.') && path != rest {
				found = true
				w.walk(member, strings.TrimPrefix(rest, "."), nested)
			}
			return !w.seen.fits
		})
		if w.unions && !found && members == 1 && nested < maxNested {
			w.walk(only, path, nested+1)
		}
	case v.IsArray() && nested < maxNested:
		first, rest, _ := strings.Cut(path, ".")
		index, err := strconv.Atoi(first)
		at := 0
		v.ForEach(func(_, element gjson.Result) bool {
			if err != nil {
				w.walk(element, path, nested+1)
			} else if at == index {
				w.walk(element, rest, nested+1)
			}
			at++
			return !w.seen.fits && (err != nil || at <= index)
		})
	}
}

// reach compares the value that the path has led to.
func (w *walker) reach(v gjson.Result, nested int) {
	switch {
	case v.Type == gjson.Number:
		w.seen.add(w.fits(v.Raw, isNumber))
	case v.Type == gjson.String:
		w.seen.add(w.fits(v.Str, isText))
	case v.IsArray() && w.op != exists && nested < maxNested:
		v.ForEach(func(_, element gjson.Result) bool {
			w.reach(element, nested+1)
			return !w.seen.fits
		})
	case v.IsObject() && w.unions && w.op != exists && nested < maxNested:
		var only gjson.Result
		members := 0
		v.ForEach(func(_, member gjson.Result) bool { only, members = member, members+1; return members < 2 })
		if members == 1 {
			w.reach(only, nested+1)
		}
	default:
		w.seen.add(w.fits(v.Raw, isOther))
	}
}
