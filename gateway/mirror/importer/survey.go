package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/wal/record"
)

// Topic is a topic of the source with its copy.
type Topic struct {
	State        State
	Source, Here kadm.TopicDetail
	// Link is the link that has the copy, or "".
	Link string
	// Compacted is set if either cluster compacts it.
	Compacted bool
	Configs   []ConfigDifference
	// DelayTarget is the topic to which the original delivers delayed records, or "".
	DelayTarget string
	// Err is why a cluster does not describe it. Nothing else is set then.
	Err error
}

// Topics returns the selected topics by name.
func (i *Importer) Topics(ctx context.Context) (map[string]Topic, error) {
	plans, err := i.planAll(ctx)
	all := map[string]Topic{}
	for _, p := range plans {
		all[p.name] = Topic{State: p.state, Source: p.from, Here: p.to, Link: p.owner, Compacted: p.policy.compacts, Configs: p.differ,
			DelayTarget: p.delayTarget, Err: p.err}
	}
	return all, err
}

// TargetCluster returns the id of this cluster.
func (i *Importer) TargetCluster() string { return i.targetCluster }

// Hidden describes the topics and groups that the source may not list.
func (i *Importer) Hidden(ctx context.Context) []string { return i.unlisted(ctx) }

// Usage has the topics that a client writes, and the groups that it uses.
type Usage struct{ Topics, Groups []string }

// Principals returns what the source's ACLs grant to each principal, among some resources. Wildcards don't count.
func (i *Importer) Principals(ctx context.Context, among Usage) (map[string]Usage, error) {
	acls, err := describeACLs(ctx, i.sourceClient)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		return nil, fmt.Errorf("requesting the ACLs of the source: %w", i.from.explain(err, "Describe on the cluster"))
	}
	all := map[string]Usage{}
	for _, a := range identifying(acls) {
		u, misses := all[a.principal], func(name string) bool { return !a.matches(name) }
		if a.resource == topicResource {
			u.Topics = append(u.Topics, slices.DeleteFunc(slices.Clone(among.Topics), misses)...)
		} else {
			u.Groups = append(u.Groups, slices.DeleteFunc(slices.Clone(among.Groups), misses)...)
		}
		all[a.principal] = u
	}
	return all, nil
}

// Log reads a partition in one of the clusters.
type Log struct{ log partitionLog }

// Logs returns a partition in both clusters.
func (i *Importer) Logs(t *Topic, partition int32) (source, here Log) {
	c := i.comparison(i.sourceClient, &places{from: t.Source, to: t.Here}, partition)
	return Log{c.source}, Log{c.here}
}

// Each visits the committed records from an offset up to end, which must be stable. It stops at the first error. holes reports whether
// retention or compaction has removed any of them.
func (l Log) Each(ctx context.Context, from, end int64, visit func(*record.Record) error) (holes bool, _ error) {
	c := newCursor(l.log, from, nil)
	for c.next < end {
		if err := c.fetch(ctx, end); err != nil {
			return false, err
		}
		for _, b := range c.batches {
			for r, err := range b.Records() {
				if err == nil && r.Offset >= max(from, c.start) && r.Offset < end {
					err = visit(&r)
				}
				if err != nil {
					return false, err
				}
			}
		}
	}
	return c.hole < end, nil
}

// StoredBytes returns the size of the batches that have the committed records from an offset up to end, which must be stable.
func (l Log) StoredBytes(ctx context.Context, from, end int64) (size int64, _ error) {
	for c := newCursor(l.log, from, nil); c.next < end; {
		if err := c.fetch(ctx, end); err != nil {
			return 0, err
		}
		for _, b := range c.batches {
			size += int64(len(b))
		}
	}
	return size, nil
}

// Start returns the log start offset.
func (l Log) Start(ctx context.Context) (int64, error) {
	start, _, err := l.log.bounds(ctx)
	return start, err
}

// CountAborted counts from an offset at least up to end, which must be stable.
func (l Log) CountAborted(ctx context.Context, from, end int64) (_ Aborted, err error) {
	c := newCursor(l.log, from, nil)
	for c.next < end && err == nil {
		err = c.fetch(ctx, end)
	}
	return Aborted{Records: c.aborted, End: c.next}, err
}
