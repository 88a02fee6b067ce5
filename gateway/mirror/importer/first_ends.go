package importer

import (
	"context"
	"encoding/json"

	"github.com/troupe/troupe/actors/msg"
)

// Producers choose timestamps, so only its offsets prove that a source has got records after a failover. A link therefore keeps in its
// ledger where each original ended when it was first reached again. The next failover of the topic outdates that entry.
const firstEndsKind = "first ends"

type firstEnds struct {
	FailoverTime int64   `json:"failover_time"`
	Ends         []int64 `json:"ends"`
}

// FirstEnds returns what StoreFirstEnds has stored for these failovers, by the names of the topics here.
func (s *Standby) FirstEnds(ctx context.Context, opened map[string]msg.LinkTopic) (map[string][]int64, error) {
	entries, err := s.i.ledger.below(ctx, rulePrefix(firstEndsKind, s.i.sourceCluster))
	ends := map[string][]int64{}
	for name, t := range opened {
		var entry firstEnds
		if json.Unmarshal([]byte(entries[name]), &entry) == nil && entry.FailoverTime == t.FailoverTime {
			ends[name] = entry.Ends
		}
	}
	return ends, err
}

// StoreFirstEnds records the ends of the originals of some opened topics.
func (s *Standby) StoreFirstEnds(ctx context.Context, opened map[string]msg.LinkTopic, ends map[string][]int64) error {
	entries := map[string]string{}
	for name, offsets := range ends {
		value, _ := json.Marshal(firstEnds{opened[name].FailoverTime, offsets}) // numbers always encode
		entries[rulePrefix(firstEndsKind, s.i.sourceCluster)+name] = string(value)
	}
	return s.i.ledger.store(ctx, entries)
}
