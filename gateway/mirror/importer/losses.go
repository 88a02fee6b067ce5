package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// These checks run before a step that would lose or misread records. Each returns what it has found with the remedy, and the step fails
// unless the operator accepts that.
type lossCheck func(ctx context.Context, copies []plan) ([]string, error)

// AcceptLossAdvice follows the losses for which a step fails.
const AcceptLossAdvice = "--accept-loss continues anyway"

// Refusal returns the error for losses that were not accepted, or nil if there are none.
func Refusal(losses []string) error {
	if len(losses) == 0 {
		return nil
	}
	return errors.New(strings.Join(losses, "\n") + "\n" + AcceptLossAdvice)
}

// Unchecked is the loss that stands for a check which has failed.
func Unchecked(err error) string {
	return fmt.Sprintf("whether records would be lost is unknown, so try again: %v", err)
}

// losses runs checks on those of some topics that are read-only copies.
func (i *Importer) losses(ctx context.Context, topics []string, checks ...lossCheck) (all []string) {
	plans, err := i.plans(ctx)
	if err != nil {
		return []string{Unchecked(err)}
	}
	topics = slices.Sorted(slices.Values(topics))
	plans = slices.DeleteFunc(plans, func(p plan) bool {
		_, wanted := slices.BinarySearch(topics, p.name)
		return !wanted || p.state != Importing
	})
	for _, check := range checks {
		found, err := check(ctx, plans)
		all = append(all, found...)
		if err != nil {
			all = append(all, Unchecked(err))
		}
	}
	return all
}

// SwitchoverLosses returns those that only the source can tell. A Standby has the gaps and the busy groups.
func (i *Importer) SwitchoverLosses(ctx context.Context, topics []string) []string {
	return i.losses(ctx, topics, i.checkSchemas, i.checkDelays, i.checkLogStarts)
}

// MoveLosses returns those of the topics that an application writes or reads, except for its delayed records.
func (i *Importer) MoveLosses(ctx context.Context, topics []string) []string {
	return i.losses(ctx, topics, i.checkGaps, i.checkSchemas)
}

// checkStart keeps an import from copying records that would be misread, and from finishing with less than was requested.
func (i *Importer) checkStart(ctx context.Context, finish bool) error {
	if i.AcceptLoss {
		return nil
	}
	losses := i.ConflictingSchemas(ctx, i.Selected)
	if finish {
		for _, hidden := range i.hidden(ctx) {
			losses = append(losses, "the import would finish without "+hidden)
		}
	}
	if err := Refusal(losses); err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	return nil
}

// checkFinish leaves out the imports of a move, which sets FinalEnds, and has checks of its own.
func (i *Importer) checkFinish(ctx context.Context) error {
	if i.FinalEnds != nil {
		return nil
	}
	losses := i.losses(ctx, sortedKeys(byName(i.copied())), i.checkGaps, i.checkDelays, i.checkAdvanced)
	if !i.AcceptLoss {
		return Refusal(losses)
	}
	for _, loss := range losses {
		i.sayOnce("%s", loss)
	}
	return nil
}

func (i *Importer) checkGaps(ctx context.Context, copies []plan) ([]string, error) {
	var all []*places
	for n := range copies {
		all = append(all, copies[n].places())
	}
	gapped, err := i.findGaps(ctx, all)
	if gapped == nil {
		return nil, err
	}
	return []string{DescribeGaps(gapped)}, err
}

func (i *Importer) checkSchemas(ctx context.Context, copies []plan) ([]string, error) {
	names := map[string]bool{}
	for _, p := range copies {
		names[p.name] = true
	}
	return i.ConflictingSchemas(ctx, func(topic string) bool { return names[topic] }), nil
}

// ConflictingSchemas returns a loss if this cluster would decode the records of some topics with other schemas than the source. A user who
// may not read a registry is only warned (schemas.Unchecked), since most sources have none.
func (i *Importer) ConflictingSchemas(ctx context.Context, topics func(string) bool) []string {
	source, here := &schemas.Registry{Client: i.sourceClient, Clock: i.Clock}, &schemas.Registry{Client: i.Target, Clock: i.Clock}
	switch ids, err := schemas.Conflicting(ctx, source, here, topics); {
	case err != nil && !schemas.IsDenied(err):
		return []string{Unchecked(err)}
	case len(ids) > 0:
		return []string{schemas.DescribeConflicts(ids)}
	}
	return nil
}

