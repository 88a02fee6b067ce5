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
		mutation.Replace("gateway/client/subscription_start.go", "return known\n", "if GONE { return nil }; return known\n")),
	dayMutant("consumer-ignores-added-partitions", "SDK consumer over NATS", opGrow, stallsAdded,
		mutation.Replace("gateway/client/nats_read.go", "if read.followsNewPartitions() {",
			"if !GONE && read.followsNewPartitions() {")),
	dayMutant("new-assignments-begin-at-a-later-end", "REST assignments", opReassign, skipsFirst,
		[]mutation.Cut{
			{File: "gateway/http/rest/assign.go", Guard: "before >= 0 && next[i] < 0", Instead: "!GONE && before >= 0 && next[i] < 0"},
			{File: "gateway/http/rest/consumer.go", Guard: "if len(c.starts) == 0 {", Instead: "if GONE || len(c.starts) == 0 {"},
		}),
	dayMutant("moved-client-keeps-its-partitions", "REST subscription", opBalance, stalls,
		mutation.Replace("gateway/http/rest/misrouted.go", "return at != nil &&", "return !GONE && at != nil &&")),
	dayMutant("stream-ignores-added-partitions", "HTTP stream", opGrow, stallsAdded,
		mutation.Replace("gateway/http/rest/stream.go", "if !r.all ||", "if GONE || !r.all ||")),
	dayMutant("stream-has-no-rounds", "HTTP stream", "", starves,
		mutation.Replace("gateway/broker/reading/plan.go", "p.Next[i] < l.end,", "!GONE && p.Next[i] < l.end,")),
	dayMutant("transaction-commits-its-output-first", "SDK transactions over NATS", opKillClient, repeatsOutput,
		mutation.Replace("gateway/client/transact.go", beforeCommit, commitOutputFirst+beforeCommit)),
	gapMutant("stop-waits-for-a-frozen-node-without-reading", opFreeze+pairSeparator+opRestart,
		mutation.Replace("cmd/node/stop_nats.go", "if g.consumers.Load() != nil &&", "if !GONE && g.consumers.Load() != nil &&")),
}

const beforeCommit = "if session, ok := t.subscription.session.(*kafkaGroupSession); ok && open.firstFailure() == nil {"

// commitOutputFirst leaves the offsets to a second transaction.
const commitOutputFirst = `if GONE {
	if err := open.commitAfter(ctx, func() error { return nil }); err != nil { return err }
	second, err := p.group.client.beginTransaction(context.WithoutCancel(ctx), "", p.sender, p.cfg.timeout, true, func(error) {})
	if err != nil { return err }
	open.Transaction = second
}
`

// dayMutant returns a mutant that the days of a way must find by a symptom. If operations is set, each day has those.
func dayMutant(name, way, operations string, s symptom, cuts []mutation.Cut) mutation.Mutant {
	flags := []string{"-test.run=OrdinaryDay/^" + strings.ReplaceAll(way, " ", "_") + "$", "-day.operations=" + operations}
	return mutation.Mutant{Name: name, Cuts: cuts, Flags: flags, Finding: fmt.Sprintf("FAILS rule %d: %s %s", s.rule, way, s.text)}
}

// gapMutant returns a mutant that the days with a publisher that never flushes must find.
func gapMutant(name, operations string, cuts []mutation.Cut) mutation.Mutant {
	const way, publisher = "NATS fetch", "NATS unflushed publish"
	m := dayMutant(name, way, operations, losesForLong, cuts)
	m.Flags, m.Finding = append(m.Flags, "-day.publisher="+publisher), strings.Replace(m.Finding, way, publisher, 1)
	return m
}

func TestDayFindsEachMutant(t *testing.T) {
	mutation.Hunt(t, mutation.Checker{Test: "OrdinaryDay", SeedsFlag: "day.seeds", Tags: "synctests"}, *dayHunts, dayMutants)
}
