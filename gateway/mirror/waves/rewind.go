package waves

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/wal/record"
)

// checkOriginals leaves out the topics that the source has deleted after it had got their records. There is nothing left to follow.
func (d *departure) checkOriginals() (obstacles []string) {
	for _, name := range d.usage.Topics {
		if t, exists := d.topics[name]; !exists || t.State == importer.Unrelated {
			obstacles = append(obstacles, d.leaveOut(name)...)
		}
	}
	return obstacles
}

func (d *departure) rewind(ctx context.Context) error {
	held, err := d.holder(ctx)
	if held == nil || err != nil {
		return err
	}
	d.Waiting("the application can start in the source now, while the copies here catch up")
	points := offsets{}
	for _, topic := range closedIn(held) {
		points[topic], err = d.rewindPoint(ctx, topic)
		if err != nil {
			return err
		}
	}
	d.dropDiverged(ctx, points)
	if err := d.awaitAllNodes(ctx, points); err != nil {
		return err
	}
	outcome, err := d.send(ctx, linkapi.Rewind, sortedKeys(points), points)
	d.result.Changes = append(d.result.Changes, outcome.Changes...)
	return err
}

// dropDiverged marks a topic for a full copy if it differs from the source below its rewind offsets, as after a restore with gaps. The
// importer would not resume such a topic. A failed comparison is only a warning, since the importer compares again before it writes.
func (d *departure) dropDiverged(ctx context.Context, points offsets) {
	confirmed := map[string][]int64{}
	for topic, shared := range points {
		confirmed[topic] = slices.Clone(shared)
	}
	if err := d.importer.ConfirmShared(ctx, confirmed); err != nil {
		d.warn("not all records before the move were compared; if a copy fails, delete it here, and run the command again: %v", err)
	}
	for topic, shared := range confirmed {
		if !slices.Equal(shared, points[topic]) {
			points[topic] = nil
		}
	}
}

// awaitAllNodes waits until the nodes that were down know that some topics are closed, and names what they have accepted before that.
func (d *departure) awaitAllNodes(ctx context.Context, closed offsets) error {
	if len(closed) == 0 {
		return nil
	}
	outcome, err := d.send(ctx, linkapi.Close, sortedKeys(closed), closed)
	for _, p := range outcome.Points {
		if returned := d.move.Topics[p.Topic].Returned; err == nil && returned != nil && !slices.Equal(p.Ends, returned) {
			d.warn("%s has got records after it was closed, which are MISSING in the source: its fork has them from the offsets %v",
				p.Topic, returned)
		}
	}
	if err == nil {
		_, err = d.holder(ctx)
	}
	return err
}

// holder returns the link that holds the topics, or nil. It fails if a failover has opened a topic
// between its last record's way back and the rewind.
func (d *departure) holder(ctx context.Context) (*linkapi.Status, error) {
	held, err := d.link(ctx, linkapi.WayBackPrefix+d.move.Name)
	if err == nil {
		err = d.lookAtTopics(ctx)
	}
	if err != nil {
		return nil, err
	}
	open := those(d.usage.Topics, func(topic string) bool {
		isHeld := func(t linkapi.TopicStatus) bool { return t.Topic == topic && t.State != linkapi.FailedOver }
		return d.topics[topic].State == importer.Finished && (held == nil || !slices.ContainsFunc(held.Topics, isHeld))
	})
	if len(open) == 0 {
		return held, nil
	}
	return nil, fmt.Errorf("a failover has opened %s here again, and newer records have not gone back: keep them with "+
		"`troupe topic fork`, and delete the topic here", importer.SomeOf(open))
}

var errFound = errors.New("found")

// firstRecord returns the offset of the first committed record in a range, or -1.
func firstRecord(ctx context.Context, l importer.Log, from, end int64) (int64, error) {
	first := int64(-1)
	_, err := l.Each(ctx, from, end, func(r *record.Record) error {
		first = r.Offset
		return errFound
	})
	if first >= 0 {
		return first, nil
	}
	return first, err
}

// rewindPoint returns nil for a topic that has to be copied anew. An importer continues a copy only if it has the last shared record,
// which a purge or retention may have deleted here.
func (d *departure) rewindPoint(ctx context.Context, topic string) ([]int64, error) {
	t, shared := d.topics[topic], d.move.Topics[topic].Shared
	starts, err := d.here.starts(ctx, []string{topic})
	if err != nil {
		return nil, err
	}
	for p := range int32(len(shared)) {
		if start := starts.at(topic, p); start > 0 {
			_, here := d.importer.Logs(&t, p)
			if first, err := firstRecord(ctx, here, start, shared[p]); first < 0 {
				return nil, err
			}
		}
	}
	return shared, nil
}

// follower returns the link that takes the copies over again, or nil. It may have got another name since the move.
func (d *departure) follower(ctx context.Context) (*linkapi.Status, error) {
	links, err := d.Admin.Links(ctx)
	for n := range links {
		l := &links[n]
		if runs(l) && l.SourceCluster == d.importer.SourceCluster() && l.Settings.Prefix == "" &&
			!slices.ContainsFunc(d.usage.Topics, func(topic string) bool { return !selects(l, topic) }) {
			return l, nil
		}
	}
	return nil, err
}

// catchUp waits until the copies have what was written back. It copies that itself unless a link does.
func (d *departure) catchUp(ctx context.Context) error {
	if len(d.usage.Topics) == 0 {
		return nil
	}
	needed, err := d.source.stableEnds(ctx, d.usage.Topics)
	if err != nil {
		return err
	}
	l, err := d.follower(ctx)
	if err != nil {
		return err
	}
	if l == nil {
		d.warn("the copies follow the source only while an import or a link copies them")
		return d.importUntil(ctx, d.usage.Topics, nil, func() (string, error) { return d.lagging(ctx, needed), nil })
	}
	if err := d.checkRestart(ctx, l.Name); err != nil {
		return err
	}
	if err := d.restartLink(ctx, l.Name, d.move.Name); err != nil {
		return err
	}
	return d.await(ctx, func() (string, error) {
		now, err := d.Admin.Link(ctx, l.Name)
		copies := those(now.Topics, func(t linkapi.TopicStatus) bool { return needed[t.Topic] != nil })
		for _, t := range copies {
			if t.Failure != "" {
				return t.Failure, nil
			}
		}
		if len(copies) < len(needed) {
			return fmt.Sprintf("link %s has to take over the copies%s", l.Name, aside(now.Problems)), err
		}
		return d.lagging(ctx, needed), nil
	})
}
