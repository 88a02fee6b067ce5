package reversal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// Failover opens the copies of some topics, or all. It does not use Source, Reverse and MaxPause. The first request accepts no loss, since
// an older node would reject that member.
func (r Reversal) Failover(ctx context.Context, topics []string) (linkapi.Outcome, error) {
	change := linkapi.Change{DryRun: r.DryRun, Topics: topics}
	outcome, err := r.finish(ctx, r.Target, linkapi.Failover, change)
	if err != nil && r.AcceptLoss && strings.Contains(err.Error(), "--accept-loss") {
		change.AcceptLoss = true
		return r.finish(ctx, r.Target, linkapi.Failover, change)
	}
	return outcome, err
}

// Resume continues a paused link, and undoes the failover of the whole link or of some topics. Unless confirmed is set, it fails if they
// have records of their own. It does not use Source, Reverse and MaxPause.
func (r Reversal) Resume(ctx context.Context, topics []string, confirmed bool) (linkapi.Outcome, error) {
	outcome, err := r.finish(ctx, r.Target, linkapi.Resume, linkapi.Change{DryRun: r.DryRun, Topics: topics, Confirmed: confirmed})
	if err == nil && confirmed && !r.DryRun {
		_, err = r.rewound(ctx, r.Target, "this cluster")
	}
	return outcome, err
}

// checkLosses has both clusters look for what the failback would lose, unless an earlier run has closed the source. The error has the
// findings of both, since one flag accepts them.
func (r *run) checkLosses(ctx context.Context, trial linkapi.Change) error {
	if r.hasBegun(trial.Handover) {
		return nil
	}
	changes := r.result.Changes
	trial.DryRun = true
	inUse := r.checkUse(ctx, trial.Handover)
	var rewinds error
	if !r.AcceptLoss { // otherwise a later step names them
		warnings := r.result.Warnings
		_, rewinds = r.send(ctx, &r.Source, linkapi.Demote, trial)
		r.result.Warnings = warnings
	}
	r.result.Changes = changes
	if err := errors.Join(inUse, rewinds); err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	return nil
}

// checkUse has this cluster look for clients of the source. The first request accepts no loss, since a node that lacks the check would
// reject that member.
func (r *run) checkUse(ctx context.Context, h *linkapi.Handover) error {
	const unchecked = "the node of this cluster runs an earlier release, and has not checked whether the source is in use"
	outcome, err := r.send(ctx, &r.Target, linkapi.Promote, linkapi.Change{DryRun: true, Handover: h})
	switch {
	case err != nil && r.AcceptLoss:
		_, err = r.send(ctx, &r.Target, linkapi.Promote, linkapi.Change{DryRun: true, AcceptLoss: true, Handover: h})
	case err != nil, outcome.Checked:
	case r.AcceptLoss:
		r.result.Warnings = append(r.result.Warnings, unchecked)
	default:
		err = errors.New(unchecked + ": upgrade the nodes, or use the `troupe` of their release; --accept-loss closes the source anyway")
	}
	return err
}

// hasBegun reports whether the source has closed a topic of a handover.
func (r *run) hasBegun(h *linkapi.Handover) bool {
	ids := map[msg.TopicID]bool{}
	for _, p := range h.Topics {
		ids[p.ID] = true
	}
	return r.there != nil && slices.ContainsFunc(r.there.Topics, func(t linkapi.TopicStatus) bool {
		return t.State != linkapi.FailedOver && ids[t.Origin]
	})
}

func (r *run) failBack(ctx context.Context) error {
	if err := r.checkLevels(); err != nil {
		return err
	}
	h := r.handover(linkapi.FailedOver)
	h.Whole = r.here.State == linkapi.FailedOver
	none := len(h.Topics) == 0 && (!r.AllowEmpty || !h.Whole)
	if none && r.there != nil {
		return r.awaitRewind(ctx, nil)
	}
	if none {
		return fmt.Errorf("no topic of link %s has failed over: `troupe link switchover` reverses a link that works", r.Link)
	}
	demotion, err := r.demotion(ctx, h)
	if err == nil {
		err = r.checkLosses(ctx, demotion)
	}
	if err != nil {
		return err
	}
	demotion.AcceptLoss = r.DryRun && r.AcceptLoss // only a dry run checks, and an older source rejects the member
	if _, err := r.send(ctx, &r.Source, linkapi.Demote, demotion); err != nil {
		return err
	}
	if !r.DryRun {
		if err := r.step(ctx, &r.Target, linkapi.Promote, h); err != nil { // the topics are open, so it only recovers schemas
			return fmt.Errorf("%w\nthe source is closed, and does not follow this cluster yet: run the command again", err)
		}
		return r.complete(ctx, h)
	}
	for _, t := range r.here.Topics {
		if t.State == linkapi.FailedOver && (t.Source == nil || t.Source.Ahead > 0) {
			ahead := "any records"
			if t.Source != nil && t.Source.Ahead == 1 {
				ahead = "1 offset"
			} else if t.Source != nil {
				ahead = fmt.Sprintf("%d offsets", t.Source.Ahead)
			}
			r.result.Changes = append(r.result.Changes,
				fmt.Sprintf("move %s that this cluster lacks from the source's %s to a fork", ahead, t.Topic))
		}
	}
	return nil
}
