package waves

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/mirror/importer"
)

// adoptGroups adds the requested groups to the application. The preview checks that they exist.
func (d *departure) adoptGroups(context.Context) error {
	for _, name := range d.Groups {
		switch owner := d.owners.Group(name).Move; {
		case slices.Contains(d.move.Groups, name):
		case owner != nil:
			return fmt.Errorf("--group %q: it belongs to application %s; nothing was changed", name, owner.Name)
		case d.move.State == importer.Rewinding || d.move.State == importer.MovedBack || d.isVoid():
			return fmt.Errorf("--group %q: application %s has no more offsets to give back; set those of the group in the source yourself",
				name, d.move.Name)
		}
	}
	d.move.Groups = distinct(slices.Concat(d.move.Groups, d.Groups))
	d.usage = usageOf(&d.move)
	return nil
}

// checkOtherGroups looks at the groups that have not moved with the application.
func (d *departure) checkOtherGroups(here map[string]group) (obstacles []string) {
	for _, name := range d.Groups {
		if _, exists := here[name]; !exists {
			obstacles = append(obstacles, fmt.Sprintf("--group %q: this cluster has no such group", name))
		}
	}
	var added []string
	for _, name := range those(sortedKeys(here), func(name string) bool { return !slices.Contains(d.usage.Groups, name) }) {
		g := here[name]
		readsOthers := g.active && len(g.subscribed) > 0 && len(common(g.subscribed, d.usage.Topics)) == 0
		if read := common(g.topics(), d.usage.Topics); readsOthers && len(read) > 0 {
			obstacles = append(obstacles, d.unlessForced("group %q has members here%s, and loses its offsets in %s unless you stop them",
				name, aside(g.clients), importer.SomeOf(read))...)
		}
		isAhead := func(o kadm.Offset) bool {
			return d.topics[o.Topic].State != "" && d.isAhead(name, o.Topic, o.Partition, o.At)
		}
		if d.remains(resource{name, true}) && !isScheduler(name) && !slices.Contains(d.Groups, name) &&
			slices.ContainsFunc(g.offsets, isAhead) {
			added = append(added, name)
		}
	}
	if added != nil {
		d.warn("the source lacks the offsets of these groups, which stay here unless you add them with --group: %s",
			strings.Join(added, ", "))
	}
	return obstacles
}

// isAhead reports whether a group has come further here than in the source.
func (d *departure) isAhead(name, topic string, partition int32, here int64) bool {
	at, has := d.inSource[name].offsetIn(topic, partition)
	return !has || at < here
}

// positions returns the offsets that the move has to carry, before they are translated.
func (d *departure) positions() (all []importer.Translation) {
	for _, name := range sortedKeys(d.seen.groups) {
		g, own := d.seen.groups[name], slices.Contains(d.usage.Groups, name)
		for _, o := range g.offsets {
			if slices.Contains(d.usage.Topics, o.Topic) || own && d.topics[o.Topic].State == importer.Importing {
				all = append(all, importer.Translation{Group: name, Share: g.share, Topic: o.Topic, Partition: o.Partition, Here: o.At,
					Source: o.At, Metadata: []byte(o.Metadata)})
			}
		}
	}
	return all
}

// supplierOf returns the supplier that writes a topic, or nil.
func (d *departure) supplierOf(topic string) *importer.Move {
	for _, move := range d.suppliers {
		if _, writes := move.Topics[topic]; writes {
			return move
		}
	}
	return nil
}

// warnOfLateReads names a group that has read on in a closed topic after its offsets there were translated.
func (d *departure) warnOfLateReads(name string, o kadm.Offset) {
	supplier := d.supplierOf(o.Topic)
	if supplier == nil || supplier.State != importer.Rewinding || d.topics[o.Topic].State == importer.Importing {
		return
	}
	if !slices.ContainsFunc(supplier.Offsets, func(t importer.Translation) bool {
		return t.Group == name && t.Topic == o.Topic && t.Partition == o.Partition && t.Here == o.At
	}) {
		d.warn("group %q has committed in %s since that went back, and continues where it was before", name, o.Topic)
	}
}

// groupsOf returns groups with their offsets as they are in the source. Of two for the same partition, the first counts.
func groupsOf(all []importer.Translation) map[string]group {
	type place struct {
		group, topic string
		partition    int32
	}
	groups, seen := map[string]group{}, map[place]bool{}
	for _, t := range all {
		if at := (place{t.Group, t.Topic, t.Partition}); !seen[at] {
			o := kadm.Offset{Topic: t.Topic, Partition: t.Partition, At: t.Source, LeaderEpoch: -1, Metadata: string(t.Metadata)}
			groups[t.Group], seen[at] = group{share: t.Share, offsets: append(groups[t.Group].offsets, o)}, true
		}
	}
	return groups
}

// commitOffsets gives the application to the source.
func (d *departure) commitOffsets(ctx context.Context) error {
	var own []importer.Translation
	for _, move := range append(slices.Clone(d.suppliers), &d.move) {
		own = append(own, those(move.Offsets, func(t importer.Translation) bool { return slices.Contains(d.usage.Groups, t.Group) })...)
	}
	if _, err := d.source.commit(ctx, groupsOf(own)); err != nil {
		return err
	}
	for name, t := range d.move.Topics {
		t.Returned, t.Written = d.seen.ends[name], nil
		for _, p := range those(d.partitions, func(p *partition) bool { return p.topic == name }) {
			t.Written = append(t.Written, p.written)
		}
		d.move.Topics[name] = t
	}
	return d.enter(ctx, &d.move, importer.Rewinding)
}

// conclude gives the groups here their offsets in the rebuilt topics. The next run repeats only those that have failed, since the others
// may have continued.
func (d *departure) conclude(ctx context.Context) error {
	rebuilt := groupsOf(those(d.move.Offsets, func(t importer.Translation) bool { return slices.Contains(d.usage.Topics, t.Topic) }))
	failed, err := d.here.commit(ctx, rebuilt)
	if err != nil && d.Force && d.areActive(ctx, failed) {
		d.warn("these groups have members, and have lost their offsets in the rewound topics: %s", strings.Join(failed, ", "))
	} else if err != nil {
		d.move.Offsets = those(d.move.Offsets, func(t importer.Translation) bool { return slices.Contains(failed, t.Group) })
		return errors.Join(err, d.importer.StoreMove(ctx, &d.move))
	}
	d.did("translate the offsets of the groups that stay here", those(sortedKeys(rebuilt), func(name string) bool {
		owner := d.owners.Group(name).Move
		stays := owner == nil || !slices.Contains(d.names, owner.Name)
		return stays && !slices.Contains(d.Groups, name) && !slices.Contains(failed, name)
	}))
	d.move.Offsets, d.move.Aborted, d.move.Discarded = nil, nil, nil
	return d.enter(ctx, &d.move, importer.MovedBack)
}

func (d *departure) areActive(ctx context.Context, names []string) bool {
	groups, err := d.here.groups(ctx, nil)
	return err == nil && !slices.ContainsFunc(names, func(name string) bool { return !groups[name].active })
}
