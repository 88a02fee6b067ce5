//go:build e2e

package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/cases"
)

// criterion adds parameters to a search, and returns the plain filter that they stand for. It uses none of the search's code.
type criterion func(g generator, query url.Values) func(*kgo.Record) bool

var criteria = map[string]criterion{
	"nothing": func(generator, url.Values) func(*kgo.Record) bool { return func(*kgo.Record) bool { return true } },
	"from a time": func(g generator, query url.Values) func(*kgo.Record) bool {
		from := g.eventTime()
		query.Set("from", fmt.Sprint("time:", from.UnixMilli()))
		return func(r *kgo.Record) bool { return !r.Timestamp.Before(from) }
	},
	"until": func(g generator, query url.Values) func(*kgo.Record) bool {
		until := g.eventTime()
		if from, err := strconv.ParseInt(strings.TrimPrefix(query.Get("from"), "time:"), 10, 64); err == nil {
			until = time.UnixMilli(from).Add(until.Sub(firstEvent)/2 + eventInterval)
		}
		query.Set("until", fmt.Sprint(until.UnixMilli()))
		return func(r *kgo.Record) bool { return r.Timestamp.Before(until) }
	},
	"partition": func(g generator, query url.Values) func(*kgo.Record) bool {
		p := g.Int32N(5)
		query.Set("partition", fmt.Sprint(p))
		return func(r *kgo.Record) bool { return r.Partition == p }
	},
	"text": func(g generator, query url.Values) func(*kgo.Record) bool {
		text := oneOf(g, g.partOfName(), g.partOfName(), g.partOfName(), "043", `"zip":"1`)
		query.Add("find", "text:"+text)
		has := func(b []byte) bool {
			asWritten := strings.Contains(text, `\`) || !json.Valid(b)
			return containsFolded(unescaped(b), text) || asWritten && containsFolded(string(b), text)
		}
		return func(r *kgo.Record) bool { return has(r.Key) || has(r.Value) }
	},
	"key": func(g generator, query url.Values) func(*kgo.Record) bool {
		key := oneOf(g, fmt.Sprint("k", g.IntN(300)), oneOf(g, customers...), `"`+oneOf(g, customers...)+`"`)
		query.Add("find", "key:"+key)
		return func(r *kgo.Record) bool { return string(r.Key) == key || json.Valid(r.Key) && unescaped(r.Key) == key }
	},
	"field with a text": func(g generator, query url.Values) func(*kgo.Record) bool {
		op, text := "~", g.partOfName()
		if g.IntN(2) == 0 {
			op, text = "=", oneOf(g, customers...)
		}
		query.Add("find", fmt.Sprintf("field:name %s '%s'", op, text))
		return func(r *kgo.Record) bool {
			name, found := member(r, "name").(string)
			return found && (name == text || op == "~" && containsFolded(name, text))
		}
	},
	"field with a number": func(g generator, query url.Values) func(*kgo.Record) bool {
		op, with := g.operator(), oneOf(g, numberLike...)
		query.Add("find", "field:zip "+op+" "+with)
		return func(r *kgo.Record) bool { return fitsNumber(member(r, "zip"), op, with) }
	},
	"header": func(g generator, query url.Values) func(*kgo.Record) bool {
		op, with := g.operator(), oneOf(g, numberLike...)
		query.Add("find", "header:trace-id "+op+" "+with)
		return func(r *kgo.Record) bool {
			return len(r.Headers) > 0 && fitsNumber(string(r.Headers[0].Value), op, with)
		}
	},
	"field with a local time": func(g generator, query url.Values) func(*kgo.Record) bool {
		op, with, zone, east := g.operator(), g.eventTime(), oneOf(g, "Europe/Oslo", "-05:00"), -5*time.Hour
		if zone == "Europe/Oslo" {
			east = 2 * time.Hour
			if with.Before(time.Date(2025, 3, 30, 1, 0, 0, 0, time.UTC)) {
				east = time.Hour
			}
		}
		query.Set("zone", zone)
		query.Add("find", "field:created "+op+" "+with.Add(east).Format(time.DateTime))
		return func(r *kgo.Record) bool {
			created, err := time.Parse(time.RFC3339, fmt.Sprint(member(r, "created")))
			return err == nil && fits(created.Compare(with), op)
		}
	},
	"field with a date": func(g generator, query url.Values) func(*kgo.Record) bool {
		op, with := g.operator(), g.eventTime().Format(time.DateOnly)
		query.Set("zone", cmp.Or(query.Get("zone"), "Asia/Tokyo"))
		query.Add("find", "field:day "+op+" "+with)
		return func(r *kgo.Record) bool {
			day, found := member(r, "day").(string)
			return found && fits(strings.Compare(day, with), op)
		}
	},
}

func (g generator) operator() string { return oneOf(g, "=", "=", "!=", "<", "<=", ">", ">=") }

func (g generator) partOfName() string {
	name := []rune(oneOf(g, strings.ToLower, strings.ToUpper, strings.Clone)(oneOf(g, customers...)))
	return string(name[oneOf(g, 0, 0, 1):])
}

var (
	turkishI   = strings.NewReplacer("ı", "i", "İ", "i")
	jsonEscape = regexp.MustCompile(`(\\u[[:xdigit:]]{4}|\\["\\/bfnrt])+`)
)

func containsFolded(s, part string) bool {
	return strings.Contains(cases.Fold().String(turkishI.Replace(s)), cases.Fold().String(turkishI.Replace(part)))
}

func unescaped(b []byte) string {
	return jsonEscape.ReplaceAllStringFunc(string(b), func(escapes string) (text string) {
		_ = json.Unmarshal([]byte(`"`+escapes+`"`), &text) // the pattern has only valid ones
		return text
	})
}

func member(r *kgo.Record, name string) any {
	var members map[string]any
	_ = json.Unmarshal(r.Value, &members) // other values have no members
	return members[name]
}

func fits(order int, op string) bool {
	return map[string]bool{"=": order == 0, "!=": order != 0, "<": order < 0, "<=": order <= 0, ">": order > 0, ">=": order >= 0}[op]
}

// fitsNumber compares a string or a number with something that looks like a number.
func fitsNumber(value any, op, with string) bool {
	if value == nil {
		return false
	}
	_, isString := value.(string)
	if strings.Trim(op, "!") == "=" && (isString || !json.Valid([]byte(with))) {
		return fits(strings.Compare(fmt.Sprint(value), with), op)
	}
	a, _ := strconv.ParseFloat(fmt.Sprint(value), 64) // all that are generated can be parsed
	b, _ := strconv.ParseFloat(with, 64)
	return fits(cmp.Compare(a, b), op)
}
