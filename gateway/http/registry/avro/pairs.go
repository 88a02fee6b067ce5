package avro

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// pairs charges for what avro.CheckCompatibility is about to do, by visiting the same pairs of types in the same order. Records match
// by their names without the namespace, so two small schemas can make millions of pairs. Two cycles of records also make a path that is
// as long as the product of their lengths, of which the check holds every prefix.
type pairs struct {
	meter *schema.Meter
	seen  map[[2]*node]bool
}

// visit charges for a pair and those below it. path is the length of the path to it.
func (p *pairs) visit(r, w *node, path int) error {
	if p.seen[[2]*node{r, w}] {
		return nil
	}
	p.seen[[2]*node{r, w}] = true
	const perPair, perName, perLevel = 150, 50, 2 << 10
	if err := p.meter.Charge(perPair + perName*(r.names()+w.names()) + perLevel + path); err != nil {
		return err
	}
	defer p.meter.Release(perLevel + path)
	switch {
	case r.kind == "union" || w.kind == "union":
		return p.branches(branchesOf(r), branchesOf(w), path)
	case r.kind != w.kind:
		return nil
	case r.item != nil:
		return p.visit(r.item, w.item, path+len(".values"))
	}
	return p.fields(r, w, path)
}

// names returns how many names the check indexes for a type.
func (n *node) names() int {
	count := len(n.symbols) + len(n.aliases)
	for _, p := range n.parts {
		count += 1 + len(p.name)/50 + len(p.aliases)
	}
	return count
}

func branchesOf(n *node) []part {
	if n.kind == "union" {
		return n.parts
	}
	return []part{{name: n.name, aliases: n.aliases, node: n}}
}

func (p *pairs) fields(r, w *node, path int) error {
	written := make(map[string]*node, len(w.parts))
	for _, f := range w.parts {
		written[f.name] = f.node
	}
	for _, f := range r.parts {
		match := written[f.name]
		for i := 0; match == nil && i < len(f.aliases); i++ {
			match = written[f.aliases[i]]
		}
		if match == nil {
			continue
		}
		if err := p.visit(f.node, match, path+len(f.label)); err != nil {
			return err
		}
	}
	return nil
}

// branches pairs each branch of the writer with the reader's first one of its full name, or else of its name without the namespace.
func (p *pairs) branches(reads, writes []part, path int) error {
	type key struct{ kind, name string }
	full, short := map[key]*node{}, map[key]*node{}
	for _, b := range slices.Backward(reads) {
		full[key{b.kind, b.name}], short[key{b.kind, shortName(b.name)}] = b.node, b.node
		for _, alias := range b.aliases {
			full[key{b.kind, qualified(alias, namespaceOf(b.name))}] = b.node
			if !strings.Contains(alias, ".") {
				short[key{b.kind, alias}] = b.node
			}
		}
	}
	for _, b := range writes {
		match := full[key{b.kind, b.name}]
		if match == nil {
			match = short[key{b.kind, shortName(b.name)}]
		}
		if match == nil {
			continue
		}
		if err := p.visit(match, b.node, path); err != nil {
			return err
		}
	}
	return nil
}

func shortName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

func namespaceOf(name string) string { return name[:max(0, strings.LastIndexByte(name, '.'))] }
