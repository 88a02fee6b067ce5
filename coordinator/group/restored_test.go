package group

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

func TestRestoreRemovesTheMembersOfItsPointAndKeepsPositions(t *testing.T) {
	s := newShareTest(t, 1)
	s.topic(msg.OffsetsTopic, 1)
	var log []record.Record
	addMembers := func(id string) {
		k := &classic{protocolType: consumerType, protocol: "range", leader: id, generation: 3}
		for _, name := range []string{id, "second"} {
			k.admit(&member{id: name, instance: &name, rebalanceTimeout: time.Minute, protocols: []msg.GroupProtocol{{Name: "range"}}})
		}
		log = append(log, classicRecord(&group{id: "classic", kind: k}), memberRecord("consumer", &consumerMember{id: id}),
			shareMemberRecord("g", &shareMember{id: id}))
	}
	failOver := func(when string, want [3]int) {
		t.Helper()
		s.core = newCore(s.core.random)
		for i, r := range log {
			r.Offset = int64(i)
			if err := s.core.replay(r); err != nil {
				t.Fatal(err)
			}
		}
		s.begin()
		log = append(log, s.core.TakeEffects().Records...)
		size := func(id string) int { return s.core.groups[id].kind.size() }
		kept, _ := s.core.groups["classic"].offsets.get(namedPartition{"t", 0})
		if got := [3]int{size("classic"), size("consumer"), size("g")}; got != want || kept.offset != 50 {
			t.Errorf("%s: got %v members and the offset %d, want %v and 50", when, got, kept.offset, want)
		}
	}
	log = append(log, offsetRecord("classic", namedPartition{"t", 0}, offset{offset: 50, topic: topicNamed("t")}))
	addMembers("old")
	failOver("in the original", [3]int{2, 1, 1})
	s.apply(metadata.PartitionBegun{Topic: topicNamed(msg.OffsetsTopic), Beginning: msg.Beginning{Last: 1, End: int64(len(log))}})
	failOver("after the restore", [3]int{})
	addMembers("new")
	failOver("with new members", [3]int{2, 1, 1})
}
