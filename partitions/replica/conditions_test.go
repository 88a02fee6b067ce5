package replica

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/keyindex"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/record"
)

// keyedGroup is a group with a key index, which member 1 leads. All records have the same key.
type keyedGroup struct {
	*group
	leader *Core
}

func newKeyedGroup(t *testing.T) keyedGroup {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	leader, config := g.members[1].core, *g.config
	config.Conditions, config.MaxKeys, leader.Keys = msg.KeyConditions, 10, &keyindex.Node{}
	leader.Configure(&config)
	return keyedGroup{g, leader}
}

// advance does what the actor does for keys. A load finds none.
func (g keyedGroup) advance() {
	if load := g.leader.AdvanceKeys(g.now); load != nil {
		g.leader.KeysLoaded(load, nil, g.now)
		g.leader.AdvanceKeys(g.now)
	}
	g.leader.Answer()
	g.drive(1)
}

func (g keyedGroup) queue(producer int64, required msg.Condition, tombstone bool) *request {
	r := &request{}
	r.Append = msg.Append{Batches: []record.Batch{replicatest.Batch(producer, 0, 0, 1, 1)}, Acks: -1, LeaderEpoch: -1, Sink: r,
		Conditions: &msg.Conditions{Mode: msg.KeyConditions, Records: 1, Required: []msg.Condition{required},
			Keys: []msg.KeyedRecord{{Key: msg.HashKey([]byte("k")), Tombstone: tombstone}}}}
	g.leader.Append(&r.Append)
	return r
}

func (g keyedGroup) writeIf(producer, keyOffset int64) *request {
	defer g.advance()
	return g.queue(producer, msg.Condition{OnKey: true, Offset: keyOffset}, false)
}

type lookupResult struct {
	msg.FindKey
	answered bool
	err      error
}

func (g keyedGroup) lookUp() *lookupResult {
	l := &lookupResult{FindKey: msg.FindKey{Key: []byte("k")}}
	l.Done = func(err error) { l.answered, l.err = true, err }
	g.leader.FindKey(&l.FindKey)
	g.advance()
	return l
}

func wantConflict(t *testing.T, r *request, want int64) {
	t.Helper()
	if !r.answered || r.Err == nil {
		t.Fatalf("got answered %v at offset %d, want a conflict", r.answered, r.Base)
	}
	if got, ok := msg.ConflictOffset(msg.Code(r.Err), r.Err.Error()); !ok || got != want {
		t.Errorf("got %v, want a conflict with the current offset %d", r.Err, want)
	}
}

func TestConflictsAndLookupsWaitForTheCommitThatTheyShow(t *testing.T) {
	g := newKeyedGroup(t)
	first := g.queue(1, msg.Condition{OnKey: true, Offset: msg.Absent}, false)
	sameFrame, atEnd, found := g.writeIf(2, msg.Absent), g.queue(3, msg.Condition{Offset: 0}, false), g.lookUp()
	if sameFrame.answered || atEnd.answered || found.answered {
		t.Fatalf("got responses %v, %v and %v before the commit, want none", sameFrame.answered, atEnd.answered, found.answered)
	}
	g.deliverAll()
	wantConflict(t, sameFrame, 0)
	wantConflict(t, atEnd, 1)
	if first.Err != nil || !found.answered || found.err != nil || found.Offset != 0 {
		t.Errorf("got the write's error %v and the lookup %+v, want offset 0", first.Err, found)
	}
	g.queue(4, msg.Condition{OnKey: true, Offset: 0}, true)
	g.advance()
	if found = g.lookUp(); found.answered {
		t.Fatalf("got offset %d before the tombstone is committed, want no response", found.Offset)
	}
	if g.deliverAll(); !found.answered || found.Offset != msg.Absent {
		t.Errorf("got %+v, want an absent key", found)
	}
}

