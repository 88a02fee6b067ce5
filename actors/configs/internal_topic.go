package configs

import (
	"strconv"

	"github.com/troupe/troupe/actors/msg"
)

// coordinatorTopics holds the internal topics that store the state of coordinators. Each has its own broker configs,
// which begin with this prefix.
var coordinatorTopics = map[string]string{msg.OffsetsTopic: "offsets.topic.", msg.TransactionsTopic: "transaction.state.log."}

// coordinatorRecord is the maximum size of a record in such a topic. A group of ten thousand members takes several MiB.
const coordinatorRecord = 16 << 20

// minSegment is the minimum segment.bytes of a topic. Kafka allows smaller segments for the topics of coordinators.
const minSegment = 1 << 20

// InternalTopic says how an internal topic is created.
type InternalTopic struct {
	Partitions int32
	// Replicas is the replication factor, and Configured whether an operator has chosen it.
	Replicas   int16
	Configured bool
	Overrides  map[string]*string
}

// CoordinatorTopic returns how the topic of a kind of coordinators is created, based on a node's broker configs. It
// reports false for any other topic.
func CoordinatorTopic(name string, node Layers) (InternalTopic, bool) {
	prefix, ok := coordinatorTopics[name]
	if !ok {
		return InternalTopic{}, false
	}
	number := func(name string) (n int, configured bool) {
		v := Resolve(msg.BrokerResource, prefix+name, node)
		n, _ = strconv.Atoi(*v.Value) // parsed when it was set
		return n, v.Source != Default
	}
	set := func(v string) *string { return &v }
	partitions, _ := number("num.partitions")
	segment, _ := number("segment.bytes")
	replicas, configured := number("replication.factor")
	t := InternalTopic{Partitions: int32(partitions), Replicas: int16(replicas), Configured: configured, Overrides: map[string]*string{
		"cleanup.policy": set("compact"), "compression.type": set("producer"), "max.message.bytes": set(strconv.Itoa(coordinatorRecord)),
		"segment.bytes": set(strconv.Itoa(max(segment, minSegment))),
	}}
	if name == msg.TransactionsTopic {
		// A majority always has what is committed, so Kafka's default of 2 adds nothing.
		if inSync, configured := number("min.isr"); configured {
			t.Overrides["min.insync.replicas"] = set(strconv.Itoa(inSync))
		}
	}
	return t, true
}
