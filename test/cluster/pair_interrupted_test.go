package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/reversal"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// linkStep is a request that changes a link, or its dry run.
type linkStep struct {
	action linkapi.Action
	dryRun bool
}

// interruption is what happens to a run when a cluster has taken a step.
type interruption string

const (
	killed       interruption = "kill"
	signalled    interruption = "signal"
	responseLost interruption = "lost response"
)

type reversalRun func(reversal.Reversal, context.Context) (reversal.Result, error)

// interruptedPair has a link for the topic orders, and knows the records that it must have.
type interruptedPair struct {
	*Pair
	want []string
}

func startSmallPair(t *testing.T, opts ...Option) *Pair {
	return StartPair(t, append(opts, Nodes(1), Room(0), Set("offsets.topic.num.partitions", "1"))...)
}

func startInterruptedPair(t *testing.T) *interruptedPair {
	p := &interruptedPair{Pair: startSmallPair(t)}
	admin(t, p.East).create(t, "orders", 1, nil)
	p.Link()
	p.checkLinked()
	return p
}

// interrupt repeats a run until it gets to a step, and interrupts it there.
func (p *interruptedPair) interrupt(run reversalRun, r reversal.Reversal, after linkStep, how interruption) {
	p.t.Helper()
	p.t.Logf("%s after %+v", how, after)
	source, target := r.Source, r.Target
	p.retry("getting to the step", func(ctx context.Context) error {
		ctx, signal := context.WithCancel(ctx)
		defer signal()
		reached, errGone := false, errors.New(string(how))
		through := func(cluster adminapi.Client) adminapi.Client {
			return func(ctx context.Context, method, path string, request, response any) error {
				if reached && how == killed {
					return errGone
				}
				err := cluster(ctx, method, path, request, response)
				if err != nil || reached || !strings.HasSuffix(path, "/"+string(after.action)) ||
					request.(linkapi.Change).DryRun != after.dryRun || response.(*linkapi.Outcome).Pending != "" {
					return err
				}
				reached = true
				if how != signalled {
					return errGone
				}
				signal()
				return nil
			}
		}
		r.Source, r.Target = through(source), through(target)
		if _, err := run(r, ctx); !reached {
			return fmt.Errorf("got the end %v, want the step %+v", err, after)
		}
		return nil
	})
}

func (p *interruptedPair) produce(open *Cluster) {
	p.t.Helper()
	value := fmt.Sprint("record ", len(p.want))
	p.retry("producing", func(context.Context) error { return produceOne(p.t, open, "orders", value) }) // a leader may learn it late
	p.want = append(p.want, value)
}

// checkOpen checks that one cluster takes producers, or none if it is nil.
func (p *interruptedPair) checkOpen(open *Cluster) {
	p.t.Helper()
	if open != nil {
		p.produce(open)
	}
	for _, c := range []*Cluster{p.East, p.West} {
		if c == open {
			continue
		}
		if link, _ := adminapi.Client(c.askAdmin).Link(p.t.Context(), pairLink); link.Has(linkapi.Closed) { // one cluster may have none
			p.checkPaused(c)
		} else if err := produceOne(p.t, c, "orders", "rejected"); !errors.Is(err, kerr.InvalidRecord) {
			p.t.Fatalf("producing to the %scluster: got %v, want INVALID_RECORD", c.o.name, err)
		}
	}
}

func (p *interruptedPair) checkPaused(c *Cluster) {
	p.t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err == nil {
		defer cl.Close()
		err = franz.ProbeProduce(p.t.Context(), cl, "orders")
	}
	if !errors.Is(err, kerr.NotEnoughReplicas) {
		p.t.Fatalf("producing to the %scluster: got %v, want NOT_ENOUGH_REPLICAS", c.o.name, err)
	}
}

// checkLinked checks that only the active cluster takes producers, and that both have all records.
func (p *interruptedPair) checkLinked() {
	p.t.Helper()
	p.AwaitCopied("orders")
	p.checkOpen(p.active)
	p.checkRecords(p.East, "orders", p.want)
	p.checkRecords(p.West, "orders", p.want)
}

func (p *interruptedPair) checkRecords(c *Cluster, topic string, want []string) {
	p.t.Helper()
	if got := consume(p.t, c, topic, len(want)); !slices.Equal(got, want) {
		p.t.Fatalf("%s in the %scluster: got %q, want %q", topic, c.o.name, got, want)
	}
}

func TestSwitchoverContinuesAfterEveryStep(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for _, how := range []interruption{killed, signalled, responseLost} {
		t.Run(string(how), func(t *testing.T) {
			t.Parallel()
			p := startInterruptedPair(t)
			for _, step := range []linkStep{{linkapi.Demote, true}, {linkapi.Promote, true}, {action: linkapi.Demote},
				{action: linkapi.Promote}, {action: linkapi.Follow}, {action: linkapi.Release}} {
				r := p.reversal(p.active, p.standby)
				p.interrupt(reversal.Reversal.Switchover, r, step, how)
				switch {
				case step.dryRun || step.action == linkapi.Demote && how != killed:
					p.checkOpen(p.active)
				case step.action == linkapi.Demote:
					p.checkOpen(nil)
				default:
					if _, err := r.Cancel(t.Context()); err == nil {
						t.Fatal("cancelling when the target is open: got success, want an error")
					}
					p.checkOpen(p.standby)
				}
				p.Switchover()
				p.checkLinked()
			}
		})
	}
}

func TestCancelledSwitchoverContinuesAfterEveryStep(t *testing.T) {
	long.Test(t)
	t.Parallel()
	p := startInterruptedPair(t)
	r := p.reversal(p.East, p.West)
	for action, open := range map[linkapi.Action]*Cluster{linkapi.Abort: nil, linkapi.Reopen: p.East} {
		p.interrupt(reversal.Reversal.Switchover, r, linkStep{action: linkapi.Demote}, killed)
		p.interrupt(reversal.Reversal.Cancel, r, linkStep{action: action}, killed)
		p.checkOpen(open)
		if _, err := r.Cancel(t.Context()); err != nil {
			t.Fatal(err)
		}
		p.checkLinked()
	}
}

func TestFailbackContinuesAfterEveryStepAndNamesItsForks(t *testing.T) {
	long.Test(t)
	t.Parallel()
	p := startInterruptedPair(t)
	for _, action := range []linkapi.Action{linkapi.Demote, linkapi.Follow, linkapi.Release} {
		forked := append(slices.Clone(p.want), "not copied")
		p.Failover()
		p.produce(p.active)
		if err := produceOne(t, p.standby, "orders", "not copied"); err != nil {
			t.Fatal(err)
		}
		r := p.reversal(p.standby, p.active)
		p.interrupt(reversal.Reversal.Failback, r, linkStep{action: action}, killed)
		poll.Until(t, "no topic is rewinding", func() bool {
			link, err := r.Source.Link(t.Context(), pairLink)
			return err == nil && !link.Has(linkapi.Rewinding)
		})
		p.checkOpen(p.active)
		forks := p.Failback()
		if forks["orders"] == "" {
			t.Fatalf("got the forks %v, want one of orders", forks)
		}
		p.checkRecords(p.standby, forks["orders"], forked)
		p.checkLinked()
	}
}

func TestPairFailsBackWithoutTopics(t *testing.T) {
	long.Test(t)
	t.Parallel()
	p := &interruptedPair{Pair: startSmallPair(t)}
	p.Link()
	p.Failover()
	admin(t, p.West).create(t, "orders", 1, nil)
	p.Failback()
	p.checkLinked()
}
