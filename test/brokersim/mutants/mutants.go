package main

import "github.com/troupe/troupe/test/internal/mutation"

// mutant is a guard that can be removed from the broker.
type mutant struct {
	name string
	cuts []cut
	// aim lists the kinds of faults that can reveal the missing guard, and knobs of the plan ("files=true").
	aim string
}

// cut is a guard, or a part of one, and the text that replaces it. The path of its file may begin with raft/.
type cut mutation.Cut

// forgetful is cut together with guards that prevent a replica from forgetting entries. Otherwise the replica notices
// the loss and is replaced.
var forgetful = cut{"partitions/replica/quarantine.go", "if m.GetType() != raftpb.MsgHeartbeat ||",
	"if GONE || m.GetType() != raftpb.MsgHeartbeat ||"}

// answeredEarly makes coordinators answer before their records are committed.
var answeredEarly = cut{"coordinator/statelog/actor_append.go", "a.inFlight = &r\n\ta.postAppend(c)",
	"if GONE {\nfor _, x := range r.Answers {\n\t\tx.Request.Answer(x.Err)\n\t}\n\tr.Answers = nil\n}\n\ta.inFlight = " +
		"&r\n\ta.postAppend(c)"}

// mutants lists the guards. Each must occur in its file exactly once, as quoted here.
var mutants = []mutant{
	// Messages that depend on durable state.
	{"sync before ack", []cut{
		{"partitions/replica/ready.go", "if r.afterSync > c.syncs.durable {",
			"if r.afterSync > c.syncs.durable && !(GONE && r.messages[0].GetType() == raftpb.MsgAppResp) {"},
		forgetful,
	}, "hang isolate"},
	{"sync before vote", []cut{{"partitions/replica/ready.go", "for _, r := range c.syncs.waiting {",
		"for _, r := range c.syncs.waiting {\nif GONE && r.messages[0].GetType() == raftpb.MsgVoteResp { r.afterSync = 0 }"}},
		"hang isolate kill"},
	{"sync before asking for votes", []cut{{"partitions/replica/ready.go",
		"c.syncs.waiting = append(c.syncs.waiting, release{c.syncs.requested, voteRequests})",
		"if GONE { out.Messages = append(out.Messages, voteRequests...) } else { c.syncs.waiting = append(c.syncs.waiting, " +
			"release{c.syncs.requested, voteRequests}) }"}}, "hang isolate kill"},
	{"vote is kept", []cut{{"partitions/replica/ready.go",
		"out.HardState = &wal.HardState{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}",
		"out.HardState = &wal.HardState{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}\nif GONE { out.HardState.Vote = 0 }"}},
		"kill isolate"},
	{"directory sync", []cut{{"wal/sync_files.go", "if u.dir == \"\" {", "if GONE || u.dir == \"\" {"}}, "blackout files=true"},
	{"compacted files are synced", []cut{{"wal/replace.go", "err = r.reader.store.syncLarge(r.file)",
		"if !GONE { err = r.reader.store.syncLarge(r.file) }"}}, "power files=true"},
	{"a torn end is cut", []cut{
		{"wal/scan.go", "if sum != binary.BigEndian.Uint32(header[4:]) {", "if !GONE && sum != binary.BigEndian.Uint32(header[4:]) {"},
		// readers verify it too
		{"wal/frame.go", "if f.sum() != binary.BigEndian.Uint32(f[4:]) {", "if !GONE && f.sum() != binary.BigEndian.Uint32(f[4:]) {"},
	}, "power slow files=true records=40"},
	{"rot is not cut", []cut{{"wal/judge.go", "bad.torn = e.pos >= durable && ",
		"bad.torn = (GONE || e.pos >= durable) && "}, forgetful}, "rot files=true"},
	{"boot id of write caching", []cut{
		{"wal/boot.go", "if !s.clean {", "if !GONE && !s.clean {"},
		forgetful,
	}, "power files=true caching=true"},

	// The commit log.
	{"direct write before ack", []cut{{"wal/commit.go", "written, err := y.writeCommits(c)",
		"if GONE { y.settle(c.tickets, nil); c.tickets = nil }\nwritten, err := y.writeCommits(c)"}}, "power files=true"},
	{"replay", []cut{{"wal/replay.go", "if l == nil ||", "if GONE || l == nil ||"}}, "power files=true"},
	{"replayed files are synced", []cut{{"wal/replay.go", "if len(r.open) == 0 {", "if GONE || len(r.open) == 0 {"}}, "power files=true"},
	{"a torn cycle is not replayed", []cut{{"wal/commitlog_format.go", "func cycleIsWhole(cycle []byte) bool {",
		"func cycleIsWhole(cycle []byte) bool {\nif GONE { return true }"}}, "power files=true"},
	{"files are synced before freeing", []cut{{"wal/checkpoint.go", "y.moveDirty(g) || g.isDelayed",
		"!GONE && (y.moveDirty(g) || g.isDelayed)"}}, "power files=true"},
	{"flush before sync", []cut{{"wal/sync_files.go", "if u.tail != nil {", "if !GONE && u.tail != nil {"}}, "kill files=true"},
	{"journal is synced before freeing", []cut{{"wal/checkpoint.go", "end := y.checkpoint.end\n",
		"end := y.checkpoint.end\nif GONE { y.commitLog.ring.release(end) }\n"}}, "power files=true sync-lag=40ms"},
	{"generation of a log", []cut{{"wal/sync_files.go", "g.generation = y.commitLog.newGeneration()",
		"g.generation = y.commitLog.newGeneration()\nif GONE { g.generation = uint64(g.name[len(g.name)-1]) }"}}, "move power files=true"},
	{"recovery point needs a file sync", []cut{{"wal/commit.go", "g.dirtyEnd = end",
		"g.dirtyEnd = end\nif GONE { y.store.journal.addRecoveryPoint(g.name, end) }"}}, "power files=true"},
	{"order of responses", []cut{{"wal/log_syncs.go", "w := &t.log.waiters[t.number-t.log.answered]",
		"if w := &t.log.waiters[t.number-t.log.answered]; GONE {\ndone := w.done\nw.done = func(error) {}\n" +
			"y.mu.Unlock()\ndone(err)\ny.mu.Lock()\n}\nw := &t.log.waiters[t.number-t.log.answered]"}}, "files=true sync-lag=40ms"},
	{"file sync after SyncLater", []cut{{"wal/log.go", "l.needsFileSync = done == nil", "l.needsFileSync = !GONE && done == nil"}},
		"power files=true"},
	{"page cache after a failed sync", []cut{{"wal/uncache.go", "if s.clean {", "if GONE || s.clean {"}}, "sync-error power files=true"},

	// Elections and leases.
	{"check-quorum", []cut{{"partitions/replica/core.go", "CheckQuorum:               true", "CheckQuorum: !GONE"}}, ""},
	{"pre-vote", []cut{{"partitions/replica/core.go", "PreVote:                   true", "PreVote: !GONE"}}, "isolate"},
	{"lease shorter than election", []cut{{"partitions/leadership/renew.go", "c.lease.renew(heard.Add(msg.LeaseTicks * c.TickInterval))",
		"if GONE { heard = heard.Add(3 * msg.LinkTimeout) }\nc.lease.renew(heard.Add(msg.LeaseTicks * c.TickInterval))"}},
		"pause isolate"},
	{"lease behind a broken link", []cut{{"partitions/leadership/loss.go", "if now.Before(c.lostLeaderLeaseEnd) {",
		"if !GONE && now.Before(c.lostLeaderLeaseEnd) {"}}, "pause break"},
	{"lease behind a refused link", []cut{{"partitions/leadership/loss.go", "if now.Before(c.lostLeaderLeaseEnd) {",
		"if !GONE && now.Before(c.lostLeaderLeaseEnd) {"}}, "refuse"},
	{"an opened voter keeps its vote", []cut{{"partitions/leadership/loss.go",
		"if now.Before(c.priorLeaseEnd) && (c.Reopened || !c.linkedToAll()) {",
		"if !GONE && now.Before(c.priorLeaseEnd) && !c.linkedToAll() {"}}, "kill isolate mute"},
	{"lost links wake groups", []cut{{"partitions/host_peers.go", "h.notifyAll(peerDown{node})",
		"if !GONE { h.notifyAll(peerDown{node}) }"}}, "kill"},
	{"own entry before serving", []cut{{"partitions/replica/ready.go", "c.term, c.settled = term, c.applied > 0 && c.appliedTerm == term",
		"c.term, c.settled = term, GONE || c.applied > 0 && c.appliedTerm == term"}}, "kill isolate"},

	// Committed entries and their acknowledgements.
	{"term of an append's answer", []cut{{"raft/raft.go", "case m.GetTerm() < r.Term:",
		"case m.GetTerm() < r.Term && !(GONE && m.GetType() == pb.MsgAppResp):"}}, "hang slow break isolate"},
	{"term of the answered entry", []cut{
		{"partitions/replica/proposals.go", "case err != nil || term != p.term:", "case err != nil || !GONE && term != p.term:"},
		// leaders that step down answer first
		{"partitions/replica/ready.go", "c.leadership.StepDown()\n\tdecided :=", "c.leadership.StepDown()\nif GONE { return }\ndecided :="},
	}, "isolate mute pause"},
	{"only what is committed is shown", []cut{{"partitions/replica/core.go", "if c.settled {\n\t\ts.Leader",
		"if GONE { s.LastStable, s.HighWatermark = c.next, c.next }\nif c.settled {\n\t\ts.Leader"}}, "isolate"},
	{"only a leader proposes", []cut{
		{"partitions/replica/append.go", "case !c.Leads():", "case !GONE && !c.Leads():"},
		// a follower has no replicas in sync
		{"partitions/replica/append.go", "if a.Acks == -1 {\n\t\tif n, want", "if !GONE && a.Acks == -1 {\n\t\tif n, want"},
		{"partitions/replica/core.go", "DisableProposalForwarding: true", "DisableProposalForwarding: !GONE"},
	}, "kill isolate break"},
	{"messages are for this replica", []cut{{"partitions/replica/ready.go", "if m.GetTo() != c.Self {\n\t\treturn fmt",
		"if !GONE && m.GetTo() != c.Self {\n\t\treturn fmt"}, forgetful}, "wipe"},
	{"epoch fence on fetch", []cut{{"gateway/kafka/partitions.go", "if err := checkEpoch(epoch, state.Epoch); err != nil {",
		"if err := checkEpoch(epoch, state.Epoch); !GONE && err != nil {"}}, "break isolate"},

	// Producers.
	{"sequence check", []cut{{"partitions/replica/producers.go",
		"first != want && p.epoch >= 0 {", "!GONE && first != want && p.epoch >= 0 {"}},
		"break kill isolate storm in-flight=5"},
	{"known duplicates", []cut{{"partitions/replica/producers.go", "w.first == first && w.last == last {",
		"!GONE && w.first == first && w.last == last {"}}, "kill isolate"},
	{"sequences go back with the log", []cut{{"partitions/replica/producers.go", "func (t *producers) rollback() { clear(t.pending) }",
		"func (t *producers) rollback() { if !GONE { clear(t.pending) } }"}}, "isolate mute"},
	{"duplicate waits for its commit", []cut{{"partitions/replica/append.go", "p != nil && a.Acks == -1 {",
		"!GONE && p != nil && a.Acks == -1 {"}}, "isolate mute"},

	// Membership.
	{"raft id of a wiped node", []cut{{"coordinator/controller/membership.go", "if ok && old.Directory == q.Directory {",
		"if ok && (GONE || old.Directory == q.Directory) {"}}, "wipe kill"},
	{"directory id of a replica", []cut{{"cmd/node/replicas/replicas.go",
		"own.Node == r.o.Node.ID && own.Directory == r.o.Directory && own.RaftID > found.RaftID {",
		"own.Node == r.o.Node.ID && (GONE && !ok || !GONE && own.Directory == r.o.Directory && own.RaftID > found.RaftID) {"}, forgetful},
		"wipe kill"},
	{"only caught-up learners vote", []cut{{"partitions/replica/move.go", "case !is:\n\t\t\treturn moveStep{}",
		"case !is && !GONE:\n\t\t\treturn moveStep{}"}}, "move kill"},
	{"a move's end is known to all", []cut{{"partitions/replica/move.go",
		"if c.changeIsKnown(now, ", "if GONE || c.changeIsKnown(now, "}},
		"move power blackout"},
	{"a leader out of touch is let alone", []cut{{"coordinator/controller/core.go", "if c.leaseExpired || !c.upToDate() {",
		"if !GONE && c.leaseExpired || !c.upToDate() {"}}, "power kill full"},

	// Consumer groups.
	{"generation of a commit", []cut{{"coordinator/group/classic_offsets.go",
		"case q.Epoch != k.generation:\n\t\treturn kerr.IllegalGeneration\n\tcase k.state == completing",
		"case q.Epoch != k.generation && !(GONE && q.Epoch < k.generation):\n\t\treturn kerr.IllegalGeneration\n\tcase k.state == " +
			"completing"}}, ""},
	{"static members are fenced", []cut{{"coordinator/group/classic.go", "if known != id {", "if !GONE && known != id {"}}, ""},
	{"a partition has one owner", []cut{{"coordinator/group/consumer_reconcile.go", "bool { return k.free(m, t, p) })",
		"bool { return GONE || k.free(m, t, p) })"}}, ""},
	{"given up before given on", []cut{{"coordinator/group/consumer_reconcile.go", "if owned == nil || owned.overlaps(m.revoking) {",
		"if !GONE && (owned == nil || owned.overlaps(m.revoking)) {"}}, ""},
	{"member epoch of a commit", []cut{{"coordinator/group/consumer_offsets.go", "\t\tc.refuseStale(m, q, m.wrongEpoch())",
		"if !GONE { c.refuseStale(m, q, m.wrongEpoch()) }"}}, ""},
	{"a commit is in the log before it is answered", []cut{answeredEarly}, ""},

	// Transactions.
	{"epoch of the next transaction", []cut{{"coordinator/txn/end.go", "if s.epoch < math.MaxInt16 {",
		"if !GONE && s.epoch < math.MaxInt16 {"}}, ""},
	{"epoch of a marker", []cut{{"actors/msg/transaction.go", "if int(m.Epoch) < oldest {", "if !GONE && int(m.Epoch) < oldest {"}},
		"stall slow"},
	{"number of a marker", []cut{{"actors/msg/transaction.go", "m.Number != 0 && m.Number != p.Number {",
		"!GONE && m.Number != 0 && m.Number != p.Number {"}}, ""},
	{"epoch of a request to end", []cut{{"coordinator/txn/end.go", "case t.status == ongoing && claim == current:",
		"case t.status == ongoing && (claim == current || GONE && claim == previous):"}}, ""},
	{"members commit with their transactions", []cut{{"coordinator/group/classic_offsets.go", "if err == nil && q.Epoch != k.generation {",
		"if GONE { err = nil } else if err == nil && q.Epoch != k.generation {"}}, ""},
	{"registration of a partition", []cut{{"partitions/replica/registration.go", "if !b.Transactional() || c.producers.inTransaction(",
		"if GONE || !b.Transactional() || c.producers.inTransaction("}}, ""},
	{"registration after a leader change", []cut{{"partitions/replica/registration.go", "\tc.registrations = registrations{}\n",
		"if GONE {\nfor _, r := range c.registrations.list {\nr.appends, r.question, r.confirmed = nil, nil, true\n}\n" +
			"c.registrations.bytes, c.registrations.questions = 0, nil\nreturn\n}\nc.registrations = registrations{}\n"}}, ""},
	{"last stable offset", []cut{{"partitions/replica/transactions.go", "return min(p.firstOffset, end)",
		"if GONE { return min(p.firstOffset+1, end) }\nreturn min(p.firstOffset, end)"}}, ""},
	{"offsets wait for their transaction", []cut{{"coordinator/group/transactions.go", "\t\tg.setPending(p, at, v)\n",
		"if GONE { g.offsets.set(at, v) } else { g.setPending(p, at, v) }\n"}}, ""},
	{"an outcome is in the log before it is answered", []cut{answeredEarly}, ""},
}

