package group

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// lastOfEachKey returns what compaction leaves of the first n records, followed by the others.
func lastOfEachKey(all []record.Record, n int) (kept []record.Record) {
	seen := map[string]bool{}
	for _, r := range slices.Backward(all[:n]) {
		if !seen[string(r.Key)] && r.Value != nil {
			kept = append(kept, r)
		}
		seen[string(r.Key)] = true
	}
	slices.Reverse(kept)
	return append(kept, all[n:]...)
}

func TestAppendedShareStateCostsItsChangesAndSurvivesCompaction(t *testing.T) {
	const saves = 3000
	s, r := newShareTest(t, 1), rand.New(rand.NewPCG(1, 0))
	s.core.settings.maxRecord = roomForNames + 8000
	var log []record.Record
	written := 0
	handle := func(q request) {
		s.core.Handle(q, s.now)
		for _, one := range s.core.TakeEffects().Records {
			log, written = append(log, one), written+len(one.Key)+len(one.Value)
		}
	}
	load := &msg.LoadShares{Group: "g", Workers: msg.ShareWorkers{Count: 1},
		Partitions: []msg.LoadedShare{{ID: msg.TopicPartition{Topic: topicNamed("t")}, Yielded: new(msg.NoNode)}}}
	handle(load)
	var want []byte
	for n := range int64(saves) {
		change, appends := bytes.Repeat([]byte{byte(n)}, 1+r.IntN(20)), n%1400 > 0
		if !appends {
			change, want = bytes.Repeat([]byte{byte(n)}, 30_000-10*int(n)), nil
		}
		want = append(want, change...)
		handle(&msg.SaveShares{Group: "g", Sequence: n + 1, Partitions: []msg.SavedShare{{ID: load.Partitions[0].ID,
			Owner: load.Partitions[0].Owner, Appends: appends, State: &msg.ShareState{Start: n, Lost: n, Ranges: change}}}})
		log = lastOfEachKey(log, r.IntN(len(log)+1))
		clear(s.core.groups)
		for _, one := range log {
			if err := s.core.replay(one); err != nil {
				t.Fatal(err)
			}
		}
		_, k, _ := s.core.shareGroup("g", false)
		if got := k.states[namedPartition{"t", 0}]; got.Start != n || got.Lost != n || !bytes.Equal(got.Ranges, want) {
			t.Fatalf("got the start %d, %d lost and %d bytes, want %d and the %d that were saved", got.Start, got.Lost, len(got.Ranges), n,
				len(want))
		}
	}
	if keys := len(lastOfEachKey(log, len(log))); written > 300*saves || keys > 20 {
		t.Errorf("got %d bytes for each save and %d keys, want at most 300 and 20", written/saves, keys)
	}
	s.now = s.now.Add(time.Minute)
	handle(&msg.DeleteGroup{Group: "g"})
	if got := lastOfEachKey(log, len(log)); len(got) > 0 {
		t.Errorf("got %d records of a deleted group, want none", len(got))
	}
}
