package waves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
)

// partition is a partition on its way back.
type partition struct {
	topic        string
	number       int32
	source, here importer.Log
	// id is that of the topic here. A rewind changes it, so the progress of an earlier way back never counts. A restore keeps it, and
	// uses the offsets again, but changes the id of the cluster.
	id      msg.TopicID
	cluster string
	// restored is set if the log has been restored or recovered.
	restored bool
	// shared is where both logs ended at the move. next and written are the offsets after the last record that was written back, here
	// and in the source.
	shared, next, written int64
	// resumed is set if an earlier run has written some of its records.
	resumed bool
	// sourceEnd is the offset that the next record should get in the source.
	sourceEnd int64
	// waiting are the offsets of groups that are translated with a later record, in ascending order.
	waiting []*importer.Translation
}

func (p *partition) String() string { return fmt.Sprintf("%s:%d", p.topic, p.number) }

// progressTag begins the metadata of the offset in which the source keeps the progress, with the version of its format.
func (p *partition) progressTag() string { return "back/2 " + p.id.String() + " " + p.cluster + " " }

func (p *partition) progress() (offset int64, metadata string) {
	return p.written, p.progressTag() + strconv.FormatInt(p.next, 10)
}

// resume continues after the source's progress, if that is its own. It reports whether it is that of the topic before a restore.
func (p *partition) resume(offset int64, metadata string) (outdated bool) {
	p.next, p.written = p.shared, p.shared
	text, ours := strings.CutPrefix(metadata, p.progressTag())
	if !ours && !p.restored { // release 0.6.0 does not name the cluster
		text, ours = strings.CutPrefix(metadata, "back/1 "+p.id.String()+" ")
	}
	if next, err := strconv.ParseInt(text, 10, 64); ours && err == nil && offset > p.shared { // else it precedes the move
		p.next, p.written, p.resumed = next, offset, true
	}
	return !ours && strings.Contains(metadata, p.id.String())
}

// translate gives the groups that have not read the record at an offset here the offset that it has in the source. It reports whether
// there were any.
func (p *partition) translate(here, source int64) (found bool) {
	for ; len(p.waiting) > 0 && p.waiting[0].Here <= here; p.waiting = p.waiting[1:] {
		p.waiting[0].Source, found = source, true
	}
	return found
}

// progressID is the transactional id, and the name of the group.
func (d *departure) progressID() string { return importer.ProgressPrefix + d.move.Name }

// readProgress sets the partitions.
func (d *departure) readProgress(ctx context.Context) error {
	if len(d.usage.Topics) == 0 {
		return nil
	}
	fetched, err := d.source.admin.FetchOffsets(ctx, d.progressID())
	if err = cmp.Or(err, fetched.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("reading the progress from group %s in the source: %w", d.progressID(), err)
	}
	d.partitions = nil
	for _, name := range d.usage.Topics {
		t, moved := d.topics[name], d.move.Topics[name]
		for n := range int32(len(t.Here.Partitions)) {
			p := &partition{topic: name, number: n, id: moved.ID, cluster: d.importer.TargetCluster(), shared: moved.SharedIn(n),
				restored: msg.FollowsLoss(t.Here.Partitions[n].LeaderEpoch)}
			p.source, p.here = d.importer.Logs(&t, n)
			if p.resume(fetched[name][n].At, fetched[name][n].Metadata) {
				d.warn("the source has records of %s from a way back before a restore, whose progress does not count: all records since "+
					"the move are written, so it may get some twice", name)
			}
			d.partitions = append(d.partitions, p)
		}
	}
	return d.discardForeignProgress(ctx)
}

func (d *departure) readSourceEnds(ctx context.Context) error {
	ends, err := d.source.stableEnds(ctx, d.usage.Topics)
	for _, p := range d.partitions {
		p.sourceEnd = ends.at(p.topic, p.number)
	}
	return err
}

// countAborted adds what the last runs have left after their progress to the move, and warns of the sum. A dry run fences nobody, so it
// also counts the transaction that is still open.
func (d *departure) countAborted(ctx context.Context) error {
	ends, err := d.source.ends(ctx, d.usage.Topics)
	if err != nil {
		return err
	}
	all, byTopic := map[string]importer.Aborted{}, map[string]int64{}
	for _, p := range d.partitions {
		earlier := d.move.Aborted[p.String()]
		found, err := p.source.CountAborted(ctx, max(p.written, earlier.End), p.sourceEnd)
		if err != nil {
			return fmt.Errorf("reading %s: %w", p, err)
		}
		found.Records += earlier.Records
		if d.DryRun && d.move.State == importer.MovingBack {
			found.Records += max(ends.at(p.topic, p.number)-found.End, 0)
		}
		if found.Records > 0 {
			all[p.String()] = found
			byTopic[p.topic] += found.Records
		}
	}
	d.move.Aborted = all
	for _, topic := range sortedKeys(byTopic) {
		d.warn("aborted records in the source's %s, as of a killed run: %d; consumers get them in addition unless they have "+
			"isolation.level=read_committed", topic, byTopic[topic])
	}
	return nil
}

// locate finds out where to continue. Earlier runs must be fenced.
func (d *departure) locate(ctx context.Context) error {
	if err := inTurn(kadm.RequireStable(ctx), d.readProgress, d.readSourceEnds, d.countAborted); err != nil {
		return err
	}
	earlier := d.move.Offsets
	d.move.Offsets = d.positions()
	for _, p := range d.partitions {
		for _, name := range p.prepare(d.move.Offsets, earlier) {
			d.warn("group %q has committed in %s since the way back was interrupted, and reads some records again", name, p.topic)
		}
	}
	if err := d.skipDeleted(ctx); err != nil {
		return err
	}
	return d.importer.StoreMove(ctx, &d.move) // one that is too large fails before anything is written
}

// prepare sets waiting, and translates the offsets within what earlier runs have written. It returns the groups for which these runs have
// stored no translation: they get the nearest one before their offset.
func (p *partition) prepare(all, earlier []importer.Translation) (inexact []string) {
	isOwn := func(t importer.Translation) bool {
		return t.Topic == p.topic && t.Partition == p.number && t.Here > p.shared
	}
	for n := range all {
		switch t := &all[n]; {
		case !isOwn(*t):
		case t.Here >= p.next:
			p.waiting = append(p.waiting, t)
		default:
			nearest := importer.Translation{Here: p.shared, Source: p.shared}
			for _, e := range earlier {
				if isOwn(e) && e.Here <= t.Here && e.Here > nearest.Here {
					nearest = e
				}
			}
			t.Source = nearest.Source
			if nearest.Here != t.Here {
				inexact = append(inexact, t.Group)
			}
		}
	}
	slices.SortFunc(p.waiting, func(a, b *importer.Translation) int { return cmp.Compare(a.Here, b.Here) })
	return inexact
}
