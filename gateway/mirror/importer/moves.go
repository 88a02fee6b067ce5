package importer

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// Move records that an application has left the source (gateway/mirror/waves). Imports and links both find it in the links' ledger, which
// outlasts them.
type Move struct {
	Name  string    `json:"name"`
	State MoveState `json:"state"`
	// Link has copied the application's topics and input. It is "" for an import.
	Link             string                `json:"link,omitempty"`
	Topics           map[string]MovedTopic `json:"topics,omitempty"`
	Groups           []string              `json:"groups,omitempty"`
	TransactionalIDs []string              `json:"transactional_ids,omitempty"`
	// Offsets are those that the way back has to carry.
	Offsets []Translation `json:"offsets,omitempty"`
	// Deleted are the topics that the way back leaves out, since one of the clusters has deleted what had moved.
	Deleted []string `json:"deleted,omitempty"`
	// Aborted has what interrupted runs of the way back have left in the source, by TOPIC:PARTITION.
	Aborted map[string]Aborted `json:"aborted,omitempty"`
	// Discarded has, by TOPIC:PARTITION, the source's offset of saved progress that is ignored because a disk was rolled back.
	Discarded map[string]int64 `json:"discarded,omitempty"`
}

// Aborted counts the records of aborted transactions before the offset End.
type Aborted struct {
	Records int64 `json:"records"`
	End     int64 `json:"end"`
}

// MoveState says where an application is.
type MoveState string

// The states, in their order. The source leads its groups only in the last one, and its ACLs also in the first.
const (
	Moving MoveState = "moving"
	Moved  MoveState = "moved"
	// MovingBack lasts until the source has all records and offsets, and Rewinding until the copies follow it again.
	MovingBack MoveState = "moving back"
	Rewinding  MoveState = "rewinding"
	MovedBack  MoveState = "moved back"
)

// MovedTopic is a topic that an application writes.
type MovedTopic struct {
	// ID is that of the topic here, and Shared has the offsets at which its partitions ended in both clusters.
	ID     msg.TopicID `json:"id"`
	Shared []int64     `json:"shared"`
	// Returned has the offsets here up to which the source has got the records back, once it has got all.
	Returned []int64 `json:"returned,omitempty"`
	// Written has the offsets at which these records end in the source.
	Written []int64 `json:"written,omitempty"`
}

// SharedIn returns 0 for a partition that was added after the move.
func (t MovedTopic) SharedIn(partition int32) int64 {
	if int(partition) >= len(t.Shared) {
		return 0
	}
	return t.Shared[partition]
}

// Translation is the position of a group in a partition. Its names in JSON are short, as a Move has to fit into one record.
type Translation struct {
	Group     string `json:"g"`
	Share     bool   `json:"share,omitempty"`
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	Here      int64  `json:"h"`
	Source    int64  `json:"s"`
	Metadata  []byte `json:"m,omitempty"`
}

// ProgressPrefix begins the transactional id with which an application's records are written back, and the group that has the progress.
const ProgressPrefix = "troupe-migrate-"

const moveKind = "moves"

// Moves returns the applications that have ever moved from the source, sorted by name.
func (i *Importer) Moves(ctx context.Context) ([]Move, error) {
	entries, err := i.moves.below(ctx, rulePrefix(moveKind, i.sourceCluster))
	all := make([]Move, len(entries))
	for n, name := range sortedKeys(entries) {
		if err := json.Unmarshal([]byte(entries[name]), &all[n]); err != nil {
			return nil, fmt.Errorf("the entry of application %q in topic %s is corrupt: %w", name, linkLedger, err)
		}
	}
	return all, err
}

// StoreMove records a move, or forgets one that has no State.
func (i *Importer) StoreMove(ctx context.Context, m *Move) error {
	var value []byte
	if m.State != "" {
		value, _ = json.Marshal(m) // strings and numbers always encode
	}
	return i.moves.store(ctx, map[string]string{rulePrefix(moveKind, i.sourceCluster) + m.Name: string(value)})
}
