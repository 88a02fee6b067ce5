package importer

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// A link can't overwrite the offsets of a group that has members here, and does not lower those that members have committed. A test with
// the id of a production group would so make that group skip records after a failover. Therefore the link notes the source's offsets in the
// ledger, once the records that were written before them are here, and a failover restores them (set_back.go).
//
// A note lasts while the source has offsets of the group in the topic. A link with a prefix notes nothing, since its copies are there to be
// read.
const noteKind = "source offsets"

// note has the source's offsets of a group in a topic.
type note struct {
	// Copy is the id of the topic here. One that is copied anew may not have reached these offsets.
	Copy     msg.TopicID      `json:"copy"`
	Share    bool             `json:"share,omitempty"`
	Offsets  map[int32]int64  `json:"offsets"`
	Metadata map[int32][]byte `json:"metadata,omitempty"`
	// Apart is set only in the ledger. It has the partitions whose offset and metadata are in a note of their own.
	Apart []int32 `json:"apart,omitempty"`
	// Found is what a failover has found here, if it has to wait for the workers of a share group.
	Found map[int32]mark `json:"found,omitempty"`
}

// maxNoteBytes keeps a note far below max.message.bytes. A larger one is stored without its metadata, under the usual name "TOPIC GROUP",
// and each partition with metadata gets a note "TOPIC/PARTITION GROUP". These parts are written first and deleted last, and repeat the
// offset, so an interrupted write leaves no offset with the metadata of another.
const maxNoteBytes = 64 << 10

type groupTopic struct{ group, topic string }

type notes map[groupTopic]*note

func (all notes) has(c *Committed) bool {
	n := all[groupTopic{c.Group, c.Topic}]
	if n == nil {
		return false
	}
	offset, exists := n.Offsets[c.Partition]
	return exists && offset == c.Source
}

// encode returns "" for an empty note, which deletes it.
func (n *note) encode() string {
	if n == nil || len(n.Offsets)+len(n.Found) == 0 {
		return ""
	}
	value, _ := json.Marshal(n) // numbers and bytes always encode
	return string(value)
}

func (of groupTopic) name() string { return of.topic + " " + of.group }

func (of groupTopic) partName(p int32) string {
	return of.topic + "/" + strconv.Itoa(int(p)) + " " + of.group
}

// parseNoteName returns the note that an entry belongs to.
func parseNoteName(name string) (of groupTopic, isPart bool) {
	of.topic, of.group, _ = strings.Cut(name, " ")
	of.topic, _, isPart = strings.Cut(of.topic, "/")
	return of, isPart
}

// decodeNote returns nil for an invalid value.
func decodeNote(value string) *note {
	n := &note{Offsets: map[int32]int64{}, Metadata: map[int32][]byte{}}
	if json.Unmarshal([]byte(value), n) != nil || n.Offsets == nil || n.Metadata == nil {
		return nil
	}
	return n
}

func decodeNotes(entries map[string]string) notes {
	all := notes{}
	for name, value := range entries {
		of, isPart := parseNoteName(name)
		if isPart {
			continue
		}
		n := decodeNote(value)
		if n == nil {
			continue
		}
		for _, p := range n.Apart {
			if part := decodeNote(entries[of.partName(p)]); part != nil {
				maps.Copy(n.Offsets, part.Offsets)
				maps.Copy(n.Metadata, part.Metadata)
			}
		}
		all[of], n.Apart = n, nil
	}
	return all
}

// changesTo returns the entries that store some notes, in the order in which they must be written. Parts that are stored already are left
// out.
func (all notes) changesTo(stored map[string]string) []map[string]string {
	parts, heads, unused := map[string]string{}, map[string]string{}, map[string]string{}
	for of, n := range all {
		heads[of.name()] = n.encode()
		if len(heads[of.name()]) <= maxNoteBytes {
			continue
		}
		head := *n
		head.Metadata, head.Apart = nil, slices.Sorted(maps.Keys(n.Metadata))
		heads[of.name()] = head.encode()
		for p, metadata := range n.Metadata {
			part := note{Copy: n.Copy, Offsets: map[int32]int64{p: n.Offsets[p]}, Metadata: map[int32][]byte{p: metadata}}
			parts[of.partName(p)] = part.encode()
		}
	}
	for name, value := range stored {
		of, isPart := parseNoteName(name)
		if _, changes := all[of]; changes && isPart && parts[name] == "" {
			unused[name] = ""
		} else if parts[name] == value {
			delete(parts, name)
		}
	}
	return []map[string]string{parts, heads, unused}
}

