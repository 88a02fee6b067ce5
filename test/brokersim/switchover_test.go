package brokersim

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/reversal"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/long"
)

var switchoverSeeds = flag.Uint64("sim.switchovers", 1, "the number of seeds for each way to interrupt a switchover")

// interruption is what happens to a switchover when a cluster has taken a step.
type interruption string

const (
	commandKilled    interruption = "kill"
	commandCancelled interruption = "kill and cancel"
	commandSignalled interruption = "signal"
	responseLost     interruption = "lost response"
	nodesCrash       interruption = "power loss"
)

// Producers write to both clusters all the time. If both ever accepted them, an offset would have two records.
func TestSwitchoverThatIsInterruptedAfterAnyStepLosesNothing(t *testing.T) {
	long.Test(t)
	all := []interruption{commandKilled, commandCancelled, commandSignalled, responseLost, nodesCrash}
	for _, how := range all {
		for seed := range *switchoverSeeds {
			t.Run(fmt.Sprint(how, "/", seed+1), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					east, west := newPair(t, seed+1)
					s := &switchovers{active: east, clients: map[*site]*kgo.Client{}, acknowledged: map[string]int64{}}
					if err := east.During(func() error { return s.run(t.Context(), how) }); err != nil {
						t.Fatal(errors.Join(err, west.Broken()))
					}
					east.Check()
					west.Check()
				})
			})
		}
	}
}

// switchovers moves the producers of the topic orders back and forth.
type switchovers struct {
	active  *site
	clients map[*site]*kgo.Client

	mu           sync.Mutex
	sent         int
	acknowledged map[string]int64 // offsets by value
}

func (s *switchovers) run(ctx context.Context, how interruption) (err error) {
	for _, c := range []*site{s.active, s.active.other} {
		if s.clients[c], err = c.connect(c.guests.machine, kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0)); err != nil {
			return err
		}
		defer s.clients[c].Close()
	}
	if err := persist(func() error { return s.link(ctx) }); err != nil {
		return err
	}
	producing, stop := context.WithCancel(ctx)
	var producers sync.WaitGroup
	for c := range s.clients {
		producers.Go(func() {
			for clock.Sleep(producing, clock.System(), 40*time.Millisecond) {
				_, _ = s.produce(ctx, c) // at least one cluster rejects it
			}
		})
	}
	const steps = 6 // the trials of demote and promote, these two, follow and release
	for step := 1; step <= steps && err == nil; step++ {
		if err = s.switchOver(ctx, step, how); err != nil {
			err = fmt.Errorf("step %d: %w", step, err)
		}
	}
	stop()
	producers.Wait()
	if err != nil {
		return err
	}
	return s.checkRecords(ctx)
}

// persist repeats an attempt for two minutes.
func persist(attempt func() error) error {
	err := attempt()
	for late := time.Now().Add(2 * time.Minute); err != nil && time.Now().Before(late); err = attempt() {
		time.Sleep(250 * time.Millisecond)
	}
	return err
}

func (s *switchovers) link(ctx context.Context) error {
	_, err := kadm.NewClient(s.clients[s.active]).CreateTopic(ctx, 1, 3, nil, "orders")
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	_, err = adminapi.Client(s.active.other.operate).ChangeLink(ctx, "dr", linkapi.Create,
		linkapi.Change{Settings: &msg.LinkSettings{Bootstrap: strings.Join(s.active.guests.kafkaAddresses, ","), ReplicationFactor: 3}})
	return err
}

