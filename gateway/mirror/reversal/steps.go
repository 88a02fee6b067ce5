package reversal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// retryPause is the pause before a pending step is sent again.
const retryPause = 50 * time.Millisecond

// finish repeats a request while it is pending, and shows what it waits for.
func (r Reversal) finish(ctx context.Context, to adminapi.Client, action linkapi.Action, change linkapi.Change) (linkapi.Outcome, error) {
	var changes []string
	for shown := ""; ; {
		request := ctx
		if action == linkapi.Demote && ctx.Err() == nil { // it can't be taken back, so a revert must wait for its result
			request = context.WithoutCancel(ctx)
		}
		outcome, err := to.ChangeLink(request, r.Link, action, change)
		if err != nil && ctx.Err() != nil && shown != "" {
			return outcome, fmt.Errorf("%w: %s", context.Cause(ctx), shown)
		}
		if err != nil {
			return outcome, err
		}
		if action == linkapi.Follow && r.Warn != nil { // only this response has them, and the command may be killed while it waits
			for _, warning := range outcome.Warnings {
				r.Warn(warning)
			}
		}
		if changes = append(changes, outcome.Changes...); outcome.Pending == "" {
			outcome.Changes = append([]string{}, changes...)
			return outcome, nil
		}
		if outcome.Pending != shown {
			r.Waiting(outcome.Pending)
		}
		shown = outcome.Pending
		clock.Sleep(ctx, r.Clock, retryPause)
	}
}

// send sends a step to one of the clusters until it is done.
func (r *run) send(ctx context.Context, to *adminapi.Client, action linkapi.Action, change linkapi.Change) (linkapi.Outcome, error) {
	outcome, err := r.finish(ctx, *to, action, change)
	if err != nil && to == &r.Source {
		return outcome, inSource(err)
	}
	if err == nil {
		r.result.Changes = append(r.result.Changes, outcome.Changes...)
		r.result.Warnings = append(r.result.Warnings, outcome.Warnings...)
	}
	return outcome, err
}

func (r *run) step(ctx context.Context, to *adminapi.Client, action linkapi.Action, h *linkapi.Handover) error {
	_, err := r.send(ctx, to, action, linkapi.Change{DryRun: r.DryRun, Handover: h})
	return err
}

// handover describes the link's topics in some states.
func (r *run) handover(states ...linkapi.State) *linkapi.Handover {
	h := &linkapi.Handover{Source: r.here.SourceCluster, Target: r.here.Cluster, Version: r.here.Version}
	for _, t := range r.here.Topics {
		if slices.Contains(states, t.State) {
			h.Topics = append(h.Topics, linkapi.Point{Topic: t.Topic, ID: t.ID, Origin: t.Origin, Ends: t.FailoverOffsets})
		}
	}
	return h
}

// demotion returns the request that closes the source's topics.
func (r *run) demotion(ctx context.Context, h *linkapi.Handover) (linkapi.Change, error) {
	bootstrap, credentials, err := r.Reverse(ctx)
	settings := r.here.Settings
	settings.Bootstrap, settings.ReplicationFactor = bootstrap, 0
	return linkapi.Change{DryRun: r.DryRun, Settings: &settings, Credentials: credentials, Handover: h}, err
}

// complete has the closed topics of the source follow those that are open here.
func (r *run) complete(ctx context.Context, h *linkapi.Handover) error {
	followed, err := r.send(ctx, &r.Source, linkapi.Follow, linkapi.Change{DryRun: r.DryRun, Handover: h})
	if err != nil {
		return fmt.Errorf("%w\nthis cluster takes producers, and the source does not follow it yet: run the command again", err)
	}
	err = r.step(ctx, &r.Target, linkapi.Release, h)
	if err == nil {
		err = r.awaitRewind(ctx, r.earlierForks(h))
	}
	if err != nil {
		return fmt.Errorf("%w\nthis cluster takes producers and the source does not, but it may not follow yet: run the command again", err)
	}
	r.result.LeftBehind = followed.LeftBehind
	return nil
}

// earlierForks returns the forks that can't be from this handover. If one of its topics follows already, an interrupted run may have
// forked it without telling anybody.
func (r *run) earlierForks(h *linkapi.Handover) []msg.LinkFork {
	if r.there == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.there.Forks), func(f msg.LinkFork) bool {
		return slices.ContainsFunc(h.Topics, func(p linkapi.Point) bool { return p.Topic == f.Topic }) &&
			slices.ContainsFunc(r.there.Topics, func(t linkapi.TopicStatus) bool {
				return t.Topic == f.Topic && (t.State == linkapi.Following || t.State == linkapi.Failed)
			})
	})
}

// conclude repeats the last step, which may have failed after it had deleted the link.
func (r *run) conclude(ctx context.Context) error {
	err := r.step(ctx, &r.Target, linkapi.Release, &linkapi.Handover{Source: r.there.Cluster, Target: r.there.SourceCluster})
	return cmp.Or(err, r.awaitRewind(ctx, nil))
}

// awaitRewind waits until all topics of the source follow, and notes the forks that it has, except for earlier ones.
func (r *run) awaitRewind(ctx context.Context, earlier []msg.LinkFork) error {
	forks, err := r.rewound(ctx, r.Source, "the source")
	r.result.Forks = slices.DeleteFunc(forks, func(f msg.LinkFork) bool {
		return slices.ContainsFunc(earlier, func(old msg.LinkFork) bool { return old.Fork == f.Fork })
	})
	return inSource(err)
}

// rewound returns the forks of the link in a cluster once that rewinds no topic.
func (r Reversal) rewound(ctx context.Context, cluster adminapi.Client, name string) ([]msg.LinkFork, error) {
	for shown := ""; ; clock.Sleep(ctx, r.Clock, 5*retryPause) {
		now, err := cluster.Link(ctx, r.Link)
		if err != nil {
			return nil, err
		}
		n := slices.IndexFunc(now.Topics, func(t linkapi.TopicStatus) bool { return t.State == linkapi.Rewinding })
		if n < 0 {
			return now.Forks, nil
		}
		if says := strings.Join(append([]string{name + " rewinds " + now.Topics[n].Topic}, now.Problems...), "; "); says != shown {
			r.Waiting(says)
			shown = says
		}
	}
}