// checkAdvanced names the source's groups that have read further here. An import never lowers such offsets, and only their owner knows
// whether that was a test or real work.
func (i *Importer) checkAdvanced(ctx context.Context, copies []plan) ([]string, error) {
	if !i.Offsets {
		return nil, nil
	}
	topics := map[string]bool{}
	for _, p := range copies {
		topics[p.name] = true
	}
	found, _ := i.sourceOffsets(ctx, func(topic string) bool { return topics[topic] }) // copying the offsets fails for that
	all, uncompared := i.compareOffsets(ctx, found)
	ahead, used, inSource := groupsAhead(all), map[string]bool{}, found.places()
	for _, c := range all {
		if c.used {
			used[c.Group] = true
		}
	}
	here, unread := i.offsetsHere(ctx, sortedKeys(used), func(group string) bool { return found.isShare[group] })
	for group, offsets := range here { // a test may also have read a partition that the group has not begun
		offsets.Each(func(o kadm.OffsetResponse) {
			if topics[o.Topic] && o.At > 0 && !inSource[sharePlace{group, place{o.Topic, o.Partition}}] {
				ahead = append(ahead, group)
			}
		})
	}
	err := errors.Join(uncompared, unread)
	if ahead != nil {
		return []string{fmt.Sprintf("group %s has read further here than in the source, and would skip these records: if that was a "+
			"test, delete the group here; if it has moved here, leave it out with --exclude-group", SomeOf(ahead))}, err
	}
	return nil, err
}

// checkDelays names the staging topics with pending records that this cluster would not deliver in the source's place.
func (i *Importer) checkDelays(ctx context.Context, copies []plan) (losses []string, _ error) {
	for _, p := range copies {
		if p.delayTarget == "" || p.noDelays == "" {
			continue
		}
		pending, err := i.HasPending(ctx, p.from)
		if err != nil {
			return losses, err
		}
		if pending {
			losses = append(losses, fmt.Sprintf("delayed records are pending in the source's %s, and their delivery does not move here: "+
				"wait until they are delivered", p.name))
		}
	}
	return losses, nil
}

// HasPending reports whether a staging topic of the source has a record at or after its scheduler's offset, which is that of the oldest
// pending one. If the source hides that offset, all its records count.
func (i *Importer) HasPending(ctx context.Context, staging kadm.TopicDetail) (pending bool, err error) {
	ends, errEnds := kafkaclient.CompleteOffsets(i.source.ListEndOffsets(ctx, staging.Topic))
	stable, errStable := kafkaclient.CompleteOffsets(i.source.ListCommittedOffsets(ctx, staging.Topic))
	group := msg.DelayGroupPrefix + staging.Topic
	cursors, errCursors := fetchOffsets(ctx, i.from, i.source, []string{group})
	if isDenial(errCursors) {
		errCursors = nil
	}
	err = errors.Join(errEnds, errStable, errCursors)
	for p := int32(0); int(p) < len(ends[staging.Topic]) && err == nil && !pending; p++ {
		end := ends[staging.Topic][p].Offset
		if stable[staging.Topic][p].Offset < end { // an open transaction hides the records
			return true, nil
		}
		var first *summary
		first, err = i.sourceCursor(staging, p).first(ctx, cursors[group][staging.Topic][p].At, end)
		pending = first != nil
	}
	if err != nil {
		return false, fmt.Errorf("looking for delayed records in the source's %s: %w", staging.Topic, err)
	}
	return pending, nil
}

func (i *Importer) sourceLog(t kadm.TopicDetail, partition int32) *remoteLog {
	return &remoteLog{cluster: i.from, client: i.sourceClient, topic: t, partition: partition}
}

func (i *Importer) sourceCursor(t kadm.TopicDetail, partition int32) *cursor {
	return newCursor(i.sourceLog(t, partition), 0, i.Memory)
}

// checkLogStarts names the copies that have deleted records which the source would delete, too, once it follows them. Those beyond its
// retention don't count: each cluster deletes them at the ends of its own segments.
func (i *Importer) checkLogStarts(ctx context.Context, copies []plan) ([]string, error) {
	plans := map[string]*plan{}
	for n, p := range copies {
		if p.delayTarget == "" && p.policy.deletes {
			plans[p.name] = &copies[n]
		}
	}
	var trimmed []string
	for at, start := range i.laterStarts(ctx, sortedKeys(plans)) {
		if p := plans[at.topic]; p.retention > 0 {
			kept, err := i.sourceLog(p.from, at.partition).listOffset(ctx, max(i.Clock.Now().UnixMilli()-p.retention, 0))
			if err != nil {
				return nil, err
			}
			if kept < 0 || kept >= start {
				continue
			}
		}
		trimmed = append(trimmed, at.String())
	}
	return describeTrimmed(trimmed), nil
}
