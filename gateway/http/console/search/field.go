package search

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/actors/lazyregexp"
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
	// mayBePart is set if the path may lead into a decimal, a date or a time, whose members only the stored form has.
	mayBePart bool
}

// partOfValue matches the members of Debezium's VariableScaleDecimal, and of Protobuf's types for decimals, money, dates and times.
var partOfValue = lazyregexp.New(`\.(value|scale|precision|units|nanos|year|month|day|hours|minutes|seconds)$`)

func newField(c *comparison) (*field, error) {
	path, err := parsePath(c.name)
	if err != nil {
		return nil, err
	}
	f := &field{comparison: *c, path: path, members: [2][]byte{lastMember(path), lastMember(c.name)}}
	f.mayBePart = partOfValue.MatchString(path)
	if c.op == equal && !c.numeric && !c.isUUID && c.moment.unit == noTime {
		f.literal = []byte(c.with)
	}
	return f, nil
}

func lastMember(path string) []byte {
	last := path[strings.LastIndexByte(path, '.')+1:]
	if _, err := strconv.Atoi(last); err == nil || last == wildcard || last == "" {
		return nil
	}
	return []byte(last + `"`)
}

// mayHold reports whether a value has to be parsed. JSON can write any character in another way, but needs a backslash for it.
func (f *field) mayHold(value []byte) bool {
	named := bytes.Contains(value, f.members[0]) || f.name != f.path && bytes.Contains(value, f.members[1])
	return named && bytes.Contains(value, f.literal) || bytes.IndexByte(value, '\\') >= 0
}

func (f *field) judge(ctx context.Context, filter *Filter, r *record.Record) (verdict, error) {
	p, value, isDecoded, unreadable := schemaid.Value(r), Decoded{JSON: r.Value}, false, notJSON
	if filter.values.mayDecode(p) {
		defer guard.Mark(ctx)()
		d, err := filter.values.Decode(ctx, p, false)
		switch {
		case err == nil:
			value, isDecoded = d, true
		case errors.Is(err, schemaid.ErrNoSchema):
		case filter.values.Format.IsBinary():
			return undecoded, nil
		default:
			unreadable = undecoded
		}
	}
	value.JSON = bytes.TrimLeft(bytes.TrimPrefix(value.JSON, []byte("\ufeff")), " \t\r\n")
	switch text := value.JSON; {
	case len(text) == 0:
		return rejected, nil
	case text[0] != '{' && text[0] != '[' && !json.Valid(text):
		return unreadable, nil
	}
	w := walker{field: f, unions: value.Avro}
	if err := w.search(ctx, r, value.JSON); err != nil {
		return rejected, err
	}
	v, alsoStored := w.seen.decide(f.op), filter.values.AlsoStored
	switch {
	case value.Avro && w.metTime && !w.seen.fits || isDecoded && f.mayBePart && !w.seen.any:
		return f.judgeStored(ctx, filter, r, &w)
	case !alsoStored || v == selected:
		return v, nil
	case f.op == unequal && w.seen.any: // a date is not unequal to itself because it is stored as a number
		return verdictOf(!w.seen.fits), nil
	case !isDecoded:
		return v, nil
	}
	w.onlyNumbers = value.Avro && w.seen.any && (f.numeric || f.op != equal)
	stored, err := f.judgeStored(ctx, filter, r, &w)
	if stored == selected {
		return selected, err
	}
	return v, err
}

// judgeStored looks for the field in the stored form of decimals, dates and times. If it is not there, the first walk decides.
func (f *field) judgeStored(ctx context.Context, filter *Filter, r *record.Record, first *walker) (verdict, error) {
	d, err := filter.values.Decode(ctx, schemaid.Value(r), true)
	if err != nil {
		return undecoded, ctx.Err()
	}
	w := walker{field: f, unions: d.Avro, onlyNumbers: first.metTime || first.onlyNumbers}
	err = w.search(ctx, r, d.JSON)
	if !w.seen.any {
		w.seen = first.seen
	}
	return w.seen.decide(f.op), err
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
	// onlyNumbers is set to look for the number that a time is stored as. Strings may then be the bytes of decimals.
	onlyNumbers bool
	seen        seen
	// metTime is set if a date or time was compared with a number.
	metTime bool
}

// search looks for the field in the JSON of a record's value.
func (w *walker) search(ctx context.Context, r *record.Record, value []byte) error {
	if !w.mayHold(value) {
		return nil
	}
	return comparing(ctx, r, len(value), func() {
		parsed := gjson.ParseBytes(quoteNonFinite(value))
		if w.name != root || !parsed.Get(gjson.Escape(root)).Exists() { // XML that was converted to JSON has members named $
			w.walk(parsed, w.path, 0)
		}
		if !w.seen.any && w.name != w.path {
			w.walk(parsed, w.name, 0)
		}
	})
}

// walk looks at everything that path leads to. Names may contain dots.
func (w *walker) walk(v gjson.Result, path string, nested int) {
	first, behind, _ := strings.Cut(path, ".")
	switch {
	case path == "":
		w.reach(v, nested)
	case nested >= maxNested && (v.IsArray() || first == wildcard && v.IsObject()):
		w.seen.incomparable = true
	case first == wildcard && v.Type == gjson.JSON:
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
		switch isUnion := w.unions && !found && members == 1; {
		case isUnion && nested < maxNested:
			w.walk(only, path, nested+1)
		case isUnion:
			w.seen.incomparable = true
		}
	case v.IsArray():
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
	only, isUnion := gjson.Result{}, false
	if w.unions && v.IsObject() {
		only, isUnion = onlyMember(v)
	}
	switch {
	case v.Type == gjson.Number:
		w.seen.add(w.comparison.judge(v.Raw, isNumber))
	case v.Type == gjson.String && w.onlyNumbers:
	case v.Type == gjson.String:
		w.seen.add(w.comparison.judge(v.Str, isText))
		w.metTime = w.metTime || w.mayBeStoredTime() && (beginsAsDate(v.Str) || beginsAsTime(v.Str))
	case w.op == exists || !v.IsArray() && !isUnion:
		w.seen.add(w.comparison.judge(v.Raw, isOther))
	case nested >= maxNested:
		w.seen.incomparable = true
	case isUnion:
		w.reach(only, nested+1)
	default:
		v.ForEach(func(_, element gjson.Result) bool {
			w.reach(element, nested+1)
			return !w.seen.fits
		})
	}
}

// onlyMember returns the value of an object with one member, which is how Avro's JSON has a union.
func onlyMember(v gjson.Result) (only gjson.Result, ok bool) {
	members := 0
	v.ForEach(func(_, member gjson.Result) bool { only, members = member, members+1; return members < 2 })
	return only, v.IsObject() && members == 1
}
