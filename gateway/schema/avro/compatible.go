package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// comparison decides whether one schema reads the data of another, by the rules of Java's SchemaCompatibility. Beyond them, a decimal
// must keep its scale, as every number would be misread.
//
// Records match by their names without the namespace, so two small schemas can make millions of pairs. Two cycles of records also make
// a path that is as long as the product of their lengths. So each pair and each level is charged.
type comparison struct {
	meter *schema.Meter
	// known has the result for each pair of a reader and a writer. A pair that is being compared counts as compatible.
	known    map[[2]*node]*problem
	branches map[*node]map[branchKey][]*node
	// err ends the comparison.
	err error
}

// problem is why a type can't be read: a reason, or a step to the type below that has the problem.
type problem struct {
	reason, step string
	below        *problem
}

func (p *problem) String() string {
	var path []string
	for ; p.below != nil; p = p.below {
		if len(path) < 50 {
			path = append(path, fmt.Sprintf("%.200s", p.step))
		}
	}
	return cmp.Or(strings.Join(path, "."), "the schema") + ": " + p.reason
}

func problemf(format string, args ...any) *problem {
	return &problem{reason: fmt.Sprintf(format, args...)}
}

func at(step string, below *problem) *problem {
	if below == nil {
		return nil
	}
	return &problem{step: step, below: below}
}

// reads returns why r can't read the data of w, or nil.
func (c *comparison) reads(r, w *node) *problem {
	pair := [2]*node{r, w}
	if p, ok := c.known[pair]; ok || c.err != nil {
		return p
	}
	const perPair, perName, perLevel = 150, 50, 2 << 10
	if c.err = c.meter.Charge(perPair + perName*(r.names()+w.names()+len(w.parts)) + perLevel); c.err != nil {
		return nil
	}
	defer c.meter.Release(perLevel)
	c.known[pair] = nil
	p := c.compare(r, w)
	if c.known[pair] = p; p != nil && c.err == nil {
		c.err = c.meter.Charge(perPair + len(p.reason))
	}
	return p
}

// names returns how many names a comparison goes through for a type.
func (n *node) names() int {
	count := len(n.symbols) + len(n.aliases)
	if n.kind == "record" {
		for _, p := range n.parts {
			count += 1 + len(p.name)/50 + len(p.aliases)
		}
	}
	return count
}

// promotions has the other types that a type reads.
var promotions = map[string][]string{
	"long": {"int"}, "float": {"int", "long"}, "double": {"int", "long", "float"}, "bytes": {"string"}, "string": {"bytes"},
}

func (c *comparison) compare(r, w *node) *problem {
	switch {
	case w.kind == "union":
		for _, b := range w.parts {
			if p := c.reads(r, b.node); p != nil {
				return p
			}
		}
	case r.kind == "union":
		return c.union(r, w)
	case r.kind != w.kind:
		if !slices.Contains(promotions[r.kind], w.kind) {
			return problemf("the types don't match (written as %.200s, read as %.200s)", w.name, r.name)
		}
	case shortName(r.name) != shortName(w.name) && !slices.Contains(r.aliases, w.name):
		return problemf("the names don't match (written as %.200s, read as %.200s): add an alias", w.name, r.name)
	case r.item != nil:
		return at(contents[r.kind], c.reads(r.item, w.item))
	case r.kind == "record":
		return c.fields(r, w)
	case r.kind == "enum":
		if i := slices.IndexFunc(w.symbols, func(s string) bool { return !r.isSymbol[s] }); i >= 0 && !r.hasDefault {
			return problemf("the enum %.200s lacks the symbol %.200s, and has no default", r.name, w.symbols[i])
		}
	case r.size != w.size:
		return problemf("the sizes of %.200s don't match (written with %d bytes, read with %d)", r.name, w.size, r.size)
	default:
		return compareScales(r, w)
	}
	return nil
}

func compareScales(r, w *node) *problem {
	if read, written := scaleOf(r), scaleOf(w); read != "" && written != "" && read != written {
		return problemf("the scales of the decimals don't match (written with %s, read with %s)", written, read)
	}
	return nil
}

// scaleOf returns the scale of a decimal, or "" for other types. It covers invalid decimals, too, since Kafka Connect applies their scale.
func scaleOf(n *node) string {
	if n.kind != "bytes" && n.kind != "fixed" || n.attributes["logicalType"] != "decimal" {
		return ""
	}
	if scale := n.attributes["scale"]; scale != nil {
		return strings.Trim(shown(scale), `"`)
	}
	return "0"
}

func (c *comparison) fields(r, w *node) *problem {
	written := make(map[string]*node, len(w.parts))
	for _, f := range w.parts {
		written[f.name] = f.node
	}
	for _, f := range r.parts {
		match := written[f.name]
		for _, alias := range f.aliases {
			if match != nil && written[alias] != nil {
				return at(f.name, problemf("the field matches two written ones, one by its alias %.200q", alias))
			}
			match = cmp.Or(match, written[alias])
		}
		if match != nil {
			if p := c.reads(f.node, match); p != nil {
				return at(f.name, p)
			}
		} else if _, hasDefault := f.attributes["default"]; !hasDefault {
			return at(f.name, problemf("the field was not written, and has no default"))
		}
	}
	return nil
}

// branchKey selects the branches of a union that may read a type: by their kind, and by their short name or one of their aliases.
type branchKey struct{ kind, name, alias string }

func (c *comparison) branchesOf(union *node) map[branchKey][]*node {
	all := c.branches[union]
	if all != nil {
		return all
	}
	all = map[branchKey][]*node{}
	for _, b := range union.parts {
		if c.err = cmp.Or(c.err, c.meter.Charge(300*(1+len(b.node.aliases)))); c.err != nil {
			return nil
		}
		add := func(k branchKey) { all[k] = append(all[k], b.node) }
		add(branchKey{kind: b.node.kind, name: shortName(b.name)})
		for _, kind := range promotions[b.node.kind] {
			add(branchKey{kind: kind, name: kind})
		}
		for _, alias := range b.node.aliases {
			add(branchKey{kind: b.node.kind, alias: alias})
		}
	}
	c.branches[union] = all
	return all
}

// union returns nil if any branch of r reads w.
func (c *comparison) union(r, w *node) (found *problem) {
	all := c.branchesOf(r)
	named, aliased := all[branchKey{kind: w.kind, name: shortName(w.name)}], all[branchKey{kind: w.kind, alias: w.name}]
	if c.err = cmp.Or(c.err, c.meter.Charge(16*(len(named)+len(aliased)))); c.err != nil { // which also bounds the time
		return nil
	}
	for _, b := range named {
		if b.name == w.name && compareScales(b, w) != nil { // a reader takes this branch, whatever others could read
			return compareScales(b, w)
		}
	}
	for _, b := range slices.Concat(named, aliased) {
		p := c.reads(b, w)
		if p == nil {
			return nil
		}
		if found == nil || b.name == w.name {
			found = p
		}
	}
	if found == nil {
		found = problemf("the union has no branch that reads %.200s", w.name)
	}
	return found
}
