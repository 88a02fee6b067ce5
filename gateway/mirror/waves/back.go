package waves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// BackOptions say how to move back.
type BackOptions struct {
	// Force turns the obstacles into warnings that only lose or repeat records.
	Force bool
	// Groups go back with the first application, though they have not moved with it.
	Groups []string
	// Confirm gets what will be written before anything changes. Its error ends the command.
	Confirm func(Result) error
}

// ErrInterrupted, as the cause for which the context of Back ends, lets the open transaction commit first.
var ErrInterrupted = errors.New("interrupted")

// departure is one run of an application's move back to the source.
type departure struct {
	*Migration
	BackOptions
	// names are those of all applications of the command.
	names []string
	move  importer.Move
	usage importer.Usage
	// seen is this cluster as it must stay until the copies are rewound.
	seen       observation
	partitions []*partition
	// suppliers are the other applications whose records reach the source before this one starts there. They translate the offsets that
	// its groups have in their topics.
	suppliers []*importer.Move
	// limits has the configs of the topics in the source, and configs those here.
	limits, configs map[string]topicLimits
	// inSource has the groups of the source.
	inSource map[string]group
	// leftOut are the obstacles for deleted topics. They are shown with all others, since --force passes those, too.
	leftOut []string
	// announced counts the records of the preview.
	announced int64
	writer    *writer
	// reported is when the progress was last shown.
	reported time.Time
}

func (m *Migration) departure(name string) (*departure, error) {
	d := &departure{Migration: m, move: m.recorded(name)}
	d.usage = usageOf(&d.move)
	if d.move.State == "" {
		return nil, fmt.Errorf("no application %s has moved here from this source: `troupe migrate plan` lists them", name)
	}
	return d, nil
}

// party are applications that go back together, as those must that read each other's topics.
type party []*departure

// each takes every step for all applications before the next one.
func (p party) each(ctx context.Context, steps ...func(*departure, context.Context) error) error {
	for _, step := range steps {
		for _, d := range p {
			if err := step(d, ctx); err != nil {
				return cmp.Or(context.Cause(ctx), err)
			}
		}
	}
	return nil
}

// Back gives the topics and groups of applications back to the source, with all that was committed here. The names must differ.
func (m *Migration) Back(ctx context.Context, names []string, o BackOptions) (Result, error) {
	var all party
	for _, name := range names {
		d, err := m.departure(name)
		if err != nil {
			return m.result, err
		}
		d.BackOptions, d.names, all = o, names, append(all, d)
	}
	err := inTurn(ctx, all[0].adoptGroups, all.run)
	return m.result, err
}

func (p party) run(ctx context.Context) error {
	var void, leaving, rewinding party
	for _, d := range p {
		switch {
		case d.move.State == importer.MovedBack:
		case d.isVoid():
			void = append(void, d)
		case d.move.State == importer.Rewinding:
			if err := refusal(d.move.Name, d.checkOriginals()); err != nil {
				return err
			}
			rewinding = append(rewinding, d)
		default:
			leaving, rewinding = append(leaving, d), append(rewinding, d)
		}
	}
	if err := leaving.leave(ctx); err != nil {
		return err
	}
	if err := p.each(ctx, (*departure).releaseDeleted); err != nil {
		return err
	}
	for _, d := range rewinding {
		d.did("rewind here, and follow the source again", d.usage.Topics)
	}
	if err := void.each(ctx, (*departure).giveUp); err != nil || p[0].DryRun {
		return err
	}
	err := rewinding.each(ctx, (*departure).warnOfLostRecords, (*departure).rewind, (*departure).catchUp)
	if err == nil {
		for _, d := range rewinding { // a busy group of one must not keep the others' from their offsets
			err = errors.Join(err, d.conclude(ctx))
		}
	}
	if err != nil {
		return fmt.Errorf("%w\nthe application can start in the source, but its copies here are not ready: run the command again", err)
	}
	return nil
}

