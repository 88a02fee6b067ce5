package waves

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/wal/record"
)

// These checks find work that the way back would leave undone. It needs Force.

// logStarts returns the log start offsets of the application's topics and copied input, in both clusters.
func (d *departure) logStarts(ctx context.Context) (here, source offsets, _ error) {
	topics := distinct(slices.Concat(d.usage.Topics, d.following(inputOf(d.usage, d.seen.groups))))
	here, errHere := d.here.starts(ctx, topics) // first, since a copy follows the source
	source, errSource := d.source.starts(ctx, topics)
	return here, source, errors.Join(errHere, errSource)
}

// checkBacklogs names the groups with unread records that the source has deleted. Groups that stay lose them, too, as the copy follows.
func (d *departure) checkBacklogs(ctx context.Context) (obstacles []string, _ error) {
	here, source, err := d.logStarts(ctx)
	if err != nil {
		return nil, err
	}
	ends, err := d.here.stableEnds(ctx, sortedKeys(here))
	if err != nil {
		return nil, err
	}
	losing := map[string][]string{}
	for _, t := range d.readers() {
		topic := d.topics[t.Topic]
		_, log := d.importer.Logs(&topic, t.Partition)
		end := min(d.deletedBefore(t, source.at(t.Topic, t.Partition)), ends.at(t.Topic, t.Partition))
		first, err := firstRecord(ctx, log, max(t.Here, here.at(t.Topic, t.Partition)), end)
		if err != nil {
			return nil, fmt.Errorf("reading %s:%d: %w", t.Topic, t.Partition, err)
		}
		if first >= 0 {
			losing[t.Group] = append(losing[t.Group], fmt.Sprintf("%s:%d from offset %d to %d", t.Topic, t.Partition, first, end-1))
		}
	}
	for _, name := range sortedKeys(losing) {
		obstacles = append(obstacles, d.unlessForced("group %q loses unread records that the source has deleted, unless it reads them "+
			"here first, or `troupe group reset` moves it past them: %s", name, importer.SomeOf(losing[name]))...)
	}
	return obstacles, nil
}

// readers returns where the groups continue that read here. In a partition without a commit, that is the beginning.
func (d *departure) readers() []importer.Translation {
	all, seen := those(d.positions(), d.isReadHere), map[[2]string]bool{}
	for _, t := range all {
		if reading := [2]string{t.Group, t.Topic}; !seen[reading] {
			seen[reading] = true
			for n := range int32(len(d.topics[t.Topic].Here.Partitions)) {
				if _, has := d.seen.groups[t.Group].offsetIn(t.Topic, n); !has {
					all = append(all, importer.Translation{Group: t.Group, Topic: t.Topic, Partition: n})
				}
			}
		}
	}
	return all
}

// isReadHere is false for an offset that is only the copy of one in the source.
func (d *departure) isReadHere(t importer.Translation) bool {
	return !d.remains(resource{t.Group, true}) || slices.Contains(d.usage.Groups, t.Group) ||
		d.isAhead(t.Group, t.Topic, t.Partition, t.Here)
}

// deletedBefore returns the offset here for the source's log start. Within what earlier runs have written, it returns the end of that,
// or the group's own offset if they have translated it to one that the source still has.
func (d *departure) deletedBefore(t importer.Translation, start int64) int64 {
	if slices.ContainsFunc(d.move.Offsets, func(o importer.Translation) bool {
		return o.Group == t.Group && o.Topic == t.Topic && o.Partition == t.Partition && o.Here == t.Here && o.Source >= start
	}) {
		return t.Here
	}
	for _, p := range d.partitions {
		if p.topic == t.Topic && p.number == t.Partition && start > p.shared {
			return p.next
		}
	}
	return start
}

// skipDeleted advances the offsets that only the source has deleted. A consumer would reset them, and might skip the new records, too.
func (d *departure) skipDeleted(ctx context.Context) error {
	here, source, err := d.logStarts(ctx)
	for n, t := range d.move.Offsets {
		if t.Here >= here.at(t.Topic, t.Partition) {
			d.move.Offsets[n].Source = max(t.Source, source.at(t.Topic, t.Partition))
		}
	}
	return err
}

// checkRecovery names a partition that a forced recovery has cut back to before the move. It has used those offsets again, and the way
// back begins after them.
func (d *departure) checkRecovery(ctx context.Context, p *partition) ([]string, error) {
	if !p.restored {
		return nil, nil
	}
	const compared = 100 // offsets, of which some may be markers or compacted
	end := min(d.seen.stable.at(p.topic, p.number), p.shared)
	inSource, differs := map[int64][sha256.Size]byte{}, end < p.shared
	digest := func(r *record.Record) [sha256.Size]byte { return sha256.Sum256(slices.Concat(r.Key, r.Value)) }
	_, errSource := p.source.Each(ctx, max(end-compared, 0), end, func(r *record.Record) error {
		inSource[r.Offset] = digest(r)
		return nil
	})
	_, errHere := p.here.Each(ctx, max(end-compared, 0), end, func(r *record.Record) error {
		there, has := inSource[r.Offset]
		differs = differs || has && there != digest(r)
		return nil
	})
	if err := errors.Join(errSource, errHere); err != nil || !differs {
		return nil, err
	}
	return d.unlessForced("a recovery has cut %s back to before the move, and its new records below offset %d would not be written back: "+
		"produce them in the source yourself", p, p.shared), nil
}

