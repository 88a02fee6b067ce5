package waves

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// warnOfUncarried names the state that the way back does not carry, and that loses no records.
func (d *departure) warnOfUncarried(ctx context.Context) error {
	for _, topic := range d.usage.Topics {
		d.warnOfConfigs(topic)
	}
	d.warnOfGroups()
	acls := d.compareACLs(ctx, &d.move)
	d.warnOfACLs("the source lacks these ACLs, which the application may need there", acls.OnlyHere)
	d.warnOfACLs("only the source has these ACLs, which apply to the application there, and then here", acls.OnlyInSource)
	for _, note := range d.importer.LeftHere(ctx, d.usage.Groups) {
		d.warn("not carried back: %s", note)
	}
	producers, _ := d.here.producers(ctx, d.usage.Topics) // they are only a hint
	producers = those(producers, func(p producer) bool { return !isScheduler(p.transactionalID) })
	if ids := (&evidence{producers: producers, groups: d.seen.groups}).transactionalIDs(d.usage); len(ids) > 0 {
		d.warn("not carried back: %s %s (%s)", kinds.Producers.Name, importer.SomeOf(ids), kinds.Producers.In(kinds.WayBack).Note)
	}
	return d.warnOfLogStarts(ctx)
}

// warnOfConfigs compares the configs that a copy takes over, and all that are set here: Kafka does not describe Troupe's own.
func (d *departure) warnOfConfigs(topic string) {
	names := those(sortedKeys(d.configs[topic]), func(name string) bool {
		return d.configs[topic][name].Source == kmsg.ConfigSourceDynamicTopicConfig && kinds.OfConfig(name) != kinds.Cluster
	})
	for _, c := range d.topics[topic].Configs {
		names = append(names, c.Config)
	}
	for _, name := range distinct(names) {
		if here, source := d.configs[topic].text(name), d.limits[topic].text(name); here != source {
			d.warn("%s has %s=%s here, and keeps %q in the source", topic, name, here, source)
		}
	}
}

// warnOfGroups names finished jobs and deleted offsets.
func (d *departure) warnOfGroups() {
	for _, name := range sortedKeys(d.seen.groups) {
		g := d.seen.groups[name]
		if slices.Contains(d.usage.Groups, name) || len(common(g.topics(), d.usage.Topics)) > 0 {
			d.warnOfRepeats(name, g)
		}
	}
	for _, name := range d.usage.Groups {
		deleted := group{offsets: those(d.inSource[name].offsets, func(o kadm.Offset) bool {
			_, has := d.seen.groups[name].offsetIn(o.Topic, o.Partition)
			return !has && d.topics[o.Topic].State != importer.Missing
		})}
		if len(deleted.offsets) > 0 {
			d.warn("group %q lacks offsets in %s here, and continues at its old ones in the source", name,
				importer.SomeOf(deleted.topics()))
		}
	}
}

// warnOfLogStarts names the records that only one cluster has deleted. A stream processor purges its repartition topics itself.
func (d *departure) warnOfLogStarts(ctx context.Context) error {
	here, source, err := d.logStarts(ctx)
	if err != nil {
		return err
	}
	var returning, vanishing []string
	for _, p := range those(d.partitions, func(p *partition) bool { return !strings.HasSuffix(p.topic, repartitionSuffix) }) {
		start, there := here.at(p.topic, p.number), source.at(p.topic, p.number)
		if start > p.next {
			d.warn("some records that %s has got here are deleted already, and never reach the source", p.topic)
		}
		if there < min(start, p.shared) {
			returning = append(returning, p.topic)
		} else if start < min(there, p.shared) {
			vanishing = append(vanishing, p.topic)
		}
	}
	if returning != nil {
		d.warn("the source still has records that were deleted here, in %s", importer.SomeOf(returning))
	}
	if vanishing != nil {
		d.warn("the source has deleted records that this cluster still has, and then keeps only in a fork, in %s",
			importer.SomeOf(vanishing))
	}
	return nil
}
