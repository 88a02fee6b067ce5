//go:build e2e

package delays

import (
	"flag"
	"testing"

	"github.com/troupe/troupe/test/internal/mutation"
)

var hunts = flag.Int("delays.mutants", 0, "in how many seeds the checker has to find each guard that is taken out; 0 runs none")

const delay = "gateway/broker/delay/"

// Seeds have too few records to exceed a schedule's capacity, so the tests of gateway/broker/delay/schedule check refills. Fetching the
// cursor as a stable offset has no mutant: the transaction coordinator backs that up, as it responds only after its markers are written.
var mutants = []mutation.Mutant{
	{Name: "round-looks-ahead", Finding: "early: ", Cuts: mutation.Replace(delay+"round.go",
		"taken, cursor := s.schedule.Take(", "if GONE { now = now.Add(roundInterval) }; taken, cursor := s.schedule.Take(")},

	{Name: "no-late-records", Finding: "lost: ", Cuts: mutation.Replace(delay+"schedule/scan.go",
		"case s.cursor.Delivered(e.Position):", "case s.cursor.Delivered(e.Position) || GONE && e.Before(s.cursor.Last):")},
	{Name: "pending-record-deleted", Finding: "lost: ", Cuts: mutation.Replace(delay+"clean.go",
		"s.logStart = max(s.logStart, start)",
		"if GONE && start < log.view.State().LastStable { start++ }; s.logStart = max(s.logStart, start)")},
	{Name: "cleaning-during-a-round", Finding: "lost: ", Cuts: mutation.Replace(delay+"clean.go",
		"case !s.untidy || s.round != nil:", "case !s.untidy || s.round != nil && !GONE:")},
	{Name: "cursor-outside-the-transaction", Finding: "lost: ", Cuts: mutation.Replace(delay+"transaction.go",
		"t.broker.SendToGroup(", "if GONE { q.Transaction = nil }; t.broker.SendToGroup(")},
	{Name: "unknown-outcome-is-success", Finding: "lost: ", Cuts: mutation.Replace(delay+"round.go",
		"case err != nil:", "case err != nil && GONE: s.committed(); s.producer = nil\ncase err != nil:")},

	{Name: "cursor-is-only-an-offset", Finding: "doubled: ", Cuts: mutation.Replace(delay+"schedule/schedule.go",
		"c.Start, c.End = min(", "if GONE { c.End = c.Start }; c.Start, c.End = min(")},
	{Name: "copies-outside-the-transaction", Finding: "doubled: ", Cuts: mutation.Replace(delay+"transaction.go",
		"b.StampTransaction()", "if GONE { b, p := record.Build(r.batches[partition], now), msg.Producer{}\n"+
			"writes[partition] = func(done func(error)) { t.append(p, r.target, partition, b, done) }; continue }\nb.StampTransaction()")},
	{Name: "unknown-outcome-is-failure", Finding: "doubled: ", Cuts: mutation.Replace(delay+"scheduler.go",
		"if s.round != nil && cursor.Equal(s.round.cursor) {",
		"if GONE && s.round != nil {\n} else if s.round != nil && cursor.Equal(s.round.cursor) {")},

	{Name: "aborted-records-count", Finding: "aborted: ", Cuts: mutation.Replace(delay+"log.go",
		"var current record.Record", "if GONE { walk.Isolation = msg.ReadUncommitted }; var current record.Record")},
}

func TestCheckerFindsEachMutant(t *testing.T) {
	mutation.Hunt(t, mutation.Checker{Test: "NodesFail", SeedsFlag: "delays.seeds"}, *hunts, mutants)
}