// checkExpiry looks at the timestamp of the oldest record that is to be written, which it keeps in the source.
func (d *departure) checkExpiry(topic string, oldest int64) []string {
	there, age := d.limits[topic], d.Clusters.Clock.Now().UnixMilli()-oldest
	limit := there.retention(retentionTime)
	if there.stampsRecords() || age <= limit || d.configs[topic].retention(retentionTime) <= limit {
		return nil
	}
	return d.unlessForced("records of %s are so old that the source would delete them, read or not: raise retention.ms there well above %d",
		topic, age)
}

// checkCompaction names a topic whose new records only the source would compact.
func (d *departure) checkCompaction(b Backlog) []string {
	if b.Records == 0 || !d.limits[b.Topic].compacts() || d.configs[b.Topic].compacts() {
		return nil
	}
	return d.unlessForced("only the source compacts %s, and would keep just the last record of each key, read or not: set "+
		"cleanup.policy=delete there", b.Topic)
}

// checkDelays looks at the staging topics that are the application's, or deliver to its topics. None delivers here afterwards.
func (d *departure) checkDelays(ctx context.Context) (obstacles []string, _ error) {
	var staging []string
	for _, topic := range d.usage.Topics {
		staging = append(staging, configs.TopicNamedBy(d.configs[topic].text(msg.DelaySourceConfig)))
		if configs.TopicNamedBy(d.configs[topic].text(msg.DelayTargetConfig)) != "" {
			staging = append(staging, topic)
		}
	}
	listed, err := d.here.admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the topics of this cluster: %w", err)
	}
	for _, topic := range distinct(staging) {
		// The source has all records of a copy, and a supplier checks its own topics.
		if !listed.Has(topic) || d.topics[topic].State == importer.Importing || d.supplierOf(topic) != nil {
			continue
		}
		if d.delaysGoBack(topic) {
			d.warn("the source delivers all records that it gets for %s, also those that were delivered here, and delays begin anew", topic)
			continue
		}
		if err := d.warnOfRedelivery(ctx, topic); err != nil {
			return nil, err
		}
		switch pending, err := d.Admin.CountDelayed(ctx, topic); {
		case err != nil:
			obstacles = append(obstacles, d.unlessForced("the delayed records in %s, which would never be delivered, can't be counted: %v",
				topic, err)...)
		case pending > 0:
			obstacles = append(obstacles, d.unlessForced("delayed records are pending in %s, and are never delivered unless you wait for "+
				"them: %d; `troupe topic delayed %[1]s` lists them", topic, pending)...)
		}
	}
	return obstacles, ctx.Err()
}

// warnOfRedelivery warns if a staging topic returns to a source where delayed delivery was turned off after the move. Once turned on, the
// source's scheduler resumes at its old offsets, and delivers again the records that were pending at the move or were copied back.
func (d *departure) warnOfRedelivery(ctx context.Context, staging string) error {
	_, isTroupe := d.limits[staging][msg.StoredBatchesConfig]
	if !isTroupe || d.configs[staging].text(msg.DelayTargetConfig) == "" {
		return nil
	}
	for _, p := range those(d.partitions, func(p *partition) bool { return p.topic == staging }) {
		from, _ := d.inSource[msg.DelayGroupPrefix+staging].offsetIn(staging, p.number)
		kept, errSource := firstRecord(ctx, p.source, from, p.sourceEnd)
		added, errHere := firstRecord(ctx, p.here, p.next, d.seen.stable.at(staging, p.number))
		if err := errors.Join(errSource, errHere); err != nil {
			return fmt.Errorf("looking for delayed records in %s: %w", p, err)
		}
		if kept >= 0 || added >= 0 {
			d.warn("once %s has %s in the source, the source delivers again what this cluster has delivered from it: after the way back, "+
				"first delete its records there, as with kafka-delete-records.sh", staging, msg.DelayTargetConfig)
			break
		}
	}
	return nil
}

// delaysGoBack reports whether the source gets the records of a staging topic, and delivers them to the same live target.
func (d *departure) delaysGoBack(staging string) bool {
	target := configs.TopicNamedBy(d.configs[staging].text(msg.DelayTargetConfig))
	return target != "" && target == configs.TopicNamedBy(d.limits[staging].text(msg.DelayTargetConfig)) &&
		(slices.Contains(d.usage.Topics, target) || d.supplierOf(target) != nil || d.remains(resource{name: target}))
}
