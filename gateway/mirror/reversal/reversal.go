package reversal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// Reversal names a link and its clusters.
type Reversal struct {
	Link string
	// Target has the link, and takes the producers afterwards. Errors call it "this cluster".
	Source, Target adminapi.Client
	// Reverse returns how the reverse link reaches the target. Only a run that has topics to close calls it.
	Reverse func(context.Context) (bootstrap string, _ msg.LinkCredentials, _ error)
	// MaxPause is how long no cluster may take producers in a switchover.
	MaxPause time.Duration
	DryRun   bool
	// AcceptLoss lets a step continue although it loses records or offsets, or closes a source that is in use.
	AcceptLoss bool
	// AllowEmpty lets a link fail back that has failed over before it had a topic.
	AllowEmpty bool
	Clock      clock.Clock
	// Waiting is called when the reason for a wait changes.
	Waiting func(reason string)
	// Warn, if it is set, gets a warning of the Result before the step that it concerns.
	Warn func(warning string)
}

// Result is what a run has done.
type Result struct {
	Changes []string `json:"changes"`
	// PausedSeconds is how long no cluster has taken producers, at most. It is missing if an earlier run has closed the source.
	PausedSeconds float64 `json:"paused_seconds,omitempty"`
	// Forks are the topics of the former source with records that this cluster lacks.
	Forks []msg.LinkFork `json:"forks,omitempty"`
	// LeftBehind are topics of the former source that were never copied.
	LeftBehind []string `json:"left_behind,omitempty"`
	// Warnings name the state that differs between the clusters.
	Warnings []string `json:"warnings,omitempty"`
}

// Switchover moves the producers to the target without losing a record. If it fails or ctx ends before the target is open, it cancels.
func (r Reversal) Switchover(ctx context.Context) (Result, error) {
	return r.resume(ctx, (*run).switchOver, (*run).conclude)
}

// Failback has the source follow the topics that have failed over.
func (r Reversal) Failback(ctx context.Context) (Result, error) {
	return r.resume(ctx, (*run).failBack, (*run).conclude)
}

// Cancel opens the source again after a switchover that was killed. It fails once the target has opened a topic.
func (r Reversal) Cancel(ctx context.Context) (Result, error) {
	return r.resume(ctx, (*run).revert, (*run).revert)
}

type run struct {
	Reversal
	// here is the link, and there the reverse one in the source. Each is nil if it does not exist.
	here, there *linkapi.Status
	result      Result
}

// resume finds out the state of both clusters, and calls steps, or released if an earlier run has got to the last step.
func (r Reversal) resume(ctx context.Context, steps, released func(*run, context.Context) error) (Result, error) {
	now := &run{Reversal: r, result: Result{Changes: []string{}}}
	err := now.look(ctx)
	switch {
	case err != nil:
	case now.here != nil && now.here.Settings.Prefix != "":
		err = fmt.Errorf("link %s has a prefix, so it can't be reversed: `troupe link failover` opens its topics", r.Link)
	case now.here != nil:
		err = steps(now, ctx)
	case now.there == nil:
		_, err = r.Target.Link(ctx, r.Link) // for its error
	case now.there.Has(linkapi.FailedOver):
		err = fmt.Errorf("link %s has failed over in the other cluster, which takes the producers: run `troupe link failback` there", r.Link)
	case now.there.Has(linkapi.Closed):
		err = fmt.Errorf("link %s was deleted here during a switchover, and the other cluster is closed: `troupe link failover %[1]s` there "+
			"opens it", r.Link)
	default:
		err = released(now, ctx)
	}
	return now.result, err
}

func (r *run) look(ctx context.Context) (err error) {
	find := func(links []linkapi.Status, err error) (*linkapi.Status, error) {
		if n := slices.IndexFunc(links, func(l linkapi.Status) bool { return l.Name == r.Link }); n >= 0 {
			return &links[n], nil
		}
		return nil, err
	}
	if r.here, err = find(r.Target.Links(ctx)); err != nil {
		return err
	}
	r.there, err = find(r.Source.Links(ctx))
	return inSource(err)
}

// checkLevels rejects clusters that are too old. The source tells its level only once it has the reverse link.
func (r *run) checkLevels() error {
	if err := r.here.CheckLevel(); err != nil || r.there == nil {
		return err
	}
	return inSource(r.there.CheckLevel())
}

// inSource makes an error name the flags for the source, instead of those for this cluster.
func inSource(err error) error {
	if err == nil {
		return nil
	}
	flags := strings.NewReplacer(" --operator", " --source-operator", "--user, --token-file or --tls-cert", "--source-config")
	return errors.New("the link's source: " + flags.Replace(err.Error()))
}