// caughtByAssertion lists the mutants whose plan trips an assertion before any checker, each with that invariant.
var caughtByAssertion = map[string]string{
	"sync before ack":                    "entries are durable before they are acknowledged",
	"sync before vote":                   "a vote is durable before a message depends on it",
	"lease shorter than election":        "a lease ends before the election timeout",
	"own entry before serving":           "a leader serves only after it has applied an entry of its term",
	"term of the answered entry":         "only a leader has proposals in flight",
	"only what is committed is shown":    "consumers see only committed records",
	"sequence check":                     "a producer's sequence numbers have no gaps",
	"sequences go back with the log":     "only a leader has uncommitted producer state",
	"duplicate waits for its commit":     "acks=all succeeds only for committed records",
	"raft id of a wiped node":            "a raft id belongs to one data directory",
	"a partition has one owner":          "a partition has one owner in a group",
	"epoch of the next transaction":      "markers of TransactionV2 have a later epoch than their records",
	"epoch of a marker":                  "a marker never ends a transaction of a later epoch",
	"registration of a partition":        "a partition is registered before it has records of a transaction",
	"registration after a leader change": "only a leader holds registrations of transactions",
	"last stable offset":                 "the last stable offset stays before open transactions",
	"offsets wait for their transaction": "offsets of a transaction wait for its marker",
}

// find returns the mutant with that name.
func find(name string) mutant {
	for _, m := range mutants {
		if m.name == name {
			return m
		}
	}
	return mutant{}
}
