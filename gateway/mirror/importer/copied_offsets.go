package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// A link records in the ledger which offsets it has copied. One that still has that value is the link's, and no consumer's: it
// follows the source, also backwards, and a switchover deletes it if the source has. Until then it stays, since a group that has moved here
// is deleted in the source, or expires there.

const offsetKind = "offsets"

// mark is an offset with the checksum of its metadata.
type mark [2]int64

func markOf(offset int64, metadata string) mark {
	return mark{offset, int64(crc32.ChecksumIEEE([]byte(metadata)))}
}

// copiedOffsets returns the values that offsets had when they were last equal in both clusters: by this cluster's ledger, and by that of
// the source, from before the link was reversed.
func (i *Importer) copiedOffsets(ctx context.Context) (map[sharePlace][]mark, error) {
	theirs, err := i.sourceEntries(ctx, offsetKind)
	if err != nil && !isDenial(err) {
		return nil, err
	}
	own, err := i.ledger.below(ctx, rulePrefix(offsetKind, i.sourceCluster))
	all := map[sharePlace][]mark{}
	for _, entries := range []map[string]string{own, theirs} {
		for name, value := range entries {
			topic, group, _ := strings.Cut(name, " ")
			for p, m := range parseMarks(value) {
				at := sharePlace{group, place{topic, p}}
				all[at] = append(all[at], m)
			}
		}
	}
	return all, err
}

// parseMarks returns the marks of an entry by partition, or none.
func parseMarks(value string) (marks map[int32]mark) {
	if json.Unmarshal([]byte(value), &marks) != nil || marks == nil {
		return map[int32]mark{}
	}
	return marks
}

// lastCopied returns the highest offset of some marks, or -1.
func lastCopied(marks []mark) int64 {
	last := int64(-1)
	for _, m := range marks {
		last = max(last, m[0])
	}
	return last
}

func (i *Importer) placeHere(c *Committed) sharePlace {
	return sharePlace{c.Group, place{i.here(c.Topic), c.Partition}}
}

// claimCopies lets the offsets of groups that were used here follow the source where they are still what the link has copied.
func (i *Importer) claimCopies(ctx context.Context, all []Committed) error {
	isStuck := func(c Committed) bool { return c.used && c.Here >= c.Source && !c.isEqual() }
	if i.Link == nil || !slices.ContainsFunc(all, isStuck) {
		return nil
	}
	copied, err := i.copiedOffsets(ctx)
	for n, c := range all {
		if isStuck(c) && slices.Contains(copied[i.placeHere(&c)], markOf(c.Here, c.metadataHere)) {
			all[n].used = false
		}
	}
	return err
}

// restoreOffsets commits again what was last copied in topics that a rewind has left without offsets. The records before that are here,
// while newer offsets wait until the link has caught up. A failover meanwhile would otherwise reset the groups.
func (i *Importer) restoreOffsets(ctx context.Context, s *snapshot, all []Committed) error {
	if i.Link == nil {
		return nil
	}
	ends := byPlace(i.Link.Rewound)
	lost := slices.DeleteFunc(slices.Clone(all), func(c Committed) bool { return c.Here >= 0 || i.Link.Rewound[c.Topic] == nil })
	if len(lost) == 0 {
		return nil
	}
	copied, err := i.copiedOffsets(ctx)
	earlier := &groupOffsets{groups: map[string][]Committed{}, isShare: s.offsets.isShare, listed: s.offsets.listed}
	for _, c := range lost {
		if last := lastCopied(copied[i.placeHere(&c)]); last >= 0 && last <= c.Source {
			c.Source, c.metadata = last, ""
			earlier.groups[c.Group] = append(earlier.groups[c.Group], c)
		}
	}
	return errors.Join(err, i.commitOffsets(ctx, &snapshot{offsets: earlier, ends: ends, taken: s.taken}))
}

// warnOfAhead names the groups whose own offsets keep the link from copying lower ones.
func (i *Importer) warnOfAhead(all []Committed) {
	var lines []string
	if groups := groupsAhead(all); groups != nil && i.Link != nil {
		lines = append(lines, fmt.Sprintf("group %s has read further here than in the source, and a switchover or a failover sets it "+
			"back; if it has moved here, delete it in the source, or leave it out with --exclude-group", SomeOf(groups)))
	}
	i.warn("groups that are ahead", lines...)
}

// groupsAhead returns the groups whose members have committed more here than in the source.
func groupsAhead(all []Committed) (groups []string) {
	for _, c := range all {
		if c.used && c.Here > c.Source {
			groups = append(groups, c.Group)
		}
	}
	return groups
}

