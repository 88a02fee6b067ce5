package avro

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// parser makes nodes of decoded schemas. It accepts what Java's parser accepts, and a few forms from other libraries, which are marked.
type parser struct {
	// lenient skips the checks that have no bearing on how values are encoded.
	lenient bool
	types   map[string]*node
	// records has all records, in the order of their definition.
	records []*node
	// These are checked by finish, since a name may be used before it is defined.
	pending  []use
	unions   []use
	repeated []*node
	at       place
}

// place is the named type, and the field of it, that an error is about.
type place struct{ owner, field string }

func (at place) errorf(format string, args ...any) error {
	switch err := fmt.Errorf(format, args...); {
	case at.field != "":
		return fmt.Errorf("field %.200q of %.200q: %w", at.field, at.owner, err)
	case at.owner != "":
		return fmt.Errorf("type %.200q: %w", at.owner, err)
	default:
		return err
	}
}

// use is where a type is used, and under which name.
type use struct {
	to          **node
	name, space string
	at          place
}

// parse stores a type that stands in a namespace. It may leave that to finish.
func (p *parser) parse(to **node, v any, space string) error {
	switch v := v.(type) {
	case string:
		if isPrimitive(v) {
			*to = &node{name: v, kind: v}
		} else if *to = p.find(v, space); *to == nil {
			p.pending = append(p.pending, use{to, v, space, p.at})
		}
		return nil
	case []any:
		n := &node{name: "union", kind: "union", parts: make([]part, len(v))}
		*to, p.unions = n, append(p.unions, use{to: to, at: p.at})
		for i, branch := range v {
			if err := p.parse(&n.parts[i].node, branch, space); err != nil {
				return err
			}
		}
		return nil
	case map[string]any:
		return p.object(to, v, space)
	}
	return p.at.errorf("invalid type: got %s, want a name, an object or a list", shown(v))
}

// find returns the type that a name stands for in a namespace, or nil.
func (p *parser) find(name, space string) *node {
	return cmp.Or(p.types[fullName(name, space)], p.types[name])
}

func (p *parser) object(to **node, o map[string]any, space string) error {
	kind, ok := o["type"].(string)
	n := &node{name: kind, kind: kind, attributes: o}
	switch {
	case !ok:
		return p.at.errorf(`invalid "type": got %s, want a name`, shown(o["type"]))
	case isPrimitive(kind):
		*to = n
		return nil
	case isNamedKind(kind):
		return p.define(to, n, space)
	case kind != "array" && kind != "map":
		return p.parse(to, kind, space)
	case o[contents[kind]] == nil:
		return p.at.errorf("the %s has no %q", kind, contents[kind])
	}
	*to = n
	return p.parse(&n.item, o[contents[kind]], space)
}

// contents has the attribute that a complex type can't do without.
var contents = map[string]string{
	"array": "items", "map": "values", "record": "fields", "error": "fields", "enum": "symbols", "fixed": "size",
}

// define parses a named type. If its name is known, it must repeat that type, and stands for it.
func (p *parser) define(to **node, n *node, space string) (err error) {
	name, ok := n.attributes["name"].(string)
	if !ok {
		return p.at.errorf(`the %s has no "name"`, n.kind)
	}
	if own, ok := n.attributes["namespace"].(string); ok {
		space = own
	}
	n.name = fullName(name, space)
	defer func(around place) { p.at = around }(p.at)
	p.at = place{owner: n.name}
	if isPrimitive(n.name) {
		return p.at.errorf("it has the name of a primitive type")
	}
	for word := range strings.SplitSeq(n.name, ".") {
		if err := p.checkName(word); err != nil {
			return err
		}
	}
	if n.aliases, err = p.aliases(n.attributes); err != nil {
		return err
	}
	for i, alias := range n.aliases {
		n.aliases[i] = fullName(alias, namespaceOf(n.name))
	}
	slices.Sort(n.aliases)
	if *to = p.types[n.name]; *to != nil {
		p.repeated = append(p.repeated, n)
	} else {
		*to, p.types[n.name] = n, n
	}
	switch n.kind {
	case "enum":
		return p.enum(n)
	case "fixed":
		return p.fixed(n)
	}
	return p.record(n)
}

var errEmptyName = errors.New("it is empty")

func (p *parser) checkName(name string) error {
	if p.lenient {
		return nil
	}
	err := errEmptyName
	if name != "" {
		err = avro.JavaNaming(name)
	}
	if err != nil {
		return p.at.errorf("invalid name %.200q: %w", name, err)
	}
	return nil
}

