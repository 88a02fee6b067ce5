package search

import (
	"bytes"
	"context"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// maxNested limits how many arrays, wildcards and unions are entered on the way to a field.
const maxNested = 8

// field holds for records whose value is JSON with a field that fits. Of an array, one element has to.
type field struct {
	comparison
	// path is the name with only dots in it. The name itself is tried too, as members may have brackets in theirs.
	path string
	// members are the last parts of both with a quote, and literal a text that the value must contain. Each may be nil. They spare
	// parsing most values.
	members [2][]byte
	literal []byte
}

func newField(c *comparison) (*field, error) {
	path, err := parsePath(c.name)
	if err != nil {
		return nil, err
	}
	f := &field{comparison: *c, path: path, members: [2][]byte{lastMember(path), lastMember(c.name)}}
	if c.op == equal && !c.numeric {
		f.literal = []byte(c.with)
	}
	return f, nil
}

func lastMember(path string) []byte {
	last := path[strings.LastIndexByte(path, '.')+1:]
	if _, err := strconv.Atoi(last); err == nil || last == wildcard {
		return nil
	}
	return []byte(last + `"`)
}

// mayHold reports whether a value has to be parsed. JSON can write any character in another way, but needs a backslash for it.
func (f *field) mayHold(value []byte) bool {
	named := bytes.Contains(value, f.members[0]) || f.name != f.path && bytes.Contains(value, f.members[1])
	return named && bytes.Contains(value, f.literal) || bytes.IndexByte(value, '\\') >= 0
}

func (f *field) holds(ctx context.Context, filter *Filter, r *record.Record) (bool, error) {
	value, unions := r.Value, false
	if p := schemaid.Value(r); filter.hasSchema(p) {
		defer guard.Mark(ctx)()
		if decoded, hasUnions, ok := filter.decode(ctx, p); ok { // otherwise it may be plain JSON, with a header for another registry
			value, unions = decoded, hasUnions
		}
	}
	value = bytes.TrimLeft(bytes.TrimPrefix(value, []byte("\ufeff")), " \t\r\n")
	if len(value) == 0 || value[0] != '{' && value[0] != '[' || !f.mayHold(value) {
		return false, nil
	}
	w := walker{field: f, unions: unions}
	err := comparing(ctx, r, len(value), func() {
		parsed := gjson.ParseBytes(quoteNonFinite(value))
		if w.walk(parsed, f.path, 0); !w.seen.any && f.name != f.path {
			w.walk(parsed, f.name, 0)
		}
	})
	return err == nil && w.seen.decide(f.op), err
}

// quoteNonFinite puts NaN and Infinity, which Python writes into JSON, in quotes. gjson would skip them, and take the name of the next
// member for the value.
func quoteNonFinite(value []byte) []byte {
	if !bytes.Contains(value, []byte("NaN")) && !bytes.Contains(value, []byte("Infinity")) {
		return value
	}
	out, inString := make([]byte, 0, len(value)*3/2+2), false
	for i := 0; i < len(value); {
		rest, n, quote := value[i:], 1, ""
		switch {
		case rest[0] == '"':
			inString = !inString
		case inString && rest[0] == '\\':
			n = min(2, len(rest))
		case !inString:
			for _, word := range []string{"NaN", "Infinity", "-Infinity"} {
				if bytes.HasPrefix(rest, []byte(word)) {
					n, quote = len(word), `"`
				}
			}
		}
		out, i = append(append(append(out, quote...), rest[:n]...), quote...), i+n
	}
	return out
}

// walker looks for a field in a value.
type walker struct {
	*field
	unions bool
	seen   seen
}

// walk looks at everything that path leads to. Names may contain dots.
func (w *walker) walk(v gjson.Result, path string, nested int) {
	first, behind, _ := strings.Cut(path, ".")
	switch {
	case path == "":
		w.reach(v, nested)
	case first == wildcard && v.Type == gjson.JSON && nested < maxNested:
		v.ForEach(func(_, element gjson.Result) bool {
			w.walk(element, behind, nested+1)
			return !w.seen.fits
		})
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
		index, err := strconv.Atoi(first)
		at := 0
		v.ForEach(func(_, element gjson.Result) bool {
			if err != nil {
				w.walk(element, path, nested+1)
			} else if at == index {
				w.walk(element, behind, nested+1)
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
		if only, ok := onlyMember(v); ok {
			w.reach(only, nested+1)
		}
	default:
		w.seen.add(w.fits(v.Raw, isOther))
	}
}

// onlyMember returns the value of an object with one member, which is how Avro's JSON has a union.
func onlyMember(v gjson.Result) (only gjson.Result, ok bool) {
	members := 0
	v.ForEach(func(_, member gjson.Result) bool { only, members = member, members+1; return members < 2 })
	return only, v.IsObject() && members == 1
}
