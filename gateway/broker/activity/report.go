package activity

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// maxListed bounds the topics in a report, and its partitions.
	maxListed = 1000
	// maxReportBytes keeps a report within a message between nodes. A larger one loses its least active clients.
	maxReportBytes = 2 << 20
)

// Report is what a node has counted in the window. Nodes exchange it as JSON, so fields can be added, and none can change.
type Report struct {
	// Samples is less than Window at the beginning of a measurement. Seconds is the time that they cover.
	Samples int
	Seconds float64
	// Node has the slow requests.
	Node    Counts
	Clients []Usage
	// Topics and Partitions are those with the most bytes. No other topic has more than Unlisted.
	Topics, Partitions []Traffic
	Unlisted           int64
}

// Usage is what was counted for a client, or for an inbox. An inbox has a Client if that is connected to the node.
type Usage struct {
	Client *Client `json:",omitempty"`
	Inbox  Inbox   `json:",omitempty"`
	Counts Counts
	// Seen has a bit for each sample in which a count has grown, the latest in the lowest bit.
	Seen [Kinds]uint8
	// Targets are partitions that have got at least so many records in one sample.
	Targets map[Target]uint32 `json:",omitempty"`
}

// Traffic is that of a partition, or of all partitions of a topic on the node.
type Traffic struct {
	msg.PartitionTraffic
	// Seen has a bit for each sample in which records were appended.
	Seen uint8
}

func (t *Traffic) bytes() int64 { return t.BytesIn + t.BytesOut }

func (c *Counters) usage() (u Usage) {
	for age := range c.window {
		for what, n := range &c.window[age] {
			if n > 0 {
				u.Counts[what] += n
				u.Seen[what] |= 1 << age
			}
		}
	}
	if u.Counts[Records] == 0 {
		return u
	}
	u.Targets = map[Target]uint32{}
	for _, vote := range c.lastTargets {
		if lead := uint32(vote); lead > 0 {
			u.Targets[Target(vote>>32)] = lead
		}
	}
	return u
}

func (s *measurement) report() *Report {
	r := &Report{Samples: min(s.samples, Window), Node: s.node.usage().Counts}
	for _, length := range s.lengths {
		r.Seconds += length.Seconds()
	}
	for key, c := range s.clients.all.Range {
		if u := c.(*Counters).usage(); u.Counts != (Counts{}) {
			u.Client = new(key.(Client))
			r.Clients = append(r.Clients, u)
		}
	}
	for key, c := range s.inboxes.all.Range {
		u := c.(*Counters).usage()
		u.Client, u.Inbox = c.(*Counters).owner.Load(), key.(Inbox)
		r.Clients = append(r.Clients, u)
	}
	r.Partitions, _ = s.busiest(func(p msg.TopicPartition) msg.TopicPartition { return p })
	r.Topics, r.Unlisted = s.busiest(func(p msg.TopicPartition) msg.TopicPartition { return msg.TopicPartition{Topic: p.Topic} })
	return r
}

// busiest adds up the traffic of the window by a key. unlisted is the most bytes of a sum that is left out.
func (s *measurement) busiest(keyOf func(msg.TopicPartition) msg.TopicPartition) (sums []Traffic, unlisted int64) {
	index := map[msg.TopicPartition]int{}
	for age, sample := range s.partitions {
		for _, p := range sample {
			key := keyOf(p.ID)
			at, known := index[key]
			if !known {
				at, index[key] = len(sums), len(sums)
				sums = append(sums, Traffic{PartitionTraffic: msg.PartitionTraffic{ID: key}})
			}
			sums[at].Add(p)
			if p.RecordsIn > 0 {
				sums[at].Seen |= 1 << age
			}
		}
	}
	if len(sums) <= maxListed {
		return sums, 0
	}
	slices.SortFunc(sums, func(a, b Traffic) int { return cmp.Compare(b.bytes(), a.bytes()) })
	return sums[:maxListed], sums[maxListed].bytes()
}

func (r *Report) encode() []byte {
	for {
		text, _ := json.Marshal(r) // it has nothing that could fail
		if len(text) <= maxReportBytes {
			return text
		}
		slices.SortFunc(r.Clients, func(a, b Usage) int {
			return cmp.Compare(b.Counts[Requests]+b.Counts[Batches], a.Counts[Requests]+a.Counts[Batches])
		})
		r.Clients = r.Clients[:len(r.Clients)*2/3]
	}
}
