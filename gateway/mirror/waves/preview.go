package waves

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// Backlog is what a topic has got here, and the source still lacks.
type Backlog struct {
	Topic   string `json:"topic"`
	Records int64  `json:"records"`
	// Bytes is the size of their keys, values and headers.
	Bytes int64 `json:"bytes"`
	// Tombstones counts those of the records that stand for tombstones which compaction has removed here.
	Tombstones int64 `json:"restored_tombstones,omitempty"`
}

// preview reads all that has to be written, and refuses what would fail or do harm. It changes nothing.
func (p party) preview(ctx context.Context) (refused error) {
	if err := p.each(ctx, (*departure).begin); err != nil {
		return err
	}
	if err := p[0].pause(ctx); err != nil {
		return err
	}
	for _, d := range p {
		for _, other := range those(p, func(other *departure) bool { return other != d }) {
			d.suppliers = append(d.suppliers, &other.move)
		}
		for _, move := range those(d.moves, func(move importer.Move) bool { return move.State == importer.Rewinding }) {
			d.suppliers = append(d.suppliers, &move)
		}
		refused = errors.Join(refused, d.check(ctx))
		d.did("close here, and append the new records in the source", d.usage.Topics)
		d.did("give groups back with their offsets", d.usage.Groups)
	}
	if refused != nil || !p[0].DryRun {
		return refused
	}
	return p.each(ctx, (*departure).countAborted)
}

// begin takes the first look at this cluster.
func (d *departure) begin(ctx context.Context) error {
	if err := refusal(d.move.Name, d.checkTopics()); err != nil {
		return err
	}
	links, err := d.Admin.Links(ctx) // the later steps need that listener
	if err != nil {
		return err
	}
	if here := d.importer.TargetCluster(); len(links) > 0 && links[0].Cluster != here {
		return fmt.Errorf("--operator leads to cluster %s, and the application is in %s", links[0].Cluster, here)
	}
	d.seen, err = d.here.observe(ctx, d.usage)
	return err
}

func (d *departure) check(ctx context.Context) error {
	if err := inTurn(ctx, d.readProgress, d.readSourceEnds); err != nil {
		return err
	}
	obstacles, err := obstaclesOf(ctx, d.checkGroups, d.checkSourceGroups, d.checkSourceInput, d.checkTransactions, d.checkSourceBroker,
		d.checkSourceTopics, d.checkLink, d.checkSize, d.foreignTransactions, d.foreignRecords, d.countRecords, d.checkBacklogs,
		d.checkDelays)
	if err != nil {
		return err
	}
	return errors.Join(d.warnOfUncarried(ctx), refusal(d.move.Name, append(obstacles, d.leftOut...)))
}

func obstaclesOf(ctx context.Context, checks ...func(context.Context) ([]string, error)) (obstacles []string, _ error) {
	for _, check := range checks {
		found, err := check(ctx)
		if err != nil {
			return nil, err
		}
		obstacles = append(obstacles, found...)
	}
	return obstacles, nil
}

// checkTopics leaves out the topics that can't go back, since one of the clusters no longer has what has moved.
func (d *departure) checkTopics() (obstacles []string) {
	for name, moved := range d.move.Topics {
		switch t := d.topics[name]; {
		case t.Err != nil:
			obstacles = append(obstacles, t.Err.Error())
		case t.State != importer.Finished || msg.TopicID(t.Here.ID) != moved.ID:
			d.leftOut = append(d.leftOut, d.leaveOut(name)...)
		case len(t.Source.Partitions) != len(t.Here.Partitions):
			obstacles = append(obstacles, fmt.Sprintf("topic %s has %d partitions here, and %d in the source: add the missing ones", name,
				len(t.Here.Partitions), len(t.Source.Partitions)))
		}
	}
	return obstacles
}

func (d *departure) leaveOut(topic string) (obstacles []string) {
	delete(d.move.Topics, topic)
	d.usage, d.move.Deleted = usageOf(&d.move), append(d.move.Deleted, topic)
	if d.topics[topic].State == importer.Unrelated {
		d.warn("the source's %s can't be copied while this cluster has its own: after the way back, fork that if you need its records, "+
			"and delete it", topic)
	}
	return d.unlessForced("topic %s was deleted in one of the clusters since the move, so what it has got here does not reach the source",
		topic)
}

func (d *departure) activity(ctx context.Context, now observation) []string {
	writers := func(topic string) []string {
		producers, _ := d.here.producers(ctx, []string{topic}) // they are only a hint
		return (&evidence{producers: producers}).writers(topic)
	}
	return activity{Usage: d.usage, cluster: d.here.name, before: d.seen, now: now, writers: writers,
		forReaders: "stop it until this command has finished, since the records get other offsets"}.obstacles()
}

