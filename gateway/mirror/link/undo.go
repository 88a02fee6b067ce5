package link

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/importer"
)

// undo makes topics that have failed over follow their originals again. It closes them, waits until their ends are final, and leaves those
// with records of their own to rewind.go. It only reads from the source, so that may be Kafka.
type undo struct {
	*change
	importer *importer.Importer
	// originals are the topics that the link selects in the source, by their names here.
	originals map[string]importer.Planned
	names     []string
	// unchanged has the offsets before which the topics have the source's records, also if they are copied anew. findOwn sets it.
	unchanged map[string][]int64
}

// isUndoing reports whether a topic was closed by an undo, and not by a reversal.
func isUndoing(t msg.LinkTopic) bool { return t.State == msg.TopicClosed && t.Origin != "" }

func (c *change) undoFailover(ctx context.Context) error {
	c.out.Changes, c.out.Warnings, c.out.Forks = []string{}, nil, nil
	following := c.link
	following.Topics, following.Settings.BytesPerSecond = nil, 0
	var planned []importer.Planned
	i, closeAll, err := c.m.newImporter(ctx, &following, zerolog.Nop())
	if err == nil {
		defer closeAll()
		planned, _, err = i.Plan(ctx)
	}
	if err != nil {
		return rejected("the failover of link %s is not undone, since its source has to take the producers, and can't be read: %v",
			c.link.Name, err)
	}
	u := &undo{change: c, importer: i, originals: map[string]importer.Planned{}}
	for _, p := range planned {
		u.originals[c.link.Settings.Prefix+p.Topic] = p
	}
	moves, err := i.Moves(ctx)
	if err != nil {
		return rejected("the moved applications can't be looked up; run the command again: %v", err)
	}
	if err := u.choose(importer.DecideOwnership(moves, nil)); err != nil {
		return err
	}
	if len(u.names) == 0 && !c.link.FailedOver && !c.link.Paused {
		return nil
	}
	return u.run(ctx)
}

// choose finds the requested topics that have an original to follow. It leaves out those of applications that have migrated here: their
// records belong in the source, and not in a fork.
func (u *undo) choose(owners importer.Ownership) error {
	const stays = "application %q has moved here, so its topics stay open: `troupe migrate back` returns it to the source"
	if u.Topics != nil && len(u.Topics) == 0 {
		return invalid("the list of topics is empty: leave it out for all")
	}
	for _, name := range u.Topics {
		if u.link.Topics[name].State == "" && linkOf(u.image, name) != u.link.Name {
			return rejected("link %s has no copy named %s; nothing was changed", u.link.Name, name)
		}
	}
	var orphans []string
	for _, name := range slices.Sorted(maps.Keys(u.link.Topics)) {
		entry, original := u.link.Topics[name], u.originals[name]
		origin := u.image.Overrides(msg.TopicResource, name)[msg.ImportSourceConfig]
		requested := slices.Contains(u.Topics, name) || u.Topics == nil && (u.link.FailedOver || isUndoing(entry))
		switch application := owners.Application(name, entry.ID); {
		case !requested || entry.State == msg.TopicRewinding:
		case application != "" && u.Topics != nil:
			return rejected(stays, application)
		case application != "":
			u.warn(stays, application)
		case original.Unreadable != nil:
			return rejected("the failover of link %s is not undone: %v", u.link.Name, original.Unreadable)
		case original.Returning || original.Closed:
			return rejected("a switchover or a failback has closed %s in the source, so no cluster would take its producers: run that "+
				"command again, or open the source with `troupe link failover` there", name)
		case isUndoing(entry), origin != "" && origin == original.Origin:
			u.names = append(u.names, name)
		default:
			orphans = append(orphans, name)
		}
	}
	const noOriginal = "%s can't follow, and still takes producers: the original was deleted, or the link no longer selects it; " +
		"before a switchover, fork it if you need its records, and delete it here"
	switch {
	case orphans != nil && u.Topics != nil:
		return rejected(noOriginal+"; nothing was changed", someOf(orphans))
	case u.link.FailedOver && u.link.Paused && len(u.link.Topics) == 0: // as the reverse link of a switchover that was given up
		return rejected("link %s has failed over, and has no copy to continue: delete it, and create it again if you need it", u.link.Name)
	case orphans != nil:
		u.warn(noOriginal, someOf(orphans))
	}
	return nil
}

func (u *undo) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(u.out.Warnings, text) {
		u.out.Warnings = append(u.out.Warnings, text)
	}
}