func (s *switchovers) produce(ctx context.Context, to *site) (offset int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	s.mu.Lock()
	s.sent++
	r := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, to.o.id, s.sent)}
	s.mu.Unlock()
	if err := s.clients[to].ProduceSync(ctx, r).FirstErr(); err != nil {
		return 0, fmt.Errorf("producing to %s: %w", to.o.id, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acknowledged[string(r.Value)] = r.Offset
	return r.Offset, nil
}

// checkOpen checks that only the active cluster takes producers, and returns the offset of a new record.
func (s *switchovers) checkOpen(ctx context.Context) (offset int64, err error) {
	if _, err := s.produce(ctx, s.active.other); err == nil {
		return 0, fmt.Errorf("producing to %s: got success, want an error", s.active.other.o.id)
	}
	err = persist(func() (err error) {
		offset, err = s.produce(ctx, s.active)
		return err
	})
	return offset, err
}

func (s *switchovers) reversal() reversal.Reversal {
	source, target := s.active, s.active.other
	return reversal.Reversal{Link: "dr", Source: source.operate, Target: target.operate, MaxPause: 30 * time.Second, Clock: clock.System(),
		Waiting: func(string) {}, Reverse: func(context.Context) (string, msg.LinkCredentials, error) {
			return strings.Join(target.guests.kafkaAddresses, ","), msg.LinkCredentials{}, nil
		}}
}

// switchOver commits an offset, interrupts a switchover, completes it, and checks that the offset has moved along.
func (s *switchovers) switchOver(ctx context.Context, step int, how interruption) error {
	source, target := s.active, s.active.other
	r := s.reversal()
	want, err := s.checkOpen(ctx)
	if err != nil {
		return err
	}
	offsets := kadm.Offsets{"orders": {0: {Topic: "orders", At: want, LeaderEpoch: -1}}}
	if err := persist(func() error { return kadm.NewClient(s.clients[source]).CommitAllOffsets(ctx, "billing", offsets) }); err != nil {
		return err
	}
	if err := persist(func() error { return s.interrupt(ctx, r, step, how) }); err != nil {
		return err
	}
	const promoted = 4
	if how == commandCancelled {
		if _, err := r.Cancel(ctx); (err == nil) != (step < promoted) {
			return fmt.Errorf("cancelling: got %v, want success only before the target is open", err)
		}
	}
	if step < promoted && how != commandKilled && how != nodesCrash {
		if _, err := s.checkOpen(ctx); err != nil {
			return err
		}
	}
	time.Sleep(300 * time.Millisecond) // for the producers
	if err := persist(func() error { _, err := r.Switchover(ctx); return err }); err != nil {
		return err
	}
	s.active = target
	return persist(func() error {
		committed, err := kadm.NewClient(s.clients[target]).FetchOffsets(ctx, "billing")
		if got, found := committed.Lookup("orders", 0); !found || got.At != want {
			return fmt.Errorf("the offset of the group: got %d, %v, want %d", got.At, err, want)
		}
		return nil
	})
}

// interrupt runs a switchover, and fails unless that gets to a step.
func (s *switchovers) interrupt(ctx context.Context, r reversal.Reversal, step int, how interruption) error {
	ctx, signal := context.WithCancel(ctx)
	defer signal()
	taken, errGone := 0, errors.New(string(how))
	through := func(cluster adminapi.Client) adminapi.Client {
		return func(ctx context.Context, method, path string, request, response any) error {
			if taken >= step && (how == commandKilled || how == commandCancelled) {
				return errGone
			}
			err := cluster(ctx, method, path, request, response)
			if outcome, isStep := response.(*linkapi.Outcome); err != nil || !isStep || outcome.Pending != "" {
				return err
			}
			taken++
			switch {
			case taken != step:
			case how == commandSignalled:
				signal()
			case how == nodesCrash:
				s.active.crash()
				s.active.other.crash()
			default:
				return errGone
			}
			return nil
		}
	}
	r.Source, r.Target = through(r.Source), through(r.Target)
	if _, err := r.Switchover(ctx); taken < step {
		return fmt.Errorf("got %d steps and %v, want %d steps", taken, err, step)
	}
	return nil
}

func (s *switchovers) checkRecords(ctx context.Context) error {
	last, err := s.checkOpen(ctx)
	if err != nil {
		return err
	}
	original, err := s.active.recordsUpTo(ctx, last)
	if err != nil {
		return err
	}
	for want, offset := range s.acknowledged {
		if got := original[offset]; got != want {
			return fmt.Errorf("offset %d: got %q, want %q, which was acknowledged", offset, got, want)
		}
	}
	if got, err := s.active.other.recordsUpTo(ctx, last); !maps.Equal(got, original) {
		return fmt.Errorf("the copy: got %v, %v, want %v", got, err, original)
	}
	return nil
}

func (s *site) recordsUpTo(ctx context.Context, last int64) (map[int64]string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	consumer, err := s.connect(s.guests.machine, kgo.ConsumeTopics("orders"))
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	values := map[int64]string{}
	for values[last] == "" && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values[r.Offset] = string(r.Value) })
	}
	return values, ctx.Err()
}
