package reversal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

func (r *run) switchOver(ctx context.Context) error {
	if err := r.checkLevels(); err != nil {
		return err
	}
	if err := r.awaitLag(ctx); err != nil {
		return err
	}
	if err := r.check(); err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	h := r.handover(linkapi.Following, linkapi.FailedOver)
	h.Planned = true
	if len(r.handover(linkapi.Following).Topics) == 0 { // an earlier run has opened them
		return r.complete(ctx, h)
	}
	demotion, err := r.demotion(ctx, h)
	if err != nil {
		return err
	}
	trial := demotion
	trial.DryRun = true
	if _, err := r.send(ctx, &r.Source, linkapi.Demote, trial); err != nil {
		return err
	}
	checked, err := r.send(ctx, &r.Target, linkapi.Promote, linkapi.Change{DryRun: true, AcceptLoss: r.AcceptLoss, Handover: h})
	if err != nil {
		if r.there != nil && r.there.Has(linkapi.Closed) {
			return fmt.Errorf("%w\nTHE SOURCE REJECTS PRODUCERS since an earlier run: run the command again, with or without --cancel", err)
		}
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	if r.DryRun {
		r.result.Changes = append(r.result.Changes, "open the copies to producers once they have all records, and reverse the link")
		return nil
	}
	r.result.Changes, r.result.Warnings = []string{}, nil
	if r.AcceptLoss { // no later step names what was accepted
		r.result.Warnings = checked.Warnings
	}
	if err := r.move(ctx, demotion); err != nil {
		if failed := r.revert(context.WithoutCancel(ctx)); failed != nil {
			return fmt.Errorf("%w\nTHE SOURCE MAY REJECT PRODUCERS, as the switchover could not be cancelled: %v\nrun the command again, "+
				"with or without --cancel", err, failed)
		}
		return fmt.Errorf("%w\nthe switchover is cancelled, and the source takes producers", err)
	}
	return r.complete(ctx, h)
}

// awaitLag gives a link that has just started, as after a reversal, a few seconds to hear from its source.
func (r *run) awaitLag(ctx context.Context) error {
	isUnknown := func(t linkapi.TopicStatus) bool { return t.State == linkapi.Following && t.LagSeconds == nil }
	for began := r.Clock.Now(); r.here.State == linkapi.Following && slices.ContainsFunc(r.here.Topics, isUnknown) &&
		r.Clock.Now().Sub(began) < 5*time.Second; {
		clock.Sleep(ctx, r.Clock, 4*retryPause)
		if err := r.look(ctx); err != nil {
			return err
		}
		if r.here == nil {
			return fmt.Errorf("link %s was deleted or reversed meanwhile", r.Link)
		}
	}
	return nil
}

// check rejects a switchover that would not get done within its pause.
func (r *run) check() error {
	if len(r.here.Topics) == 0 {
		return fmt.Errorf("link %s has no topics: if it is about to copy one, try again when `troupe link status %[1]s` shows that", r.Link)
	}
	for _, t := range r.here.Topics {
		begun := r.there != nil && slices.ContainsFunc(r.there.Topics, func(s linkapi.TopicStatus) bool {
			return s.Topic == t.Topic && s.Origin == t.ID
		})
		switch {
		case t.State == linkapi.FailedOver && begun:
		case t.State == linkapi.FailedOver:
			return fmt.Errorf("topic %s has failed over: run `troupe link failback` first, or undo that with `troupe link resume`; if it "+
				"has no original to follow, fork it if you need its records, and delete it here", t.Topic)
		case t.State != linkapi.Following:
			return fmt.Errorf("topic %s is %s: see `troupe link status %s`", t.Topic, t.State, r.Link)
		case r.here.State != linkapi.Following:
			return fmt.Errorf("link %s is %s: see `troupe link status %s`", r.Link, r.here.State, r.Link)
		case !begun && (t.LagSeconds == nil || *t.LagSeconds > r.MaxPause.Seconds()):
			if t.OpenTransaction {
				return fmt.Errorf("topic %s waits for an open transaction: `troupe txn list` in the source shows it", t.Topic)
			}
			records, behind := t.DescribeLag()
			return fmt.Errorf("topic %s has not caught up (lag %s, behind %s): wait until it is less than --max-pause behind",
				t.Topic, records, behind)
		}
	}
	return nil
}

// move closes the source and opens this cluster, within the pause.
func (r *run) move(ctx context.Context, demotion linkapi.Change) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer r.Clock.AfterFunc(r.MaxPause, func() { cancel(fmt.Errorf("it takes longer than --max-pause %s", r.MaxPause)) }).Stop()
	began, h := r.Clock.Now(), demotion.Handover
	closed, err := r.send(ctx, &r.Source, linkapi.Demote, demotion)
	if err == nil {
		ends := map[string][]int64{}
		for _, p := range closed.Points {
			ends[p.Topic] = p.Ends
		}
		for n := range h.Topics {
			if p := &h.Topics[n]; p.Ends == nil { // the others are open here
				p.Ends = ends[p.Topic]
			}
		}
		_, err = r.send(ctx, &r.Target, linkapi.Promote, linkapi.Change{AcceptLoss: r.AcceptLoss, Handover: h})
	}
	if r.there == nil || !r.there.Has(linkapi.Closed) {
		r.result.PausedSeconds = r.Clock.Now().Sub(began).Seconds()
	}
	if err != nil && ctx.Err() != nil && !strings.Contains(err.Error(), context.Cause(ctx).Error()) {
		return context.Cause(ctx)
	}
	return err
}

// revert opens the source again, unless this cluster has opened a topic. The version of the source's link is read before the abort, so
// that another run, which would have to close the source after that, keeps this one from opening it.
func (r *run) revert(ctx context.Context) error {
	for pending := true; pending; {
		if err := r.look(ctx); err != nil || r.there == nil {
			return err
		}
		if r.here == nil {
			return fmt.Errorf("link %s is reversed already: to move the producers back, run `troupe link switchover` in the other cluster",
				r.Link)
		}
		h := r.handover(linkapi.Following, linkapi.Failed, linkapi.FailedOver)
		if err := r.step(ctx, &r.Target, linkapi.Abort, h); err != nil {
			return err
		}
		h.Version = r.there.Version
		outcome, err := r.Source.ChangeLink(ctx, r.Link, linkapi.Reopen, linkapi.Change{DryRun: r.DryRun, Handover: h})
		if err != nil {
			return inSource(err)
		}
		r.result.Changes, pending = append(r.result.Changes, outcome.Changes...), outcome.Pending != "" && !r.DryRun
	}
	return nil
}
