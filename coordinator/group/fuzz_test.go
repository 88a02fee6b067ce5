package group

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/wal/record"
)

// FuzzReplay replays arbitrary records of the offsets topic, and coordinates the group that they describe.
func FuzzReplay(f *testing.F) {
	k := newConsumer()
	m := &consumerMember{id: "m", topics: []string{"t"}, pattern: stringPointer("t+"), assigned: assignment{topicNamed("t"): {0, 3}},
		revoking: assignment{topicNamed("u"): {1}},
		classic:  &classicMember{protocols: []msg.GroupProtocol{{Name: "range", Metadata: subscriptionTo([]string{"t"}, nil)}}}}
	k.members.add("m", m)
	consumers := &group{id: "g", kind: k}
	old := &group{id: "g", kind: &classic{protocolType: "consumer", protocol: "range", leader: "m"}}
	old.classic().admit(&member{id: "m", instance: stringPointer("i"), protocols: m.classic.protocols, assignment: []byte("x")})
	for _, r := range []record.Record{
		offsetRecord("g", namedPartition{"t", 1}, offset{offset: 5, epoch: 1, metadata: "note", expires: -1}),
		offsetRecord("g", namedPartition{"t", 1}, offset{offset: 5, expires: 7}),
		offsetRecord("g", namedPartition{"t", 1}, offset{offset: 5, metadata: "note", topic: topicNamed("t"), expires: -1}),
		offsetTombstone("g", namedPartition{"t", 1}), classicRecord(old), classicTombstone("g"), consumerRecord(consumers),
		targetRecord(consumers), memberRecord("g", &consumerMember{id: "m", thread: &thread{}}),
		{Key: keyOf(topologyKey, "g"), Value: encodeTopology((&testThread{process: "p"}).heartbeat().Topology)},
		memberRecord("g", m), currentRecord("g", m), targetMemberRecord("g", "m", m.assigned), tombstone(memberKeyOf(memberKey, "g", "m")),
	} {
		f.Add([]byte(r.Key), r.Value, r.Value == nil)
	}
	f.Fuzz(func(t *testing.T, key, value []byte, gone bool) {
		if gone {
			value = nil
		}
		// A name of one byte gets an entry in maps and lists. A member's pattern is compiled.
		limit := 256*(len(key)+len(value)) + 32<<10
		if bytes.HasPrefix(key, []byte{0, memberKey}) {
			limit += maxPatternMemory
		}
		fuzzing.CheckMemory(t, limit, func() {
			c := newCore(&countingRandom{})
			if err := c.replay(record.Record{Key: key, Value: value}); err != nil {
				return
			}
			c.finishLoading(startTime)
			c.Tick(startTime.Add(time.Hour))
		})
	})
}

// FuzzSubscription reads what clients send as their subscription, and as the assignment that they make.
func FuzzSubscription(f *testing.F) {
	f.Add(subscriptionTo([]string{"t", "u"}, []msg.CommittedOffset{{Topic: "t", Partition: 3}}))
	f.Add(encodeAssignment(1, []ownedTopic{{"t", []int32{0, 1}}}))
	f.Add([]byte{0, 3, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 7, 0, 1, 'r'})
	f.Fuzz(func(t *testing.T, b []byte) {
		// An empty name of 2 bytes appends 16 to a list, and a topic without partitions, of 6 bytes, appends 40.
		fuzzing.CheckMemory(t, 96*len(b)+1<<10, func() {
			_, _ = parseSubscription(b)
			_, _ = parseAssignment(b)
		})
		if s, err := parseSubscription(b); err == nil && len(s.topics)*2 > len(b) {
			t.Fatalf("%d topics out of %d bytes", len(s.topics), len(b))
		}
		if a, err := parseAssignment(b); err == nil && len(b) > 0 {
			again, err := parseAssignment(encodeAssignment(0, a))
			if err != nil || !slices.EqualFunc(a, again,
				func(a, b ownedTopic) bool { return a.topic == b.topic && slices.Equal(a.partitions, b.partitions) }) {
				t.Fatalf("%v was written as what reads as %v, %v", a, again, err)
			}
		}
	})
}

// FuzzPattern compiles what clients send as a pattern.
func FuzzPattern(f *testing.F) {
	for _, p := range []string{"t.*", "[", "(a{1000}){1000}", "(?i)x|y", "a)|(b", "(.{0,1000}){9}"} {
		f.Add(p, "topic")
	}
	f.Fuzz(func(t *testing.T, pattern, topic string) {
		fuzzing.CheckMemory(t, maxPatternMemory, func() { _, _ = compile(pattern) })
		p, err := compile(pattern)
		if err != nil {
			return
		}
		p.unmatched = []string{topic}
		for slice := matchBudget; !p.match(&slice); slice = matchBudget {
		}
		if want := p.re.MatchString(topic); p.has(topic) != want {
			t.Fatalf("%q matches %q: %v, want %v", pattern, topic, !want, want)
		}
	})
}
