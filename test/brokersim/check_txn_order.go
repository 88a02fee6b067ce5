package brokersim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// dependency is a transaction that has read a committed record.
type dependency struct {
	read *chainRecord
	by   *transaction
}

// ordered checks that committed transactions can be put in an order that explains what they have read and written. A
// cycle of writes is Adya's G0, one with reads is G1c. Reads of aborted or intermediate states (G1a, G1b) are found by
// committedReads.
//
// Kafka's transactions don't isolate the writes of different producers from each other, so their records may be in a
// different order in each partition. But a transactional id has one transaction after the other.
func (k *transactions) ordered() {
	after := make([][]edge, len(k.begun))
	last := map[string]*transaction{}
	for _, t := range k.begun {
		if len(t.kept) == 0 {
			continue
		}
		if before := last[t.id]; before != nil {
			after[before.number] = append(after[before.number], edge{t.number, "began before"})
		}
		last[t.id] = t
	}
	for _, log := range k.logs {
		clear(last)
		for _, t := range log.writers {
			if before := last[t.id]; before != nil && before != t {
				after[before.number] = append(after[before.number], edge{t.number, "wrote before"})
			}
			last[t.id] = t
		}
	}
	for _, d := range k.dependencies {
		if d.read.by == nil {
			k.cluster.violated("G1a", "transaction %d of %s has read a record that is not committed", d.by.number, d.by.id)
			return
		}
		after[d.read.by.number] = append(after[d.read.by.number], edge{d.by.number, "was read by"})
	}
	for _, edges := range after {
		slices.SortFunc(edges, func(a, b edge) int { return cmp.Or(a.to-b.to, strings.Compare(a.why, b.why)) })
	}
	if found := findCycle(after); found != "" {
		k.cluster.violated("order of transactions", "they depend on each other: %s", found)
	}
}

// edge leads to a transaction that must come later.
type edge struct {
	to  int
	why string
}

// findCycle returns a description of a cycle in a graph, or "" if it has none.
func findCycle(after [][]edge) string {
	const inPath, finished = 1, 2
	state := make([]int, len(after))
	var path []string
	var visit func(int) bool
	visit = func(n int) bool {
		state[n] = inPath
		for _, e := range after[n] {
			path = append(path, fmt.Sprintf("%d %s %d", n, e.why, e.to))
			if state[e.to] == inPath || state[e.to] == 0 && visit(e.to) {
				return true
			}
			path = path[:len(path)-1]
		}
		state[n] = finished
		return false
	}
	for n := range after {
		if state[n] == 0 && visit(n) {
			return strings.Join(path, ", ")
		}
	}
	return ""
}
