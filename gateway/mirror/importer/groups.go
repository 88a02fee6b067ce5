package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// Committed is a committed offset of a consumer group, or a start offset of a share group. Here is -1 if there is none in the target.
type Committed struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Source    int64  `json:"source"`
	Here      int64  `json:"here"`

	// For a share group, the metadata is its whole state. Both are "" if that is not copied.
	metadata, metadataHere string
	// used is set if the group has had members here, unless the offset is still one that a link has copied.
	used bool
	// busy is set if the group has members here.
	busy bool
}

// groupOffsets is what the clusters say about the groups' offsets in the copied topics.
type groupOffsets struct {
	// groups are the groups with such offsets, by name.
	groups map[string][]Committed
	// active are groups that have members in the source, share those whose start offsets it has no API for.
	active, share []string
	// bare are the share groups whose finished jobs are not copied.
	bare []string
	// isShare has all share groups.
	isShare map[string]bool
	// listed has all groups, and elsewhere those that have, or may have, offsets in other topics. It is nil if listing has failed.
	listed, elsewhere map[string]bool
	// complete is set if nothing has failed.
	complete bool
}

// places returns where the groups have offsets.
func (g *groupOffsets) places() map[sharePlace]bool {
	all := map[sharePlace]bool{}
	for group, offsets := range g.groups {
		for _, c := range offsets {
			all[sharePlace{group, place{c.Topic, c.Partition}}] = true
		}
	}
	return all
}

func (i *Importer) copiesGroup(group string) bool {
	return i.Offsets && (i.ExcludesGroup == nil || !i.ExcludesGroup(group)) && !i.hasMoved(group) &&
		!strings.HasPrefix(group, ProgressPrefix)
}

// groupBatch is how many groups one request asks for.
const groupBatch = 200

// sourceOffsets returns the offsets that groups have committed for topics in the source. The error names what is missing from them.
func (i *Importer) sourceOffsets(ctx context.Context, wanted func(topic string) bool) (*groupOffsets, error) {
	found := &groupOffsets{groups: map[string][]Committed{}, isShare: map[string]bool{}, listed: map[string]bool{}}
	if err := i.loadMovedGroups(ctx); err != nil {
		return found, err
	}
	groups, listErr := kafkaclient.AllGroups(ctx, i.sourceClient)
	if listErr != nil {
		listErr = fmt.Errorf("listing the groups of the source: %w", i.from.explain(listErr, "Describe on the cluster"))
	}
	var names []string
	for _, g := range groups.Sorted() {
		found.listed[g.Group] = true
		switch {
		case !i.copiesGroup(g.Group):
		case g.ProtocolType == overview.ShareType:
			found.isShare[g.Group] = true
		default:
			names = append(names, g.Group)
		}
	}
	fetched, err := fetchOffsets(ctx, i.from, i.source, names)
	var errShares error
	found.share, found.bare, errShares = i.fetchStarts(ctx, i.from, sortedKeys(found.isShare), wanted, fetched)
	if unconfirmed := i.confirm(ctx); unconfirmed != nil {
		return found, unconfirmed
	}
	if found.share != nil {
		i.warn(kinds.Queues.Name, fmt.Sprintf("share group %s is left out, as the source does not tell its offsets: %v",
			SomeOf(found.share), overview.ErrNoShareAPI))
	}
	elsewhere := maps.Clone(found.listed)
	if listErr == nil {
		found.elsewhere = elsewhere
	}
	for _, name := range sortedKeys(fetched) {
		delete(elsewhere, name)
		for _, o := range fetched[name].Sorted() {
			if wanted(o.Topic) && o.At >= 0 {
				found.groups[name] = append(found.groups[name],
					Committed{Group: name, Topic: o.Topic, Partition: o.Partition, Source: o.At, Here: -1, metadata: o.Metadata})
			} else if o.At >= 0 {
				elsewhere[name] = true
			}
		}
		if state := groups[name].State; found.groups[name] != nil && state != "Empty" && state != "" {
			found.active = append(found.active, name)
		}
	}
	err = errors.Join(listErr, err, errShares)
	found.complete = err == nil
	return found, err
}