// isVoid reports whether a move has left nothing to take back. If all output was deleted here, the offsets must not go back either.
func (d *departure) isVoid() bool {
	gone := those(d.usage.Topics, func(name string) bool {
		return d.topics[name].State == importer.Missing || d.topics[name].State == importer.Importing
	})
	return d.move.State == importer.Moving || d.move.State == importer.Moved && len(gone) > 0 && len(gone) == len(d.usage.Topics)
}

func (d *departure) giveUp(ctx context.Context) error {
	d.did("give up the move, and leave the source as it is", []string{d.move.Name})
	if err := d.checkRestart(ctx, d.move.Link); err != nil || d.DryRun {
		return err
	}
	d.move.State = importer.MovedBack
	return d.abandon(ctx, &d.move, &d.move)
}

// leave does all that the applications have to wait for.
func (p party) leave(ctx context.Context) error {
	if len(p) == 0 {
		return nil
	}
	if err := p.preview(ctx); err != nil || p[0].DryRun {
		return err
	}
	if err := p[0].Confirm(p[0].result); err != nil {
		return err
	}
	for _, d := range p {
		w, err := d.newWriter(ctx)
		if err != nil {
			return err
		}
		defer w.close()
		d.writer = w
	}
	write := func(d *departure, ctx context.Context) error { return d.writer.writeAll(ctx) }
	err := p.each(ctx, (*departure).closeTopics, (*departure).recheck, write, (*departure).checkUnchanged, (*departure).commitOffsets)
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w\nthe way back is not finished: keep the application stopped, and run the command again; until the source has "+
		"committed a record, --cancel keeps the application here", err)
}

const reportEvery = 5 * time.Second

// report shows how far a long step has come, unless it has just done that.
func (d *departure) report(format string, done, total int64) {
	if now := d.Clusters.Clock.Now(); now.Sub(d.reported) >= reportEvery {
		d.reported = now
		d.Waiting(fmt.Sprintf(format, done, total))
	}
}

// send sends a step for some topics to the link that holds them, until it is done. ends may be nil.
func (d *departure) send(ctx context.Context, action linkapi.Action, topics []string, ends offsets) (outcome linkapi.Outcome, _ error) {
	name := linkapi.WayBackPrefix + d.move.Name
	h := &linkapi.Handover{Source: d.importer.TargetCluster(), Target: d.importer.SourceCluster(),
		Whole: d.move.State == importer.Rewinding}
	for _, topic := range topics {
		h.Topics = append(h.Topics, linkapi.Point{Topic: topic, ID: msg.TopicID(d.topics[topic].Source.ID),
			Origin: d.move.Topics[topic].ID, Ends: ends[topic]})
	}
	err := d.await(ctx, func() (string, error) {
		l, err := d.link(ctx, name)
		if err != nil {
			return "", err
		}
		if l != nil {
			h.Version = l.Version
		}
		outcome, err = d.Admin.ChangeLink(ctx, name, action, linkapi.Change{Handover: h, Application: d.move.Name})
		return outcome.Pending, err
	})
	return outcome, err
}

func (d *departure) closeTopics(ctx context.Context) error {
	// Another run may have come further while this one has waited for its confirmation.
	moves, err := d.importer.Moves(ctx)
	if err != nil {
		return err
	}
	d.moves = moves
	now := d.recorded(d.move.Name)
	if now.State != d.move.State {
		return fmt.Errorf("another command has changed the state of the application to %q", now.State)
	}
	d.move.Offsets, d.move.Aborted = now.Offsets, now.Aborted
	if err := d.enter(ctx, &d.move, importer.MovingBack); err != nil || len(d.usage.Topics) == 0 {
		return err
	}
	_, err = d.send(ctx, linkapi.Close, d.usage.Topics, nil)
	return err
}

// releaseDeleted opens the topics that an earlier run has closed, and that can't go back any more.
func (d *departure) releaseDeleted(ctx context.Context) error {
	if len(d.move.Deleted) == 0 {
		return nil
	}
	held, err := d.link(ctx, linkapi.WayBackPrefix+d.move.Name)
	if held == nil {
		return err
	}
	closed := common(closedIn(held), d.move.Deleted)
	d.did("open to producers here again, since the source has deleted the original", closed)
	if d.DryRun || len(closed) == 0 && len(held.Topics) > 0 {
		return nil
	}
	_, err = d.send(ctx, linkapi.Reopen, closed, nil) // it also deletes a link that holds nothing more
	return err
}