func TestRetryOfAConditionalWriteIsADuplicate(t *testing.T) {
	g := newKeyedGroup(t)
	g.writeIf(1, msg.Absent)
	g.writeIf(2, 0)
	retry := g.writeIf(1, msg.Absent)
	if g.deliverAll(); retry.Err != nil || !retry.Duplicate || retry.Base != 0 {
		t.Errorf("got offset %d and error %v, want a duplicate at 0", retry.Base, retry.Err)
	}
}

func TestLostProposalCausesNoConflict(t *testing.T) {
	g := newKeyedGroup(t)
	g.cut[1] = true
	g.writeIf(1, msg.Absent)
	second, found := g.writeIf(2, msg.Absent), g.lookUp()
	g.elect(2)
	g.cut[1] = false
	g.tick(2, heartbeatTicks)
	g.deliverAll()
	if !errors.Is(second.Err, kerr.NotLeaderForPartition) || !errors.Is(found.err, kerr.NotLeaderForPartition) {
		t.Errorf("got %v and %v, want NOT_LEADER_OR_FOLLOWER", second.Err, found.err)
	}
	if got := g.leader.Keys.Stats().Keys; got != 0 {
		t.Errorf("got %d keys at the former leader, want 0", got)
	}
}

func TestWithdrawnProposalLeavesNoKey(t *testing.T) {
	g := newKeyedGroup(t)
	g.leader.rn.TransferLeader(2)
	if r := g.writeIf(1, msg.Absent); !errors.Is(r.Err, kerr.NotLeaderForPartition) {
		t.Fatalf("got %v, want NOT_LEADER_OR_FOLLOWER", r.Err)
	}
	if found := g.lookUp(); found.err != nil || found.Offset != msg.Absent {
		t.Errorf("got %+v, want an absent key", found)
	}
}

func TestLookupNeedsTheLease(t *testing.T) {
	g := newKeyedGroup(t)
	g.lookUp()
	g.cut[1] = true
	g.now = g.now.Add(10 * electionTicks * msg.Tick)
	if found := g.lookUp(); !errors.Is(found.err, kerr.NotLeaderForPartition) {
		t.Errorf("got %+v, want NOT_LEADER_OR_FOLLOWER", found)
	}
}

func TestAppendThatWasReadWithAnotherConfigIsRejected(t *testing.T) {
	g := newKeyedGroup(t)
	g.lookUp()
	unread := g.append(1, 1, 0, 1)
	g.leader.Configure(g.config)
	for _, r := range []*request{unread, g.writeIf(2, msg.Absent)} {
		if !errors.Is(r.Err, kerr.LeaderNotAvailable) {
			t.Errorf("got %v, want LEADER_NOT_AVAILABLE", r.Err)
		}
	}
}

func TestIndexIsLoadedAfterEarlierAppendsAreCommitted(t *testing.T) {
	g := newKeyedGroup(t)
	keyed := g.leader.TopicConfig
	g.leader.Configure(g.config)
	g.append(1, 1, 0, 3)
	g.leader.Configure(keyed)
	waiting := g.queue(2, msg.Condition{Offset: 3}, false)
	if load := g.leader.AdvanceKeys(g.now); load != nil {
		t.Fatalf("got a load up to %d before the commit, want none", load.End)
	}
	g.deliverAll()
	load := g.leader.AdvanceKeys(g.now)
	if load == nil || load.End != 3 || waiting.answered {
		t.Fatalf("got the load %+v and answered %v, want a load up to 3 for which the append waits", load, waiting.answered)
	}
	g.leader.KeysLoaded(load, keyindex.ErrNodeFull, g.now)
	if g.advance(); !errors.Is(waiting.Err, kerr.PolicyViolation) {
		t.Errorf("after a failed load: got %v, want POLICY_VIOLATION", waiting.Err)
	}
	g.queue(2, msg.Condition{Offset: 3}, false)
	if g.leader.AdvanceKeys(g.now.Add(fullRetryDelay)) == nil {
		t.Errorf("got no load %v later, want one", fullRetryDelay)
	}
}