// compareOffsets adds what this cluster has to the offsets of the source, and returns them sorted by group. It leaves out the groups
// that the error names.
func (i *Importer) compareOffsets(ctx context.Context, found *groupOffsets) (all []Committed, err error) {
	if len(found.groups) == 0 {
		return nil, nil
	}
	groups, err := kafkaclient.AllGroups(ctx, i.Target)
	if err != nil {
		return nil, fmt.Errorf("listing the groups of this cluster: %w", err)
	}
	names := sortedKeys(found.groups)
	fetched, err := i.offsetsHere(ctx, names, func(group string) bool { return found.isShare[group] })
	for _, name := range names {
		here, ok := fetched[name]
		if !ok {
			continue
		}
		for _, c := range found.groups[name] {
			if o, ok := here.Lookup(i.here(c.Topic), c.Partition); ok {
				c.Here, c.metadataHere = o.At, o.Metadata
			}
			if found.isShare[name] && c.metadata == "" {
				c.metadataHere = ""
			}
			if c.used = groups[name].ProtocolType != ""; found.isShare[name] {
				c.used = i.starts.usedHere(&c, i.here(c.Topic))
			}
			c.busy = hasMembers(groups[name])
			all = append(all, c)
		}
	}
	return all, errors.Join(err, i.claimCopies(ctx, all))
}

func hasMembers(g kadm.ListedGroup) bool {
	return g.State != "" && g.State != "Empty" && g.State != "Dead"
}

// offsetsHere returns the offsets that groups have in this cluster. It leaves out those that the error names.
func (i *Importer) offsetsHere(ctx context.Context, groups []string, isShare func(string) bool) (map[string]kadm.OffsetResponses, error) {
	shares := slices.DeleteFunc(slices.Clone(groups), func(name string) bool { return !isShare(name) })
	fetched, err := fetchOffsets(ctx, i.to, i.target, slices.DeleteFunc(slices.Clone(groups), isShare))
	_, _, errShares := i.fetchStarts(ctx, i.to, shares, func(string) bool { return false }, fetched)
	return fetched, errors.Join(err, errShares)
}

// fetchOffsets returns the offsets of the groups that can be read, and an error that names the others.
func fetchOffsets(ctx context.Context, c *cluster, admin *kadm.Client, groups []string) (map[string]kadm.OffsetResponses, error) {
	all := map[string]kadm.OffsetResponses{}
	failed := groupErrors{}
	for some := range slices.Chunk(groups, groupBatch) {
		fetched := admin.FetchManyOffsets(ctx, some...)
		for _, name := range some {
			r, ok := fetched[name]
			err := r.Err
			if !ok {
				err = errors.New("the response does not have the group")
			} else if err == nil {
				err = r.Fetched.Error()
			}
			if err == nil || errors.Is(err, kerr.GroupIDNotFound) {
				all[name] = r.Fetched
			} else {
				failed.add(name, c.explain(err, "Describe on the group"))
			}
		}
	}
	return all, failed.join("reading the offsets in " + c.name)
}

// groupErrors are the groups for which something has failed, by the text of the error.
type groupErrors map[string]groupError

type groupError struct {
	cause  error
	groups []string
}

func (g groupErrors) add(group string, err error) {
	g[err.Error()] = groupError{err, append(g[err.Error()].groups, group)}
}

func (g groupErrors) groups() (all []string) {
	for _, failed := range g {
		all = append(all, failed.groups...)
	}
	return all
}

func (g groupErrors) join(doing string) (all error) {
	for _, cause := range sortedKeys(g) {
		all = errors.Join(all, fmt.Errorf("group %s: %s: %w", SomeOf(g[cause].groups), doing, g[cause].cause))
	}
	return all
}
