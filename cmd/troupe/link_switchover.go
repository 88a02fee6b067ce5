package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// switchover holds the flags of link switchover.
type switchover struct {
	reversal
	maxPause time.Duration
}

func (s shell) linkSwitchover() *cobra.Command {
	var o switchover
	c := &cobra.Command{
		Use:   "switchover LINK --source-operator HOST:PORT",
		Short: "Move the producers from the source to this cluster without losing a record, and reverse the link",
		Long: "Closes the source's topics to producers, waits until its transactions have ended and all records and group offsets are\n" +
			"here, opens the copies, and has the source follow them. The source must be a Troupe cluster with all its nodes up.\n" +
			"If that takes longer than --max-pause, the source is opened again. If the command is killed, the source stays closed\n" +
			"until you run it again, with or without --cancel.",
		Example: "  troupe link switchover east --source-operator east:8080 --dry-run\n" +
			"  troupe link switchover east --source-operator east:8080 --source-config admin.properties --reverse-config link.properties",
		Args: arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.maxPause <= 0 {
			return misusef("--max-pause %s: want a positive duration such as 30s", o.maxPause)
		}
		if o.cancel {
			return o.run(c, args[0], o.revert)
		}
		return o.run(c, args[0], o.switchOver)
	}
	s.reversalFlags(c, &o.reversal)
	c.Flags().DurationVar(&o.maxPause, "max-pause", 30*time.Second, "how long no cluster may take producers")
	c.Flags().BoolVar(&o.cancel, "cancel", false, "open the source again after a switchover that was interrupted")
	return c
}

func (o *switchover) switchOver(ctx context.Context) error {
	if err := o.awaitLag(ctx); err != nil {
		return err
	}
	if err := o.check(); err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	h := o.handover(linkapi.Following, linkapi.FailedOver)
	h.Planned = true
	if len(o.handover(linkapi.Following).Topics) == 0 { // an earlier run has opened them
		return o.complete(ctx, h)
	}
	demotion, err := o.demotion(ctx, h)
	if err != nil {
		return err
	}
	trial := demotion
	trial.DryRun = true
	if _, err := o.send(ctx, &o.source, linkapi.Demote, trial); err != nil {
		return err
	}
	if _, err := o.send(ctx, &o.operator, linkapi.Promote, linkapi.Change{DryRun: true, Handover: h}); err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	if o.dryRun {
		o.result.Changes = append(o.result.Changes, "open the copies to producers once they have all records, and reverse the link")
		return nil
	}
	o.result.Changes = []string{}
	if err := o.move(ctx, demotion); err != nil {
		if failed := o.revert(context.WithoutCancel(ctx)); failed != nil {
			return fmt.Errorf("%w\nTHE SOURCE MAY REJECT PRODUCERS, as the switchover could not be cancelled: %v\nrun the command again, "+
				"with or without --cancel", err, failed)
		}
		return fmt.Errorf("%w\nthe switchover is cancelled, and the source takes producers", err)
	}
	return o.complete(ctx, h)
}

// awaitLag gives a link that has just started, as after a reversal, a few seconds to hear from its source.
func (o *switchover) awaitLag(ctx context.Context) error {
	isUnknown := func(t linkapi.TopicStatus) bool { return t.State == linkapi.Following && t.LagSeconds == nil }
	for began := time.Now(); o.here.State == linkapi.Following && slices.ContainsFunc(o.here.Topics, isUnknown) &&
		time.Since(began) < 5*time.Second; {
		sleep(ctx, 4*linkRetry)
		if err := o.look(ctx); err != nil {
			return err
		}
		if o.here == nil {
			return fmt.Errorf("link %s was deleted or reversed meanwhile", o.name)
		}
	}
	return nil
}

// check rejects a switchover that would not get done within its pause.
func (o *switchover) check() error {
	if len(o.here.Topics) == 0 {
		return fmt.Errorf("link %s has no topics", o.name)
	}
	for _, t := range o.here.Topics {
		begun := o.there != nil && slices.ContainsFunc(o.there.Topics, func(s linkapi.TopicStatus) bool {
			return s.Topic == t.Topic && s.Origin == t.ID
		})
		switch {
		case t.State == linkapi.FailedOver && begun:
		case t.State == linkapi.FailedOver:
			return fmt.Errorf("topic %s has failed over: run `troupe link failback` first", t.Topic)
		case t.State != linkapi.Following:
			return fmt.Errorf("topic %s is %s: see `troupe link status %s`", t.Topic, t.State, o.name)
		case o.here.State != linkapi.Following:
			return fmt.Errorf("link %s is %s: see `troupe link status %s`", o.name, o.here.State, o.name)
		case !begun && (t.LagSeconds == nil || *t.LagSeconds > o.maxPause.Seconds()):
			if t.OpenTransaction {
				return fmt.Errorf("topic %s waits for an open transaction: `troupe txn list` in the source shows it", t.Topic)
			}
			records, behind := describeLag(&t)
			return fmt.Errorf("topic %s has not caught up (lag %s, behind %s): wait until it is less than --max-pause behind",
				t.Topic, records, behind)
		}
	}
	return nil
}

// move closes the source and opens this cluster, within the pause.
func (o *switchover) move(ctx context.Context, demotion linkapi.Change) error {
	ctx, cancel := context.WithTimeoutCause(ctx, o.maxPause, fmt.Errorf("it takes longer than --max-pause %s", o.maxPause))
	defer cancel()
	began, h := time.Now(), demotion.Handover
	closed, err := o.send(ctx, &o.source, linkapi.Demote, demotion)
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
		err = o.step(ctx, &o.operator, linkapi.Promote, h)
	}
	if o.there == nil || !slices.ContainsFunc(o.there.Topics, isClosed) {
		o.result.PausedSeconds = time.Since(began).Seconds()
	}
	if err != nil && ctx.Err() != nil && !strings.Contains(err.Error(), context.Cause(ctx).Error()) {
		return context.Cause(ctx)
	}
	return err
}

// revert opens the source again, unless this cluster has opened a topic. The version of the source's link is read before the abort, so
// that another run, which would have to close the source after that, keeps this one from opening it.
func (o *switchover) revert(ctx context.Context) error {
	for pending := true; pending; {
		if err := o.look(ctx); err != nil || o.there == nil {
			return err
		}
		if o.here == nil {
			return errReversed(o.name)
		}
		h := o.handover(linkapi.Following, linkapi.Failed, linkapi.FailedOver)
		if err := o.step(ctx, &o.operator, linkapi.Abort, h); err != nil {
			return err
		}
		h.Version = o.there.Version
		outcome, err := o.source.api().ChangeLink(ctx, o.name, linkapi.Reopen, linkapi.Change{DryRun: o.dryRun, Handover: h})
		if err != nil {
			return inSource(err)
		}
		o.result.Changes, pending = append(o.result.Changes, outcome.Changes...), outcome.Pending != "" && !o.dryRun
	}
	return nil
}
