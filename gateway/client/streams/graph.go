package streams

import "slices"

// The checks of an application need to know how its steps depend on its sources. A step's inputs are complete when it is added, so that
// is noted then, and a Topology is only read while it runs.

// noteKeyedStep notes a step that goes by keys: a join, or one with the state spec. Its results depend on the order of event times if
// usesTime is set.
func (t *Topology) noteKeyedStep(n int, spec *storeSpec, usesTime bool) {
	own := t.sourcesOf(n, func(box node) []int {
		if box.source != nil {
			return nil
		}
		return box.inputs
	})
	for _, in := range own {
		t.closesByTime = t.closesByTime || usesTime && spec != nil
		t.needsWatermarks = t.needsWatermarks || usesTime && in.feeder != nil
		in.isKeyed = in.isKeyed || spec == nil || !spec.isEmpty
		if spec != nil && spec.kind == processorKind { // nothing says that its keys have to meet
			continue
		}
		for _, other := range own {
			if other != in && !slices.Contains(in.partners, other) {
				in.partners = append(in.partners, other)
			}
		}
	}
	if spec == nil || spec.isEmpty {
		return
	}
	for _, in := range t.sourcesOf(n, node.causes) {
		in.feeds = append(in.feeds, spec)
	}
}

// noteLookup notes that a step looks the records of its first input up in a table, which is its second.
func (t *Topology) noteLookup(n int) {
	t.nodes[n].isLookup = true
	for _, table := range t.nodes[n].inputs[1:] {
		for _, in := range t.sourcesOf(table, node.causes) {
			in.isLookedUp = true
		}
	}
}

// causes returns the inputs whose records cause results of a step.
func (box node) causes() []int {
	if box.isLookup {
		return box.inputs[:1]
	}
	return box.inputs
}

// sourcesOf returns the sources that lead to a node, along the inputs that follow returns.
func (t *Topology) sourcesOf(n int, follow func(node) []int) (sources []*source) {
	found := t.reach(n, follow)
	for at, box := range t.nodes {
		if found[at] && box.source != nil {
			sources = append(sources, box.source)
		}
	}
	return sources
}

// upstream returns a node and all that lead to it.
func (t *Topology) upstream(n int) map[int]bool {
	return t.reach(n, func(box node) []int { return box.inputs })
}

func (t *Topology) reach(n int, follow func(node) []int) map[int]bool {
	found := map[int]bool{n: true}
	for ; n >= 0; n-- { // inputs are older than their node
		if !found[n] {
			continue
		}
		for _, from := range follow(t.nodes[n]) {
			found[from] = true
		}
	}
	return found
}

// accumulators returns the steps, in any part, in whose state a record of the source would count again if it were read again. A table
// only gets its rows back.
func (s *source) accumulators() []*storeSpec {
	return slices.DeleteFunc(slices.Clone(s.feeds), func(spec *storeSpec) bool { return spec.kind == tableKind })
}

// inputs returns the part's sources that are no repartition topics.
func (p *part) inputs() []*source {
	return slices.DeleteFunc(slices.Clone(p.sources), func(s *source) bool { return s.feeder != nil })
}

// internalTopics returns the part's changelogs, and then the repartition topics that it reads.
func (p *part) internalTopics() (names []string) {
	for _, spec := range p.stores {
		names = append(names, spec.topic)
	}
	for _, s := range p.sources {
		if s.feeder != nil {
			names = append(names, s.topic)
		}
	}
	return names
}

// targets returns the repartition topics that the part writes.
func (p *part) targets() []*source {
	return slices.DeleteFunc(slices.Clone(p.route), func(to *source) bool { return !p.writes(to) })
}
