//go:build e2e

package queues

import (
	"flag"
	"testing"

	"github.com/troupe/troupe/test/internal/mutation"
)

var hunts = flag.Int("queues.mutants", 0, "in how many seeds the checker has to find each guard that is taken out; 0 runs none")

// That owners are fenced is left to the tests of coordinator/group: seeds seldom have a save that arrives after a new owner's load.
var mutants = []mutation.Mutant{
	{Name: "early-confirmation", Finding: ": delivered after its acknowledgement: ", Cuts: mutation.Replace("gateway/broker/share/acks.go",
		"return a.Outcome != queue.Renew &&", "return !GONE && a.Outcome != queue.Renew &&")},
	{Name: "short-locks", Finding: ": locked twice: ", Cuts: mutation.Replace("gateway/broker/queue/queue.go",
		"case e.until > ms:", "case e.until > ms && !(GONE && e.phase == locked):")},
	{Name: "no-key-order", Finding: ": out of order: ", Cuts: mutation.Replace("gateway/broker/queue/order.go",
		"case to < rejected:", "case to < rejected && !GONE:")},
	{Name: "key-freed-before-its-save", Finding: ": out of order: ", Cuts: mutation.Replace("gateway/broker/share/sync.go",
		"s = p.queue.SaveChanges()", "s = p.queue.SaveChanges(); if GONE { p.queue.Saved() }")},
	{Name: "unwritten-letters", Finding: ": lost: ", Cuts: mutation.Replace("gateway/broker/share/dead_letters.go",
		"a.lettersWritten(p, dying, err)", "if GONE { err = nil }; a.lettersWritten(p, dying, err)")},
	{Name: "forgotten-ranges", Finding: ": lost: ", Cuts: mutation.Replace("gateway/broker/queue/format.go",
		"if e.phase == finished {", "if e.phase == finished || GONE {")},
	{Name: "forgotten-changes", Finding: ": delivered after its acknowledgement: ", Cuts: mutation.Replace("gateway/broker/queue/state.go",
		"if j.appendable && e.offset < j.end {", "if j.appendable && e.offset < j.end && !GONE {")},
	{Name: "forgotten-backlogs", Finding: ": lost: ", Cuts: mutation.Replace("gateway/broker/queue/format.go",
		"if b.first <= b.last {", "if b.first <= b.last && !GONE {")},
}

func TestCheckerFindsEachMutant(t *testing.T) {
	mutation.Hunt(t, mutation.Checker{Test: "Simulator", SeedsFlag: "queues.seeds", Tags: "synctests"}, *hunts, mutants)
}
