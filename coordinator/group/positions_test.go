package group

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

func TestCopyOfALogHasTheCommittedPositionsInATopic(t *testing.T) {
	s := newShareTest(t, 2)
	if err := s.save(s.load(0), 1, 10); err != nil {
		t.Fatal(err)
	}
	at, id := namedPartition{"t", 1}, topicNamed("t")
	commit := func(group string, to int64, topic msg.TopicID) record.Batch {
		return record.Build([]record.Record{offsetRecord(group, at, offset{offset: to, topic: topic, metadata: "m", expires: -1})}, s.now)
	}
	c := NewCopy()
	for _, b := range append(s.log, commit("billing", 5, id), commit("billing", 6, id), commit("of-an-earlier-topic", 7, topicNamed("old")),
		commit("deleted", 8, id), record.Build([]record.Record{offsetTombstone("deleted", at)}, s.now)) {
		c.Replay(b)
	}
	got := ""
	for _, p := range c.PositionsIn(&metadata.Topic{ID: id, Name: "t", Partitions: make([]metadata.Partition, 3)}) {
		for _, o := range p.Offsets {
			got += fmt.Sprintf("%s %t %d@%d %q; ", p.Group, p.Share, o.Partition, o.Offset, o.Metadata)
		}
	}
	if want := `billing false 1@6 "m"; g true 0@10 ""; g true 2@0 ""; `; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
