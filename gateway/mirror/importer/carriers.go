package importer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// carrier reads some kinds of state in both clusters, compares them, and writes or deletes what differs here. What it can't make equal,
// and what would otherwise block a switchover for good, it names with Importer.warn.
type carrier struct {
	// name is that of its problems.
	name   string
	kinds  []*kinds.Kind
	wanted bool
	// follow runs at each sync. It is nil if lanes and refreshes do that work.
	follow func(context.Context) error
	// settle runs instead before the topics open, unless it is nil. ends are the final ends of their partitions.
	settle func(ctx context.Context, ends map[string][]int64) error
	// late is set if it needs the results of those that are not.
	late bool
	// remedy is how an import can finish in spite of an error. An optional carrier never keeps it from that.
	remedy   string
	optional bool
	// rules is nil unless the ledger records what it has copied of the kind.
	rules ledgered
}

// ledgered is a ruleKind.
type ledgered interface {
	keepChanges(ctx context.Context, i *Importer, dryRun bool) ([]string, error)
}

func (i *Importer) carriers() []carrier {
	of := func(all ...*kinds.Kind) []*kinds.Kind { return all }
	return []carrier{
		{name: "topics", kinds: of(kinds.Records, kinds.Topics, kinds.TopicConfigs, kinds.Indexes, kinds.Delays, kinds.Schemas),
			wanted: true, settle: i.settleConfigs},
		{name: "offsets of groups", kinds: of(kinds.Offsets, kinds.DeletedOffsets, kinds.Queues, kinds.Jobs), wanted: i.Offsets,
			follow: i.followOffsets, settle: i.settleOffsets, remedy: ", or leave groups out with --exclude-group"},
		{name: "groups", wanted: i.Offsets && i.Link != nil, follow: i.checkGroupsShown},
		{name: aclKind, kinds: of(kinds.ACLs), wanted: i.ACLs, follow: i.copyACLs, rules: i.acls(), remedy: ", or add --skip acls"},
		{name: quotaKind, kinds: of(kinds.Quotas), wanted: i.Quotas, follow: i.copyQuotas, rules: i.quotas(), optional: true},
		{name: userKind, kinds: of(kinds.Users), wanted: i.copiesUsers(), follow: i.copyUsers, rules: i.users()},
		// A dead-letter topic must accept dead letters before a group names it, and cleanup.policy must allow deleting records.
		{name: groupConfigKind, kinds: of(kinds.GroupConfigs), wanted: i.Offsets, follow: i.copyGroupConfigs, settle: i.settleGroupConfigs,
			rules: i.groupConfigs(), late: true, optional: true, remedy: ", or add --accept-loss"},
		{name: "log start offsets", kinds: of(kinds.LogStarts), wanted: true, follow: i.reportMissing, settle: i.settleLogStarts,
			late: true},
	}
}

// operation returns the column of the table that applies while it copies.
func (i *Importer) operation() kinds.Operation {
	if i.Link == nil {
		return kinds.Import
	}
	return kinds.Link
}

// syncEvery is how often an import copies what changes beside the records.
const syncEvery = 15 * time.Second

func (i *Importer) sync(ctx context.Context) {
	for _, c := range i.carriers() {
		var err error
		if c.wanted && c.follow != nil && i.coordinates() && ctx.Err() == nil {
			err = c.follow(ctx)
		}
		i.problem(c.name, err)
	}
}

// Settle compares every kind for the last time, and makes it equal. The source must have no open transaction in these topics, and the
// copies must have reached its ends, which must not change any more. It is safe to call during Copy.
func (i *Importer) Settle(ctx context.Context, ends map[string][]int64) error {
	all := i.carriers()
	failures := make([]error, len(all))
	for _, late := range []bool{false, true} {
		var work sync.WaitGroup
		for n := range all {
			if c := &all[n]; c.wanted && c.late == late {
				work.Go(func() { failures[n] = i.settle(ctx, c, ends) })
			}
		}
		work.Wait()
	}
	return errors.Join(failures...)
}

func (i *Importer) settle(ctx context.Context, c *carrier, ends map[string][]int64) (err error) {
	if c.settle != nil {
		err = c.settle(ctx, ends)
	} else {
		err = c.follow(ctx)
	}
	switch {
	case err == nil:
		return nil
	case i.Link != nil:
		return fmt.Errorf("%s: %w", c.name, err)
	case c.optional && !i.wouldDropJobs(err):
		i.Say(err.Error())
		return nil
	}
	return fmt.Errorf("%w; run the command again when that is corrected%s", err, c.remedy)
}

func (i *Importer) checkGroupsShown(ctx context.Context) error {
	if i.hidesGroups(ctx) {
		return &denial{i.from, "Describe on the cluster, and so hides groups", kerr.ClusterAuthorizationFailed}
	}
	return nil
}

// CheckPermissions returns an error if a link can't copy all that it is to copy beside records, and that won't heal by itself. It also
// brings the warnings up to date.
func (i *Importer) CheckPermissions(ctx context.Context) (err error) {
	for _, c := range i.carriers() {
		if c.wanted && c.settle == nil {
			err = errors.Join(err, i.settle(ctx, &c, nil))
		}
	}
	if i.Offsets {
		topics := byName(i.copied())
		found, unread := i.sourceOffsets(ctx, func(topic string) bool { return topics[topic] != nil })
		_, unnoted := i.noteOffsets(ctx, found, nil, topics) // a group that was just deleted in the source is no obstacle
		err = errors.Join(err, unread, unnoted)
	}
	i.warnOfUncarried(ctx)
	i.warnOfTrimmed(ctx)
	if isDenial(err) || errors.Is(err, errACLsOff) || errors.Is(err, kerr.SecurityDisabled) {
		return err
	}
	return nil
}
