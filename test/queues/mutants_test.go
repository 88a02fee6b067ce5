package queues

import (
	"flag"
	"testing"

	"github.com/troupe/troupe/test/internal/mutation"
)

var hunts = flag.Int("queues.mutants", 0, "in how many seeds the checker has to find each guard that is taken out; 0 runs none")

// Seeds seldom have a failover within one save, so the tests of gateway/broker/queue and coordinator/group check that a key waits for the
// save, and that owners are fenced.
var mutants = []mutation.Mutant{
	{Name: "early-confirmation", Finding: ": delivered after its acknowledgement: ", Cuts: mutation.Replace("gateway/broker/share/acks.go",
		"return a.Outcome != queue.Renew &&", "return !GONE && a.Outcome != queue.Renew &&")},
	{Name: "short-locks", Finding: ": locked twice: ", Cuts: mutation.Replace("gateway/broker/queue/queue.go",
		"case e.until > ms:", "case e.until > ms && !(GONE && e.phase == locked):")},
	{Name: "no-key-order", Finding: ": out of order: ", Cuts: mutation.Replace("gateway/broker/queue/order.go",
		"case to < rejected:", "case to < rejected && !GONE:")},
	{Name: "unwritten-letters", Finding: ": lost: ", Cuts: mutation.Replace("gateway/broker/share/dead_letters.go",
		"a.lettersWritten(p, dying[:len(records)], err)", "if GONE { err = nil }; a.lettersWritten(p, dying[:len(records)], err)")},
	{Name: "forgotten-ranges", Finding: ": lost: ", Cuts: mutation.Replace("gateway/broker/queue/state.go",
		"s.first < s.end {", "s.first < s.end && !GONE {")},
}

func TestCheckerFindsEachMutant(t *testing.T) {
	mutation.Hunt(t, mutation.Checker{Test: "Simulator", SeedsFlag: "queues.seeds", Tags: "synctests"}, *hunts, mutants)
}