func (i *Importer) loadNotes(ctx context.Context) (notes, error) {
	entries, err := i.ledger.below(ctx, rulePrefix(noteKind, i.sourceCluster))
	return decodeNotes(entries), err
}

// storeNotes deletes the notes that are nil.
func (i *Importer) storeNotes(ctx context.Context, changed notes) error {
	if len(changed) == 0 {
		return nil
	}
	prefix := rulePrefix(noteKind, i.sourceCluster)
	stored, err := i.ledger.below(ctx, prefix)
	if err != nil {
		return err
	}
	for _, step := range changed.changesTo(stored) {
		entries := map[string]string{}
		for name, value := range step {
			entries[prefix+name] = value
		}
		if err := i.ledger.store(ctx, entries); err != nil {
			return err
		}
	}
	return nil
}

// noteOffsets notes some offsets of the source, and returns all notes, or nil if it keeps none. In the topics of surveyed, it forgets the
// offsets that the source no longer has.
func (i *Importer) noteOffsets(ctx context.Context, found *groupOffsets, reached []Committed, surveyed map[string][]*partition) (notes,
	error) {
	if i.Link == nil || i.Link.Prefix != "" {
		return nil, nil
	}
	all, err := i.loadNotes(ctx)
	if err != nil {
		return nil, err
	}
	before, topics := map[groupTopic]string{}, byName(i.copied())
	for of, n := range all {
		before[of] = n.encode()
	}
	if found.complete && surveyed != nil {
		all.dropMissing(found, surveyed)
	}
	for _, c := range reached {
		if partitions := topics[c.Topic]; len(partitions) > 0 {
			all.add(&c, msg.TopicID(partitions[0].topic.places.Load().to.ID), found.isShare[c.Group])
		}
	}
	changed := maps.Clone(all)
	maps.DeleteFunc(changed, func(of groupTopic, n *note) bool { return n.encode() == before[of] })
	return all, i.storeNotes(ctx, changed)
}

func (all notes) add(c *Committed, id msg.TopicID, isShare bool) {
	of := groupTopic{c.Group, c.Topic}
	if all[of] == nil || all[of].Copy != id {
		all[of] = &note{Copy: id, Offsets: map[int32]int64{}, Metadata: map[int32][]byte{}}
	}
	n := all[of]
	n.Share, n.Found, n.Offsets[c.Partition], n.Metadata[c.Partition] = isShare, nil, c.Source, []byte(c.metadata)
	if c.metadata == "" {
		delete(n.Metadata, c.Partition)
	}
}

func (all notes) dropMissing(found *groupOffsets, surveyed map[string][]*partition) {
	stays := found.places()
	for of, n := range all {
		for p := range n.Offsets {
			if surveyed[of.topic] != nil && !stays[sharePlace{of.group, place{of.topic, p}}] {
				delete(n.Offsets, p)
				delete(n.Metadata, p)
			}
		}
		if surveyed[of.topic] != nil { // the failover was undone
			n.Found = nil
		}
	}
}

// notesOf returns the notes of the groups that the link copies, in some copies, which are given with their ids.
func (s *Standby) notesOf(ctx context.Context, copies map[string]msg.TopicID) (notes, error) {
	all, err := s.i.loadNotes(ctx)
	if len(all) > 0 {
		err = errors.Join(err, s.i.loadMovedGroups(ctx))
	}
	maps.DeleteFunc(all, func(of groupTopic, n *note) bool { return copies[of.topic] != n.Copy || !s.i.copiesGroup(of.group) })
	return all, err
}

// BusyGroups returns the groups that have members here, although the link copies their offsets in some copies.
func (s *Standby) BusyGroups(ctx context.Context, copies map[string]msg.TopicID) (busy []string, _ error) {
	all, err := s.notesOf(ctx, copies)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	listed, err := kafkaclient.AllGroups(ctx, s.i.Target)
	for of := range all {
		if hasMembers(listed[of.group]) {
			busy = append(busy, of.group)
		}
	}
	return busy, err
}

// ForgetOffsets deletes the notes of topics that become copies again. They date from before this cluster took their producers.
func (s *Standby) ForgetOffsets(ctx context.Context, topics map[string]bool) error {
	all, err := s.i.loadNotes(ctx)
	gone := notes{}
	for of := range all {
		if topics[of.topic] {
			gone[of] = nil
		}
	}
	return errors.Join(err, s.i.storeNotes(ctx, gone))
}