// checkGroups checks that the application is stopped, and that the source has its input.
func (d *departure) checkGroups(ctx context.Context) ([]string, error) {
	now, errHere := d.here.observe(ctx, d.usage)
	topics, errTopics := d.here.admin.ListTopics(ctx)
	there, errThere := d.source.groups(ctx, nil)
	if err := errors.Join(errHere, errTopics, errThere); err != nil {
		return nil, err
	}
	d.inSource = there
	obstacles := slices.Concat(d.activity(ctx, now), membersIn(d.source.name, there, d.usage.Groups),
		d.checkOtherGroups(now.groups))
	internal := those(topics.Names(), func(topic string) bool { return slices.Contains(d.usage.Groups, processorOf(topic, now.groups)) })
	for _, name := range append(inputOf(d.usage, now.groups), internal...) {
		_, isFork := msg.StemOfFork(name)
		switch owner := d.ownerOf(resource{name: name}); {
		case slices.Contains(d.usage.Topics, name) || isFork || d.supplierOf(name) != nil:
		case owner != nil && owner.State != importer.Rewinding && !slices.Contains(d.names, owner.Name):
			obstacles = append(obstacles, fmt.Sprintf("it reads %s, which application %s writes here: move that back first, or together "+
				"with `troupe migrate back %s %[2]s`", name, owner.Name, strings.Join(d.names, " ")))
		case d.topics[name].State != importer.Importing:
			obstacles = append(obstacles, d.unlessForced("it uses %s, which is no copy of a topic in the source, and stays here", name)...)
		}
	}
	d.warnOfNewTopics(topics.Names())
	if slices.ContainsFunc(internal, func(topic string) bool { return strings.HasSuffix(topic, changelogSuffix) }) {
		d.warn("delete the application's local state (state.dir) before it starts: its checkpoints name the offsets of this cluster")
	}
	for _, name := range d.usage.Groups {
		if g, exists := there[name]; exists && len(now.groups[name].offsets) > 0 && g.share != now.groups[name].share {
			obstacles = append(obstacles, fmt.Sprintf("group %q has another type in the source: delete it there", name))
		}
		for _, o := range now.groups[name].offsets {
			d.warnOfLateReads(name, o)
			if at, _ := there[name].offsetIn(o.Topic, o.Partition); at > o.At && d.topics[o.Topic].State == importer.Importing {
				d.warn("group %q has read more of %s in the source than here, and reads that again", name, o.Topic)
			}
		}
	}
	return obstacles, nil
}

// warnOfNewTopics names what the application may have created since its move.
func (d *departure) warnOfNewTopics(here []string) {
	added := those(here, func(name string) bool {
		_, inSource := d.topics[name]
		_, isFork := msg.StemOfFork(name)
		return !inSource && !isFork && !strings.HasPrefix(name, "_")
	})
	if len(added) > 0 {
		d.warn("these topics exist only here, and stay here even if the application writes them: %s", importer.SomeOf(added))
	}
}

// checkLink checks that the link can take the copies over again.
func (d *departure) checkLink(ctx context.Context) ([]string, error) {
	if len(d.usage.Topics) == 0 {
		return nil, nil
	}
	l, err := d.follower(ctx)
	if l == nil {
		return nil, err
	}
	if err := d.checkRestart(ctx, l.Name); err != nil {
		return d.unlessForced("the copies would not follow the source again: %v", err), ctx.Err()
	}
	return nil, nil
}

// checkSize checks that the move will fit into its record.
func (d *departure) checkSize(ctx context.Context) ([]string, error) {
	const roomPerPartition, room = 20, 4 << 10 // for the final ends, and for longer offsets and counts of aborted records
	move := d.move
	move.Offsets = d.positions()
	encoded, _ := json.Marshal(move) // strings and numbers always encode
	size := int64(len(encoded) + roomPerPartition*len(d.partitions) + room)
	configs, err := kafkaclient.ConfigsOfTopic(ctx, d.here.admin, msg.LinkLedgerTopic)
	if size > limitOf(configs, "max.message.bytes") {
		return []string{fmt.Sprintf("the groups have too many offsets: raise max.message.bytes of topic %s here to %d", msg.LinkLedgerTopic,
			size)}, nil
	}
	return nil, err
}

// unlessForced returns an obstacle, or makes a warning of it.
func (d *departure) unlessForced(format string, args ...any) []string {
	if d.Force {
		d.warn(format, args...)
		return nil
	}
	return []string{fmt.Sprintf(format, args...) + "; --force continues anyway"}
}

// foreignTransactions names those that hide records from foreignRecords. Once the way back has begun, they may be its own.
func (d *departure) foreignTransactions(ctx context.Context) ([]string, error) {
	if d.move.State != importer.Moved {
		return nil, nil
	}
	open, err := d.unstableTopics(ctx)
	if err != nil || len(open) == 0 {
		return nil, err
	}
	return d.unlessForced("a transaction is open in the source's %s, and the topics would stay closed until it ends: stop its producer, "+
		"or abort it", importer.SomeOf(open)), nil
}