func (p *parser) aliases(o map[string]any) ([]string, error) {
	v, given := o["aliases"]
	all, ok := stringsOf(v)
	if given && !ok && !p.lenient {
		return nil, p.at.errorf(`invalid "aliases": got %s, want a list of names`, shown(v))
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func stringsOf(v any) (all []string, ok bool) {
	list, ok := v.([]any)
	for _, item := range list {
		text, ok := item.(string)
		if !ok {
			return nil, false
		}
		all = append(all, text)
	}
	return all, ok
}

func (p *parser) enum(n *node) error {
	symbols, ok := stringsOf(n.attributes["symbols"])
	if !ok {
		return p.at.errorf(`invalid "symbols": got %s, want a list of names`, shown(n.attributes["symbols"]))
	}
	n.isSymbol = make(map[string]bool, len(symbols))
	for _, s := range symbols {
		if err := p.checkName(s); err != nil {
			return err
		}
		text := quoted(s)
		if n.isSymbol[text] {
			return p.at.errorf("it has the symbol %.200q twice", s)
		}
		n.symbols, n.isSymbol[text] = append(n.symbols, text), true
	}
	fallback, given := n.attributes["default"].(string)
	if n.hasDefault = given && n.isSymbol[quoted(fallback)]; given && !n.hasDefault && !p.lenient {
		return p.at.errorf("its default %.200q is not one of its symbols", fallback)
	}
	return nil
}

func (p *parser) fixed(n *node) error {
	size, ok := n.attributes["size"], false
	if text, isText := size.(string); isText { // not in Java
		size = json.Number(text)
	}
	if n.size, ok = integer(size); !ok || n.size < 0 {
		return p.at.errorf(`invalid "size": got %s, want an integer from 0 on`, shown(n.attributes["size"]))
	}
	return nil
}

func (p *parser) record(n *node) error {
	fields, ok := n.attributes["fields"].([]any)
	if !ok {
		return p.at.errorf(`invalid "fields": got %s, want a list`, shown(n.attributes["fields"]))
	}
	n.kind, n.parts, p.records = "record", make([]part, len(fields)), append(p.records, n)
	taken := make(map[string]bool, len(fields))
	for i, v := range fields {
		f := &n.parts[i]
		f.attributes, _ = v.(map[string]any)
		if f.name, ok = f.attributes["name"].(string); !ok {
			return place{owner: n.name}.errorf(`field %d is not an object with a "name"`, i+1)
		}
		if p.at.field = f.name; taken[f.name] {
			return p.at.errorf("it is defined twice")
		}
		taken[f.name], f.label = true, quoted(f.name)+":"
		if err := p.field(f, namespaceOf(n.name)); err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) field(f *part, space string) (err error) {
	if err := p.checkName(f.name); err != nil {
		return err
	}
	if f.aliases, err = p.aliases(f.attributes); err != nil {
		return err
	}
	if order, given := f.attributes["order"]; given && !p.lenient && orderOf(f.attributes) == "" {
		return p.at.errorf(`invalid "order": got %s, want ascending, descending or ignore`, shown(order))
	}
	t := f.attributes["type"]
	if f.ownContents() != "" { // not in Java
		flat := maps.Clone(f.attributes)
		delete(flat, "default")
		delete(flat, "order")
		delete(flat, "aliases")
		t = flat
	}
	return p.parse(&f.node, t, space)
}

// orderOf returns the sort order of a field, or "" if it has no valid one.
func orderOf(attributes map[string]any) string {
	order, _ := attributes["order"].(string)
	if order = strings.ToLower(order); order == "ascending" || order == "descending" || order == "ignore" {
		return order
	}
	return ""
}

// finish completes the types that were parsed since its last call.
func (p *parser) finish() error {
	for _, u := range p.pending {
		if *u.to = p.find(u.name, u.space); *u.to == nil {
			return u.at.errorf("unknown type %.200q: define it, or name its subject in the references", u.name)
		}
	}
	for _, u := range p.unions {
		taken := map[string]bool{}
		for i := range (*u.to).parts {
			b := &(*u.to).parts[i]
			if b.name = b.node.name; b.node.kind == "union" {
				return u.at.errorf("a union has another union as a branch")
			} else if taken[b.name] {
				return u.at.errorf("a union has the type %.200q twice", b.name)
			}
			taken[b.name], b.label = true, "{"+quoted(b.name)+":"
		}
	}
	for _, n := range p.repeated {
		if !sameStructure(n, p.types[n.name]) {
			return fmt.Errorf("type %.200q is defined twice, in different ways: use only its name the second time", n.name)
		}
	}
	p.pending, p.unions, p.repeated = nil, nil, nil
	return nil
}

// sameStructure reports whether two types encode their values alike, given that the named types in them do.
func sameStructure(a, b *node) bool {
	same := func(a, b *node) bool { return a == b || !a.isNamed() && sameStructure(a, b) }
	return a.kind == b.kind && a.size == b.size && slices.Equal(a.symbols, b.symbols) && scaleOf(a) == scaleOf(b) && same(a.item, b.item) &&
		slices.EqualFunc(a.parts, b.parts, func(a, b part) bool { return a.name == b.name && same(a.node, b.node) })
}

// shown returns a short form of a value for an error.
func shown(v any) string {
	switch v := v.(type) {
	case nil:
		return "nothing or null"
	case map[string]any:
		return "an object"
	case []any:
		return "a list"
	case string:
		return fmt.Sprintf("%.40q", v)
	}
	return fmt.Sprintf("%.40s", fmt.Sprint(v))
}