func closedIn(l *linkapi.Status) (topics []string) {
	for _, t := range l.Topics {
		if t.State == linkapi.Closed {
			topics = append(topics, t.Topic)
		}
	}
	return topics
}

// checkUnchanged fails if this cluster was used since the preview.
func (d *departure) checkUnchanged(ctx context.Context) error {
	now, err := d.here.observe(ctx, d.usage)
	if err != nil {
		return err
	}
	return refusal(d.move.Name, d.activity(ctx, now))
}

// recheck looks at both clusters again, now that the topics are closed and earlier runs are fenced.
func (d *departure) recheck(ctx context.Context) error {
	if err := inTurn(ctx, d.checkUnchanged, d.awaitStable, d.locate); err != nil {
		return err
	}
	obstacles, err := obstaclesOf(ctx, d.foreignRecords, d.checkBacklogs, d.checkDelays)
	return errors.Join(err, refusal(d.move.Name, obstacles))
}

// unstableTopics returns the topics that have an open transaction in the source. The ends are read first, so that a producer without
// transactions does not look like one.
func (d *departure) unstableTopics(ctx context.Context) ([]string, error) {
	ends, err := d.source.ends(ctx, d.usage.Topics)
	if err != nil {
		return nil, err
	}
	stable, err := d.source.stableEnds(ctx, d.usage.Topics)
	reaches := func(stable, end int64) bool { return stable >= end }
	return those(d.usage.Topics, func(topic string) bool { return !slices.EqualFunc(stable[topic], ends[topic], reaches) }), err
}

// awaitStable waits until the source has written the markers of the transactions in the topics.
func (d *departure) awaitStable(ctx context.Context) error {
	return d.await(ctx, func() (string, error) {
		open, err := d.unstableTopics(ctx)
		if len(open) > 0 {
			return "a transaction has to end in the source's " + importer.SomeOf(open), err
		}
		return "", err
	})
}

// CancelBack opens an application's topics here again, if its way back has written nothing to the source.
func (m *Migration) CancelBack(ctx context.Context, name string) (Result, error) {
	d, err := m.departure(name)
	if err == nil && d.move.State != importer.Moved {
		err = d.cancel(ctx)
	}
	return m.result, err
}

// awaitAbort waits for the marker of a fenced run, but not for ever: the open transaction may be somebody else's.
func (d *departure) awaitAbort(ctx context.Context) error {
	if d.DryRun {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, d.Clusters.Timeout)
	defer cancel()
	return d.awaitStable(ctx)
}

func (d *departure) cancel(ctx context.Context) error {
	if d.move.State != importer.MovingBack {
		return fmt.Errorf("application %s is %s, which can't be cancelled: run the command without --cancel", d.move.Name, d.move.State)
	}
	if !d.DryRun {
		w, err := d.newWriter(ctx)
		if err != nil {
			return err
		}
		w.close()
		ctx = kadm.RequireStable(ctx)
	}
	if err := d.readProgress(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(d.partitions, func(p *partition) bool { return p.written > p.shared }) {
		return fmt.Errorf("the source has records of application %s already: finish the way back, and then move it again", d.move.Name)
	}
	if err := inTurn(ctx, d.awaitAbort, d.readSourceEnds, d.countAborted); err != nil {
		d.warn("whether the source has aborted records is unknown: %v", err)
	}
	d.did("keep the application here, and open its topics again", []string{d.move.Name})
	if d.DryRun {
		return nil
	}
	if topics := slices.Concat(d.usage.Topics, d.move.Deleted); len(topics) > 0 {
		if _, err := d.send(ctx, linkapi.Reopen, topics, nil); err != nil {
			return err
		}
	}
	d.move.Offsets = nil
	return d.enter(ctx, &d.move, importer.Moved)
}