// foreignRecords names what others have written to the source since the move. Aborted attempts of the way back are invisible.
func (d *departure) foreignRecords(ctx context.Context) (obstacles []string, _ error) {
	for _, p := range d.partitions {
		if p.sourceEnd < p.shared {
			obstacles = append(obstacles, fmt.Sprintf("the source has lost records of %s: it ends at offset %d, and had %d at the move", p,
				p.sourceEnd, p.shared))
			continue
		}
		first, err := firstRecord(ctx, p.source, p.written, p.sourceEnd)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", p, err)
		}
		if _, isDiscarded := d.move.Discarded[p.String()]; isDiscarded && first < 0 {
			obstacles = append(obstacles, d.unlessForced("the source has deleted the records of %s from the earlier way back, and its "+
				"readers may have got some of those that are written now", p)...)
		}
		if first >= 0 {
			obstacles = append(obstacles, d.unlessForced("others have written to %s in the source since the move, from offset %d: the "+
				"records from here would follow theirs, and groups would skip theirs", p, first)...)
		}
	}
	return obstacles, nil
}

func (d *departure) countRecords(ctx context.Context) (obstacles []string, _ error) {
	isLocal, err := d.localSchemas(ctx)
	if err != nil {
		return nil, err
	}
	var read, atMost int64
	var gained *growth
	readers := d.readers()
	for _, p := range d.partitions {
		atMost += d.seen.stable.at(p.topic, p.number) - p.next
	}
	d.reported = d.Clusters.Clock.Now()
	for _, topic := range d.usage.Topics {
		b, found, local := Backlog{Topic: topic}, extremes{oldest: math.MaxInt64}, map[string]bool{}
		count := func(r *record.Record) error {
			read = min(read+1, atMost)
			d.report("%d of at most %d new records are checked", read, atMost)
			b.Records, b.Bytes = b.Records+1, b.Bytes+int64(sizeOf(r))
			found.add(r)
			gained.add(r)
			for _, part := range [...]schemaid.Part{schemaid.Key(r), schemaid.Value(r)} {
				if id, _, named := part.Schema(); named && isLocal(id) {
					local[id.String()] = true
				}
			}
			return nil
		}
		expired := 0
		for _, p := range those(d.partitions, func(p *partition) bool { return p.topic == topic }) {
			if gained, err = d.growthOf(ctx, p, readers); err != nil {
				return nil, err
			}
			holes, err := p.here.Each(ctx, p.next, d.seen.stable.at(topic, p.number), count)
			if copied := b.Records; err == nil && d.mayLackTombstones(p, holes) {
				var keys int
				keys, err = d.eachLostTombstone(ctx, p, count)
				b.Tombstones, expired = b.Tombstones+b.Records-copied, expired+keys
			}
			if err != nil {
				return nil, fmt.Errorf("reading %s: %w", p, err)
			}
			replaced, err := d.checkRecovery(ctx, p)
			if err != nil {
				return nil, fmt.Errorf("reading %s: %w", p, err)
			}
			obstacles = slices.Concat(obstacles, replaced, d.checkGrowth(p, gained))
		}
		d.announce(b, expired)
		if found.newest > latestTimestamp {
			d.warn("records of %s have timestamps after the year 2262, and get one in that year in the source", topic)
		}
		obstacles = slices.Concat(obstacles, d.checkExpiry(topic, found.oldest), d.checkCompaction(b),
			d.limits[topic].obstacles(topic, found, d.Clusters.Clock.Now()))
		if len(local) > 0 {
			obstacles = append(obstacles, d.unlessForced("records of %s use schemas that were registered only here: import them into the "+
				"source's registry with %s", topic, schemas.ListIDs(slices.Sorted(maps.Keys(local))))...)
		}
	}
	return obstacles, nil
}

func (d *departure) announce(b Backlog, expired int) {
	d.result.Topics, d.announced = append(d.result.Topics, b), d.announced+b.Records
	if b.Tombstones > 0 {
		d.warn("the records of %s include tombstones for keys that were deleted and compacted here: %d", b.Topic, b.Tombstones)
	}
	if expired > 0 {
		d.warn("keys of %s that are gone here, but may only have expired or been lost in a restore, get no tombstone and keep their "+
			"old value in the source: %d", b.Topic, expired)
	}
}

// localSchemas returns what reports whether the source's registry lacks a schema of this one, or has another under its id.
func (d *departure) localSchemas(ctx context.Context) (func(schemaid.ID) bool, error) {
	none := func(schemaid.ID) bool { return false }
	if len(d.usage.Topics) == 0 || slices.Contains(d.usage.Topics, msg.SchemasTopic) ||
		d.topics[msg.SchemasTopic].State == importer.Importing {
		return none, nil
	}
	here := schemas.Registry{Client: d.here.client, Clock: d.Clusters.Clock}
	if err := here.Read(ctx); err != nil || !here.Exists() {
		return none, err
	}
	source := schemas.Registry{Client: d.source.client, Clock: d.Clusters.Clock}
	if err := source.Read(ctx); err != nil {
		return nil, fmt.Errorf("comparing the schemas with those of the source: %w", err)
	}
	verdicts := map[schemaid.ID]bool{}
	return func(id schemaid.ID) bool {
		if local, known := verdicts[id]; known {
			return local
		}
		if versions := here.Catalog.Named(id); len(versions) > 0 {
			missing, conflicting := source.Catalog.Compare(here.Catalog, versions)
			verdicts[id] = len(missing)+len(conflicting) > 0
		}
		return verdicts[id]
	}, nil
}
