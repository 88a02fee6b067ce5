package sim_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/internal/mutation"
)

var dayHunts = flag.Int("day.mutants", 0, "in how many ordinary days of its way each mutant has to be found; 0 runs none")

// dayMutants take out the fixes of faults that were once found by hand, or by a test of their own.
var dayMutants = []mutation.Mutant{
	dayMutant("remote-partitions-lose-their-turn", "NATS pull", "", starves,
		mutation.Replace("gateway/broker/member/turns.go", "if p == nil || d == nil {", "if GONE || p == nil || d == nil {")),
	dayMutant("stop-strands-jobs-in-flight", "NATS take", opRestart, losesAttempt, []mutation.Cut{
		{File: "gateway/broker/share/shares.go", Guard: "s.endTakes()", Instead: "if !GONE { s.endTakes() }"},
		{File: "gateway/broker/share/handover.go", Guard: "for s.remoteCalls.Load() > 0", Instead: "for !GONE && s.remoteCalls.Load() > 0"},
	}),
	dayMutant("tail-begins-after-the-first-write", "NATS tail", "", skipsFirst,
		mutation.Replace("gateway/nats/consume/reader.go", "c.unusedEnds[id]; wasUnused {",
			"c.unusedEnds[id]; wasUnused && !GONE {")),
	dayMutant("fetch-error-names-the-old-leader", "Kafka fetch", opMove, isSilent, []mutation.Cut{
		{File: "gateway/kafka/01_fetch.go", Guard: "(err == nil || err == kerr.FencedLeaderEpoch) &&",
			Instead: "(err == nil || !GONE && err == kerr.FencedLeaderEpoch) &&"},
		{File: "gateway/kafka/01_fetch_leader.go", Guard: "if !hasVoted ||", Instead: "if GONE || !hasVoted ||"},
	}),
	dayMutant("fetch-session-keeps-its-order", "Kafka fetch", "", starves,
		mutation.Replace("gateway/kafka/01_fetch_session.go", "if f.read.Bytes > 0 {", "if !GONE && f.read.Bytes > 0 {")),
	dayMutant("takes-begin-at-the-same-node", "NATS take", "", starves,
		mutation.Replace("gateway/broker/share/rotation.go", "for range partitions {", "if GONE { r.next = 0 }; for range partitions {")),
	dayMutant("latest-is-not-committed", "SDK member over NATS", "", skipsFirst,
		mutation.Replace("gateway/client/subscription_start.go", "commitErr := s.commit(ctx, ends)",
			"var commitErr error; if !GONE { commitErr = s.commit(ctx, ends) }")),
	dayMutant("consumer-ignores-added-partitions", "SDK consumer over NATS", opGrow, stallsAdded,
		mutation.Replace("gateway/client/nats_read.go", "if read.followsNewPartitions() {",
			"if !GONE && read.followsNewPartitions() {")),
	dayMutant("new-assignments-begin-at-a-later-end", "REST assignments", opReassign, skipsFirst,
		mutation.Replace("gateway/http/rest/assign.go", "before >= 0 && next[i] < 0", "!GONE && before >= 0 && next[i] < 0")),
	dayMutant("moved-client-keeps-its-partitions", "REST subscription", opBalance, stalls,
		mutation.Replace("gateway/http/rest/misrouted.go", "return at != nil &&", "return !GONE && at != nil &&")),
	dayMutant("stream-ignores-added-partitions", "HTTP stream", opGrow, stallsAdded,
		mutation.Replace("gateway/http/rest/stream.go", "if !r.all ||", "if GONE || !r.all ||")),
}

// dayMutant returns a mutant that the days of a way must find by a symptom. If operations is set, each day has those.
func dayMutant(name, way, operations string, s symptom, cuts []mutation.Cut) mutation.Mutant {
	flags := []string{"-test.run=OrdinaryDay/^" + strings.ReplaceAll(way, " ", "_") + "$", "-day.operations=" + operations}
	return mutation.Mutant{Name: name, Cuts: cuts, Flags: flags, Finding: fmt.Sprintf("FAILS rule %d: %s %s", s.rule, way, s.text)}
}

func TestDayFindsEachMutant(t *testing.T) {
	mutation.Hunt(t, mutation.Checker{Test: "OrdinaryDay", SeedsFlag: "day.seeds", Tags: "synctests"}, *dayHunts, dayMutants)
}