func (u *undo) run(ctx context.Context) (err error) {
	open := slices.DeleteFunc(slices.Clone(u.names), func(name string) bool { return isUndoing(u.link.Topics[name]) })
	if len(open) > 0 {
		if waitsFor := u.unconfirmed(u.topics(), 0); waitsFor != "" {
			return rejected("%s; nothing was changed", waitsFor)
		}
		u.say("close to producers here: %s", someOf(open))
	}
	if u.DryRun || len(open) > 0 && !u.Confirmed { // so that a refusal disturbs no producer
		own, err := u.findOwn(ctx)
		switch {
		case err != nil:
			return err
		case u.DryRun:
			u.describe(own)
			return u.checkOwnGroups(ctx, own)
		case len(own) > 0:
			return u.refuse(ctx, u.errOwnRecords(own))
		}
	}
	if err := u.alterTopics(ctx, open, u.closeTopic); err != nil {
		return err
	}
	u.out.Pending, err = u.await(ctx, func() (string, error) {
		_, waitsFor := u.finalEnds(u.topics())
		return waitsFor, nil
	})
	if err != nil || u.out.Pending != "" {
		return err
	}
	own, err := u.findOwn(ctx)
	if err != nil {
		return err
	}
	if len(own) > 0 && !u.Confirmed {
		return u.refuse(ctx, u.errOwnRecords(own))
	}
	if err := u.checkOwnGroups(ctx, own); err != nil {
		return u.refuse(ctx, err)
	}
	return u.followAgain(ctx, own)
}

// topics returns the chosen topics that still exist.
func (u *undo) topics() (all []*metadata.Topic) {
	for _, name := range u.names {
		if t, exists := u.image.TopicByID(u.link.Topics[name].ID); exists {
			all = append(all, t)
		}
	}
	return all
}

// alterTopics stores a change of each topic. It fails as a conflict if the link that it loads afterwards is not the one it has stored.
func (u *undo) alterTopics(ctx context.Context, names []string, alter func(name string) msg.LinkedConfigs) error {
	for some := range slices.Chunk(names, topicsPerChange) {
		var configs []msg.LinkedConfigs
		for _, name := range some {
			configs = append(configs, alter(name))
		}
		stored := u.link.Version + 1
		if err := u.store(ctx, configs); err != nil {
			return err
		}
		if u.link.Version != stored {
			return msg.Errorf(kerr.InvalidUpdateVersion, "link %s was changed meanwhile: run the command again", u.link.Name)
		}
	}
	return nil
}

func (u *undo) closeTopic(name string) msg.LinkedConfigs {
	entry, original := u.link.Topics[name], u.originals[name]
	configs := copyConfigs(&u.link, original.Origin)
	configs[msg.LinkPathConfig] = strings.Join(original.Path, ",")
	entry.State, entry.Origin, entry.Configs = msg.TopicClosed, original.Origin, u.image.Overrides(msg.TopicResource, name)
	u.link.Topics[name] = entry
	return msg.LinkedConfigs{ID: entry.ID, Configs: configs}
}

// findOwn returns the topics that may have records which the source lacks, with the offsets before which they have none, if known.
// It also returns those that are compacted only here, without offsets, since the link would never fill their holes.
func (u *undo) findOwn(ctx context.Context) (map[string][]int64, error) {
	topics := u.topics()
	positions, err := u.m.positions(topics)
	if err != nil {
		return nil, rejected("a partition here does not respond; run the command again when it has a leader: %v", err)
	}
	tails, confirmed := map[string]importer.Tail{}, map[string][]int64{}
	for n, t := range topics {
		if tail := (importer.Tail{From: u.link.Topics[t.Name].Shared, To: endsOf(positions[n])}); isPrefix(tail.From, tail.To) {
			tails[u.originals[t.Name].Topic], confirmed[u.originals[t.Name].Topic] = tail, tail.From
		}
	}
	copied, err := u.importer.CopiedTails(ctx, tails)
	if err != nil {
		return nil, rejected("the topics can't be compared with the source; run the command again: %v", err)
	}
	if u.m.confirmShared(ctx, u.link, confirmed) != nil { // the link compares the logs again before it writes
		u.warn("not all records before the failover were compared; if the source has lost some, `troupe link status` shows their topic " +
			"as failed")
	}
	own := map[string][]int64{}
	u.unchanged = map[string][]int64{}
	for _, t := range topics {
		source := u.originals[t.Name].Topic
		diverges := !slices.Equal(confirmed[source], tails[source].From)
		if !diverges {
			u.unchanged[t.Name] = tails[source].From
		}
		if u.originals[t.Name].CompactedOnlyHere || diverges {
			own[t.Name] = nil
		} else if !copied[source] {
			own[t.Name] = tails[source].From
		}
	}
	return own, nil
}

