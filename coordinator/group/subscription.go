package group

import "errors"

// The subscription of a member of protocol type "consumer", versions 0 to 3 (Kafka's ConsumerProtocolSubscription):
//
//	int16   version
//	array   topics, strings
//	bytes   user data               null: none
//	array   owned partitions        (from version 1)
//	  string  topic
//	  array   partitions, int32
//	int32   generation, -1: none    (from version 2)
//	string  rack                    (from version 3)  null: none
//
// Newer versions have additional fields at the end, which are ignored.
type subscription struct {
	version    int16
	topics     []string
	owned      []ownedTopic
	generation int32
	rack       *string
}

type ownedTopic struct {
	topic      string
	partitions []int32
}

// parseSubscription accepts a subscription whose last fields are missing. Some clients send less than their version
// requires.
func parseSubscription(b []byte) (subscription, error) {
	r := newReader(b)
	s := subscription{version: r.Int16(), generation: -1}
	for n := r.count(2); n > 0; n-- {
		s.topics = append(s.topics, r.string())
	}
	if !r.Ok() {
		return subscription{}, r.Complete()
	}
	if s.version < 0 {
		return subscription{}, errors.New("its version is negative")
	}
	r.bytes()
	if s.version >= 1 {
		s.owned = readOwned(&r)
	}
	if s.version >= 2 && r.Ok() {
		s.generation = r.Int32()
	}
	if s.version >= 3 && r.Ok() {
		s.rack = r.nullable()
	}
	if !r.Ok() {
		return subscription{version: 0, topics: s.topics, generation: -1}, nil
	}
	return s, nil
}

func readOwned(r *reader) []ownedTopic {
	var all []ownedTopic
	for n := r.count(6); n > 0 && r.Ok(); n-- {
		t := ownedTopic{topic: r.string()}
		for m := r.count(4); m > 0; m-- {
			t.partitions = append(t.partitions, r.Int32())
		}
		all = append(all, t)
	}
	return all
}

// parseAssignment reads an assignment written by encodeAssignment or by a client. Empty input is an empty assignment.
func parseAssignment(b []byte) ([]ownedTopic, error) {
	if len(b) == 0 {
		return nil, nil
	}
	r := newReader(b)
	r.Int16()
	topics := readOwned(&r)
	return topics, r.Complete()
}

// encodeAssignment encodes the assignment of a member of protocol type "consumer" (ConsumerProtocolAssignment):
//
//	int16   version
//	array   topics
//	  string  topic
//	  array   partitions, int32
//	bytes   user data, null
func encodeAssignment(version int16, topics []ownedTopic) []byte {
	w := make(writer, 0, 64)
	w.int16(version)
	w.int32(int32(len(topics)))
	for _, t := range topics {
		w.string(t.topic)
		w.int32(int32(len(t.partitions)))
		for _, p := range t.partitions {
			w.int32(p)
		}
	}
	w.int32(-1)
	return w
}