// recordOffsets notes offsets as copied, and forgets those of groups that no longer exist here.
func (i *Importer) recordOffsets(ctx context.Context, found *groupOffsets, equal []Committed) error {
	if i.Link == nil {
		return nil
	}
	entries, err := i.ledger.load(ctx)
	if err != nil {
		return err
	}
	prefix, changes, marks := rulePrefix(offsetKind, i.sourceCluster), map[string]string{}, map[string]map[int32]mark{}
	for _, c := range equal {
		key := prefix + i.here(c.Topic) + " " + c.Group
		if marks[key] == nil {
			marks[key] = parseMarks(entries[key])
		}
		marks[key][c.Partition] = markOf(c.Source, c.metadata)
	}
	for key := range marks {
		if value, _ := json.Marshal(marks[key]); string(value) != entries[key] { // numbers always encode
			changes[key] = string(value)
		}
	}
	listHere := sync.OnceValues(func() (kadm.ListedGroups, error) { return kafkaclient.AllGroups(ctx, i.Target) })
	for key := range entries {
		name, ours := strings.CutPrefix(key, prefix)
		if _, group, _ := strings.Cut(name, " "); ours && !found.listed[group] {
			if here, err := listHere(); err == nil && here[group].Group == "" {
				changes[key] = ""
			}
		}
	}
	return i.ledger.store(ctx, changes)
}

// deleteOffsets deletes the copied offsets that the final snapshot of a switchover lacks.
func (i *Importer) deleteOffsets(ctx context.Context, s *snapshot) error {
	found := s.offsets
	copied, err := i.copiedOffsets(ctx)
	if err != nil {
		return err
	}
	stays, suspects := found.places(), map[string]bool{}
	isGone := func(group string, at place) bool {
		_, opens := s.ends[at]
		return opens && !stays[sharePlace{group, at}]
	}
	for at := range copied {
		if isGone(at.group, at.place) && i.copiesGroup(at.group) {
			suspects[at.group] = true
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	// The source also omits the offsets of groups and topics that it hides.
	_, hidden := i.sourceEnds(ctx, i.copied())
	listed, err := kafkaclient.AllGroups(ctx, i.Target)
	if err = errors.Join(err, hidden, i.checkGroupsShown(ctx)); err != nil {
		return err
	}
	isShare := func(group string) bool { return listed[group].ProtocolType == overview.ShareType }
	here, err := i.offsetsHere(ctx, sortedKeys(suspects), isShare)
	var kept []string
	for _, group := range sortedKeys(here) {
		gone, advanced, whole := kadm.TopicsSet{}, false, !found.listed[group]
		here[group].Each(func(o kadm.OffsetResponse) {
			at := place{o.Topic, o.Partition}
			if marks := copied[sharePlace{group, at}]; marks != nil && isGone(group, at) {
				gone.Add(o.Topic, o.Partition)
				advanced = advanced || !slices.ContainsFunc(marks, func(m mark) bool { return m[0] == o.At })
			} else {
				whole = false
			}
		})
		switch {
		case len(gone) == 0:
		case advanced || listed[group].State != "Empty":
			kept = append(kept, fmt.Sprintf("group %s was used here, and keeps offsets that the source has deleted", group))
		default:
			err = errors.Join(err, i.deleteOffsetsOf(ctx, group, gone, whole, isShare(group)))
		}
	}
	i.warn(kinds.DeletedOffsets.Name, kept...)
	return err
}

// deleteTestOffsets deletes what the groups of a switchover's final snapshot have committed only here, in partitions that they have not
// begun to read in the source. Those with members here keep their offsets.
func (i *Importer) deleteTestOffsets(ctx context.Context, s *snapshot) error {
	if len(s.offsets.groups) == 0 {
		return nil
	}
	listed, unlisted := kafkaclient.AllGroups(ctx, i.Target)
	copied, unmarked := i.copiedOffsets(ctx)
	if err := errors.Join(unlisted, unmarked); err != nil {
		return err
	}
	idle := *s.offsets
	idle.listed = map[string]bool{}
	for group := range idle.groups {
		if listed[group].State == "Empty" {
			idle.listed[group] = true
		}
	}
	opens := func(topic string) bool {
		_, exists := s.ends[place{topic, 0}]
		return exists
	}
	notes, err := i.deleteOwnOffsets(ctx, &idle, copied, opens)
	for _, note := range notes {
		i.Say(note)
	}
	return err
}

// deleteOffsetsOf deletes some offsets of a group here, or the whole group. A share group loses those of whole topics.
func (i *Importer) deleteOffsetsOf(ctx context.Context, group string, gone kadm.TopicsSet, whole, isShare bool) (err error) {
	switch {
	case whole:
		_, err = i.target.DeleteGroup(ctx, group)
	case isShare:
		err = anygroup.DeleteShareOffsets(ctx, i.target, group, gone.Topics()...)
	default:
		deleted, failed := anygroup.DeleteOffsets(ctx, i.target, group, gone)
		err = cmp.Or(failed, deleted.Error())
	}
	if err != nil {
		return fmt.Errorf("group %s: deleting offsets that the source no longer has: %w", group, err)
	}
	i.Say(fmt.Sprintf("deleted offsets of group %s that the source no longer has", group))
	return nil
}
