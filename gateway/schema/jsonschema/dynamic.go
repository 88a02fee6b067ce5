package jsonschema

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// maxAnchors limits the subschemas that are compiled to find where dynamic references lead.
const maxAnchors = 1000

// anchors has the schemas that $dynamicRef and $recursiveRef can lead to. The validator chooses one by the way that it has come, and a
// compiled schema shows only the default.
type anchors struct {
	dynamic   map[string][]*jsonschema.Schema // by name
	recursive []*jsonschema.Schema
	// err is why they are not all known.
	err error
}

// anchorFinder compiles the subschemas that have a keyword.
type anchorFinder struct {
	compiler *jsonschema.Compiler
	docs     map[string]any
	count    int
	err      error
}

func findAnchors(c *jsonschema.Compiler, docs map[string]any, root *jsonschema.Schema) anchors {
	f, a := &anchorFinder{compiler: c, docs: maps.Clone(docs)}, anchors{dynamic: map[string][]*jsonschema.Schema{}}
	for _, s := range f.find("$dynamicAnchor") {
		a.dynamic[s.DynamicAnchor] = append(a.dynamic[s.DynamicAnchor], s)
	}
	if root.RecursiveAnchor { // the outermost one wins
		a.recursive = []*jsonschema.Schema{root}
	} else if anchored := f.find("$recursiveAnchor"); len(anchored) > 0 {
		// The validator returns to where it has entered such a resource, which can be a part of it.
		a.recursive = slices.Clone(anchored)
		for _, s := range f.find("$ref") {
			enters := func(o *jsonschema.Schema) bool { return isBelow(s.Ref, o) && !isBelow(s, o) }
			if s.Ref != nil && slices.ContainsFunc(anchored, enters) {
				a.recursive = append(a.recursive, s.Ref)
			}
		}
	}
	if f.err != nil {
		a.err = fmt.Errorf("the value can't be validated, as the targets of the schema's dynamic references are not known: %.300v", f.err)
	}
	return a
}

func isBelow(s, outer *jsonschema.Schema) bool {
	rest, ok := strings.CutPrefix(s.Location, outer.Location)
	return ok && (rest == "" || rest[0] == '/')
}

// find returns the subschemas with a keyword. It looks everywhere, since a pointer can make a schema of any object.
func (f *anchorFinder) find(keyword string) (all []*jsonschema.Schema) {
	var visit func(v any, path []string)
	visit = func(v any, path []string) {
		switch v := v.(type) {
		case []any:
			for i, item := range v {
				visit(item, append(path, strconv.Itoa(i)))
			}
		case map[string]any:
			if _, isText := v[keyword].(string); f.err == nil && (isText || v[keyword] == true) {
				all = append(all, f.compile(path))
			}
			for key, item := range v {
				visit(item, append(path, key))
			}
		}
	}
	for address, doc := range f.docs {
		visit(doc, append(make([]string, 0, maxDepth+2), address))
	}
	if f.err != nil {
		return nil
	}
	slices.SortFunc(all, func(a, b *jsonschema.Schema) int { return strings.Compare(a.Location, b.Location) })
	return all
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

// compile returns the subschema at an address and the keys after it, or sets err.
func (f *anchorFinder) compile(path []string) (s *jsonschema.Schema) {
	if f.count++; f.count > maxAnchors {
		f.err = fmt.Errorf("there can be more than %d", maxAnchors)
		return nil
	}
	steps := []string{path[0] + "#"}
	for _, key := range path[1:] {
		steps = append(steps, url.PathEscape(pointerEscapes.Replace(key)))
	}
	s, f.err = f.compiler.Compile(strings.Join(steps, "/"))
	return s
}

// targets returns for each dynamic reference of a schema what it can lead to beside its default, which is the first of each list.
func (a anchors) targets(s *jsonschema.Schema) (all [][]*jsonschema.Schema, err error) {
	add := func(usual *jsonschema.Schema, isDynamic bool, others []*jsonschema.Schema) {
		if !isDynamic {
			others = nil
		} else if a.err != nil {
			err = a.err
		}
		all = append(all, append([]*jsonschema.Schema{usual}, others...))
	}
	if r := s.RecursiveRef; r != nil {
		add(r, r.RecursiveAnchor, a.recursive)
	}
	if r := s.DynamicRef; r != nil && r.Ref != nil {
		add(r.Ref, r.Anchor != "" && r.Ref.DynamicAnchor == r.Anchor, a.dynamic[r.Anchor])
	}
	return all, err
}

// compareAnchors compares the dynamic anchors that have the same name and place. Nothing else may lead to them.
func (c *comparison) compareAnchors(r, w anchors) (found []string) {
	for _, name := range slices.Sorted(maps.Keys(r.dynamic)) {
		for _, read := range r.dynamic[name] {
			if !c.charge(len(w.dynamic[name])*(1+len(read.Location)/maxPathBytes), 0) {
				return found
			}
			i := slices.IndexFunc(w.dynamic[name], func(s *jsonschema.Schema) bool { return s.Location == read.Location })
			if i >= 0 && name != "" { // earlier drafts lack the keyword
				found = append(found, c.fits(read, w.dynamic[name][i], fmt.Sprintf("#%.200s", name))...)
			}
		}
	}
	return found
}