// checkOwnGroups names the offsets that a rewind deletes, and that the link does not bring back. An application that has moved here is in
// production, and would read its input again if it kept running.
func (u *undo) checkOwnGroups(ctx context.Context, own map[string][]int64) error {
	groups, err := u.importer.OwnGroups(ctx, slices.Collect(maps.Keys(own)))
	if err != nil {
		return rejected("the groups that a rewind affects can't be looked up; run the command again: %v", err)
	}
	for _, g := range groups {
		if g.Moved && g.Active {
			return rejected("the failover is not undone, as group %q has moved here, and would lose its position in %s: stop it, and "+
				"run the command again, which prints the offsets to set", g.Name, g.Offsets[0].Topic)
		}
		u.warn("%s", describeLostOffsets(g, "the rewind", u.unchanged))
	}
	return nil
}

// describeLostOffsets names a group's offsets in topics that are rewound to some points, and how to set them again.
func describeLostOffsets(g importer.OwnGroup, rewind string, points map[string][]int64) string {
	var lines []string
	for _, o := range g.Offsets {
		at := int64(0) // without a point, any offset may have another record afterwards
		if shared := points[o.Topic]; int(o.Partition) < len(shared) {
			at = min(o.At, shared[o.Partition])
		}
		lines = append(lines, fmt.Sprintf("%s,%d,%d", o.Topic, o.Partition, at))
	}
	return fmt.Sprintf("group %q LOSES ITS OFFSETS in %s, and the link does not copy them; before you start it, and when the link has "+
		"caught up, give these lines to `troupe group reset GROUP --from-file FILE --execute`:\n%s", g.Name, rewind,
		strings.Join(lines, "\n"))
}

// refuse opens the topics again that were closed before the reason showed.
func (u *undo) refuse(ctx context.Context, reason error) error {
	closed := slices.DeleteFunc(slices.Clone(u.names), func(name string) bool { return !isUndoing(u.link.Topics[name]) })
	if err := u.alterTopics(ctx, closed, u.reopenTopic); err != nil {
		return err
	}
	return reason
}

// describeCompacted names the chosen topics that are compacted only here, or returns "".
func (u *undo) describeCompacted() string {
	names := slices.DeleteFunc(slices.Clone(u.names), func(name string) bool { return !u.originals[name].CompactedOnlyHere })
	if len(names) == 0 {
		return ""
	}
	return someOf(names) + " is compacted only here, so it may lack records of the source, and has to be copied anew"
}

func (u *undo) errOwnRecords(own map[string][]int64) error {
	compacted := u.describeCompacted()
	if compacted != "" {
		compacted = "; " + compacted
	}
	return rejected("the failover is not undone, as this cluster has records that the source may lack, in %s: if the clients stay in the "+
		"source, add --yes, which moves these records to forks; if they have moved here, run `troupe link failback`%s",
		someOf(slices.Sorted(maps.Keys(own))), compacted)
}

func (u *undo) describe(own map[string][]int64) {
	if len(own) > 0 {
		u.say("move this cluster's own records to forks, and rewind: %s", someOf(slices.Sorted(maps.Keys(own))))
	}
	if compacted := u.describeCompacted(); compacted != "" {
		u.warn("%s", compacted)
	}
	if len(own) > 0 && !u.Confirmed {
		u.warn("moving records to forks needs --yes")
	}
	u.say("resume link %s", u.link.Name)
}

func (u *undo) followAgain(ctx context.Context, own map[string][]int64) error {
	kept := map[string]bool{} // the others lose their groups' offsets with the rewind
	var continued []string    // the others are copied anew
	for _, t := range u.topics() {
		shared, rewinds := own[t.Name]
		if !rewinds || shared != nil {
			continued = append(continued, u.originals[t.Name].Topic)
		}
		if !rewinds {
			kept[u.originals[t.Name].Topic] = true
			delete(u.link.Topics, t.Name)
			continue
		}
		entry := u.link.Topics[t.Name]
		entry.State, entry.Shared, entry.Fork = msg.TopicRewinding, shared, auth.FailbackForkName(t.Name)
		entry.Configs = u.image.Overrides(msg.TopicResource, t.Name)
		u.link.Topics[t.Name] = entry
		u.out.Forks = append(u.out.Forks, msg.LinkFork{Topic: t.Name, Fork: entry.Fork, From: shared})
	}
	const remedy = "would skip records after the next failover; correct that with `troupe group reset`"
	busy, deleted, err := u.importer.RewindOffsets(ctx, func(topic string) bool { return kept[topic] })
	u.out.Warnings = slices.Concat(u.out.Warnings, deleted, u.importer.DescribeTrimmed(ctx, continued))
	if busy != nil {
		u.warn("group %s has members here, stays ahead of the source, and %s", someOf(busy), remedy)
	}
	if err != nil {
		u.warn("groups that have advanced only here %s: %v", remedy, err)
	}
	if _, rewinds := own[msg.SchemasTopic]; rewinds {
		u.skipSchemaIDs(ctx, u.m.lastSchemaID(ctx), "the records in forks may use lower ones")
	}
	u.link.Paused, u.link.FailedOver = false, false
	u.describe(own)
	return u.store(ctx, nil)
}
