package importer

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// checkpoint says how far the copy of a compacted partition is known to lack no tombstone: up to end, with the source's log start at
// start. It is kept in the ledger, so that the next process need not compare the whole logs again. The zero value claims nothing.
type checkpoint struct{ start, end int64 }

func (c checkpoint) String() string { return fmt.Sprintf("%d %d", c.start, c.end) }

// checkpointKey has the id of the copy, so that a new one begins without checkpoints.
func checkpointKey(at *places, partition int32) string {
	return fmt.Sprintf("keys/1 %s %d", msg.TopicID(at.to.ID), partition)
}

func parseCheckpoint(text string) (c checkpoint) {
	if _, err := fmt.Sscan(text, &c.start, &c.end); err != nil {
		return checkpoint{}
	}
	return c
}

// missesTrim reports whether the source has deleted records that the copy can't delete: it has had another cleanup.policy meanwhile.
func (c checkpoint) missesTrim(p policy, start int64) bool { return !p.deletes && start > c.start }

// checkSince compares the keys up to end, unless nothing can have been missed since a checkpoint. Holes from the offset whole on
// don't matter: these records were copied before the source removed them.
func (c *comparison) checkSince(ctx context.Context, since checkpoint, start, whole, end int64) error {
	if !since.missesTrim(c.policy, start) {
		if found, err := newCursor(c.source, since.end, c.memory).findHole(ctx, whole); err != nil || !found {
			return err
		}
	}
	return c.checkKeys(ctx, end)
}

// needsAudit reports whether the copy may have keys that the source has deleted.
func (p *partition) needsAudit() bool {
	policy, since := p.topic.places.Load().policy, p.audited.Load()
	return policy.compacts && (since == nil || since.end < p.wholeFrom.Load() || since.missesTrim(policy, p.start.Load()))
}

// auditor compares the keys of compacted partitions, one at a time, while the lanes continue.
type auditor struct {
	importer *Importer
	source   *kgo.Client
}

func (a *auditor) run(ctx context.Context) {
	for saved := a.importer.Clock.Now(); ctx.Err() == nil; clock.Sleep(ctx, a.importer.Clock, failurePause) {
		due := a.due()
		a.load(ctx, due)
		for _, p := range due {
			a.importer.judge(p, "comparing the keys of ", a.audit(ctx, p))
			if a.importer.Clock.Now().Sub(saved) >= syncEvery {
				if err := a.save(ctx); isDenial(err) {
					a.importer.sayOnce("%v, so the keys of compacted topics are compared again after a restart", err)
				} else {
					a.importer.problem("saving checkpoints", err)
				}
				saved = a.importer.Clock.Now()
			}
		}
	}
}

// due returns the compacted partitions that have caught up. During a backlog, the next fetch is likely to find another hole.
func (a *auditor) due() (due []*partition) {
	for _, t := range a.importer.copied() {
		at := t.places.Load()
		for _, p := range t.partitions {
			if at.policy.compacts && hasID(at.to) && p.caughtUp.Load() && p.verified.Load() > 0 && p.stopped() == nil {
				due = append(due, p)
			}
		}
	}
	return due
}

// load gives new partitions their checkpoints. Without the ledger they begin with none, which only costs time.
func (a *auditor) load(ctx context.Context, due []*partition) {
	var entries map[string]string
	loaded := false
	for _, p := range due {
		if p.audited.Load() != nil {
			continue
		}
		if !loaded {
			entries, _ = a.importer.ledger.load(ctx) // save reports what is wrong with it
			loaded = true
		}
		since := parseCheckpoint(entries[checkpointKey(p.topic.places.Load(), p.number)])
		p.audited.Store(&since)
	}
}

func (a *auditor) audit(ctx context.Context, p *partition) error {
	now := checkpoint{start: p.start.Load(), end: p.next.Load()} // before wholeFrom, which covers at least these records
	if now.end == unknown {
		return nil
	}
	c := a.importer.comparison(a.source, p.topic.places.Load(), p.number)
	c.await = func(ctx context.Context, offset int64) error {
		return p.await(ctx, a.importer.Clock, offset, 2*a.importer.Timeout)
	}
	if err := c.checkSince(ctx, *p.audited.Load(), now.start, min(p.wholeFrom.Load(), now.end), now.end); err != nil {
		return err
	}
	p.audited.Store(&now)
	return nil
}

// await waits until the lane has copied the records before an offset.
func (p *partition) await(ctx context.Context, c clock.Clock, offset int64, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for p.next.Load() < offset {
		if !clock.Sleep(ctx, c, quietPause) {
			return fmt.Errorf("waiting for the copy to reach offset %d: %w", offset, ctx.Err())
		}
	}
	return nil
}

// save writes the checkpoints that the ledger lacks.
func (a *auditor) save(ctx context.Context) error {
	entries, err := a.importer.ledger.load(ctx)
	if err != nil {
		return err
	}
	changes := map[string]string{}
	for _, t := range a.importer.copied() {
		for _, p := range t.partitions {
			key := checkpointKey(t.places.Load(), p.number)
			if c := p.audited.Load(); c != nil && c.end > 0 && p.lane.Load() != nil && *c != parseCheckpoint(entries[key]) {
				changes[key] = c.String()
			}
		}
	}
	return a.importer.ledger.store(ctx, changes)
}
