package reversal

import (
	"context"
	"fmt"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// Failover opens the copies of some topics, or all. Of the Reversal it uses only Link, Target, Clock and Waiting.
func (r Reversal) Failover(ctx context.Context, topics []string) (linkapi.Outcome, error) {
	return r.finish(ctx, r.Target, linkapi.Failover, linkapi.Change{Topics: topics})
}

func (r *run) failBack(ctx context.Context) error {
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
	if err != nil {
		return err
	}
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
