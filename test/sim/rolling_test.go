//go:build synctests

package sim_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

const (
	rollingPartitions = 12
	// An order takes quickOrder, so an instance bills 160 a second. slowOrder is longer than the grace period, and shorter than an attempt.
	quickOrder, slowOrder = 100 * time.Millisecond, 25 * time.Second
	// rollingStep is the time between two steps of a rollout.
	rollingStep = 6 * time.Second
	// backlog is how many orders wait in each partition.
	backlog = 500
	// defaultMaxBuffered is the default of client.MaxBuffered.
	defaultMaxBuffered = 1000
)

func TestRollingDeploymentRepeatsLittleAndKeepsPartitionsGoing(t *testing.T) {
	long.Test(t)
	for _, handlers := range []string{"quick", "slow"} {
		t.Run(handlers, func(t *testing.T) {
			withBilling(t, 1, func(b *billingService) {
				for _, old := range b.instances {
					if handlers == "slow" {
						b.slowDown()
					}
					b.start()
					time.Sleep(rollingStep)
					b.stop(old)
					time.Sleep(rollingStep)
				}
				if handlers == "slow" {
					time.Sleep(slowOrder)
				}
				b.check(time.Second, handlers == "quick")
			})
		})
	}
}

// Simulated nodes don't hand their partitions over, so each restart is a crash.
func TestServiceOutlastsARollingRestartOfTheNodes(t *testing.T) {
	long.Test(t)
	withBilling(t, 3, func(b *billingService) {
		for node := 1; node <= 3; node++ {
			b.Cluster(func(c *sim.Cluster) { c.Kill(node) })
			time.Sleep(rollingStep)
			b.Cluster(func(c *sim.Cluster) { c.Restart(node) })
			time.Sleep(rollingStep)
		}
		b.check(10*time.Second, true)
	})
}

func TestMemberLeavesItsGroupAfterASlowCallback(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		s.CreateTopic("orders", 1)
		run := func(ctx context.Context, c client.Client) error {
			flush := client.OnRevoked(func(context.Context, []client.TopicPartition) { time.Sleep(20 * time.Second) })
			return c.Group("billing", []string{"orders"}, flush).Run(ctx, func(context.Context, client.Message) error { return nil })
		}
		for _, start := range []func(string, func(context.Context, client.Client) error, ...client.Option) *sim.Instance{
			s.Start, s.StartKafka,
		} {
			instance := start("billing", run)
			time.Sleep(10 * time.Second)
			if err := instance.Stop(); err != nil {
				t.Errorf("stopping: got %v, want no error", err)
			}
			if g, err := s.Client().Admin().Group(t.Context(), "billing"); err != nil || len(g.Members) > 0 {
				t.Errorf("got %+v and %v, want a group without members", g, err)
			}
		}
	}, sim.Nodes(1))
}

func TestPartitionGetsAnOwnerIfAStaticMemberIsKilledWhileItGivesItUp(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		const partitions = 6
		s.CreateTopic("orders", partitions)
		var owned [3]atomic.Int64
		start := func(n int, revocation time.Duration) *sim.Instance {
			owned[n].Store(0)
			return s.StartKafka("billing", func(ctx context.Context, c client.Client) error {
				return c.Group("billing", []string{"orders"}, client.InstanceID(fmt.Sprint(n)),
					client.OnAssigned(func(_ context.Context, got []client.TopicPartition) { owned[n].Add(int64(len(got))) }),
					client.OnRevoked(func(ctx context.Context, gone []client.TopicPartition) {
						if sim.Work(ctx, revocation) == nil && revocation == 0 {
							owned[n].Add(-int64(len(gone)))
						}
					})).Run(ctx, func(context.Context, client.Message) error { return nil })
			})
		}
		start(0, 0) // the leader, whose restart would cause a rebalance
		time.Sleep(10 * time.Second)
		slow := start(1, 20*time.Second)
		time.Sleep(10 * time.Second)
		start(2, 0)
		time.Sleep(5 * time.Second)
		slow.Kill()
		start(1, 0)
		s.Await(time.Minute, func() error {
			if got := owned[0].Load() + owned[1].Load() + owned[2].Load(); got != partitions {
				return fmt.Errorf("got %d partitions with an owner, want %d", got, partitions)
			}
			return nil
		})
	}, sim.Nodes(1))
}

// billingService runs instances of the manual's service on a standing backlog, and counts what they do.
type billingService struct {
	*sim.Scenario
	t         *testing.T
	protocol  string
	instances []*sim.Instance
	usual     pauses // before the rollout

	mu         sync.Mutex // guards the fields below
	partitions [rollingPartitions]billedPartition
	longest    pauses
	// repeats is the number of orders that were billed again, and maxRepeats the highest number of one owner of a partition.
	repeats, maxRepeats, failures int
}

type billedPartition struct {
	ordered    int
	billed     map[int64]bool
	lastBilled time.Time
	slowIsDue  bool
	ownership
}

// ownership is the state of a partition since it was last assigned.
type ownership struct {
	owner   *billingInstance
	repeats int
	// begun is set by the first order. idle is the owner's longest pause since the last one.
	begun bool
	idle  time.Duration
	// ahead counts the orders that have passed a slow one. Near MaxBuffered the partition is blocked, with or without a rebalance.
	slowRuns, blocked bool
	ahead             int
}

type billingInstance struct{ lastBilled time.Time }

// pauses are the longest times between two billed orders of a partition.
type pauses struct {
	// Any includes handovers, and Staying does not. Idle is the part of that in which the owner has billed no other partition either: on a
	// backlog, partitions also wait for their turn to be read.
	Any, Staying, Idle time.Duration
}

// withBilling calls roll for each protocol, when three instances have been at work for a while.
func withBilling(t *testing.T, nodes int, roll func(*billingService)) {
	for _, protocol := range []string{"nats", "kafka"} {
		t.Run(protocol, func(t *testing.T) {
			sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
				b := &billingService{Scenario: s, t: t, protocol: protocol}
				for i := range b.partitions {
					b.partitions[i] = billedPartition{billed: map[int64]bool{}, lastBilled: time.Now()}
				}
				s.CreateTopic("orders", rollingPartitions)
				s.CreateTopic("invoices", 1)
				s.CreateTopic("orders.dlq", 1)
				s.Start("shop", b.keepBacklog)
				for range 3 {
					b.start()
				}
				time.Sleep(2 * rollingStep)
				b.takePauses()
				time.Sleep(2 * rollingStep)
				b.usual = b.takePauses()
				roll(b)
			}, sim.Nodes(nodes))
		})
	}
}

// keepBacklog replaces the orders that were billed. They are from about 20,000 customers.
func (b *billingService) keepBacklog(ctx context.Context, c client.Client) error {
	publisher, random := c.Publisher(client.PartitionBy(client.ByPartition)), rand.New(rand.NewPCG(1, 2))
	for sim.Work(ctx, time.Second) == nil {
		for i := range b.partitions {
			p, billed := &b.partitions[i], 0
			b.locked(func() { billed = len(p.billed) })
			for ; p.ordered < billed+backlog; p.ordered++ {
				customer := fmt.Append(nil, i, random.IntN(20_000/rollingPartitions))
				publisher.PublishAsync(ctx, client.Message{Topic: "orders", Partition: int32(i), Key: customer})
			}
		}
	}
	return nil
}

func (b *billingService) start() {
	start := b.Start
	if b.protocol == "kafka" {
		start = b.StartKafka
	}
	hooks := client.Hooks{
		Failure:   func(context.Context, client.FailureInfo) { b.locked(func() { b.failures++ }) },
		Rebalance: func(info client.RebalanceInfo) { b.locked(func() { b.failures += len(info.Lost) }) },
	}
	b.instances = append(b.instances, start("billing", b.run, client.WithSafeDefaults(), client.WithHooks(hooks)))
}

func (b *billingService) stop(i *sim.Instance) {
	if err := i.Stop(); err != nil {
		b.t.Errorf("stopping an instance: got %v, want no error", err)
	}
}

func (b *billingService) run(ctx context.Context, c client.Client) error {
	instance, publisher := new(billingInstance), c.Publisher()
	bill := func(ctx context.Context, order client.Message) error {
		took := b.begin(order)
		if err := sim.Work(ctx, took); err != nil {
			return err
		}
		if _, err := publisher.Publish(ctx, client.Message{Topic: "invoices", Key: order.Key}); err != nil {
			return err
		}
		b.count(instance, order, took == slowOrder)
		return nil
	}
	assigned := client.OnAssigned(func(_ context.Context, partitions []client.TopicPartition) {
		for _, tp := range partitions {
			b.locked(func() { b.partitions[tp.Partition].ownership = ownership{owner: instance} })
		}
	})
	g := c.Group("billing", []string{"orders"}, client.Concurrency(16), assigned)
	return g.Run(ctx, client.DeadLetter(c, "orders.dlq", client.Retry(bill)))
}

func (b *billingService) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// slowDown makes the next order a slow one, in each partition that has none.
func (b *billingService) slowDown() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.partitions {
		b.partitions[i].slowIsDue = !b.partitions[i].slowRuns
	}
}

// begin returns how long an order takes.
func (b *billingService) begin(order client.Message) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p := &b.partitions[order.Partition]; p.slowIsDue {
		p.slowIsDue, p.slowRuns, p.ahead = false, true, 0
		return slowOrder
	}
	return quickOrder
}

func (b *billingService) count(by *billingInstance, order client.Message, slow bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, now := &b.partitions[order.Partition], time.Now()
	if p.billed[order.Offset] {
		b.repeats++
		p.repeats++
		b.maxRepeats = max(b.maxRepeats, p.repeats)
	}
	p.billed[order.Offset] = true
	if slow { // it does not show that the partition has stayed
		p.slowRuns = false
		return
	}
	for i := range b.partitions {
		if other := &b.partitions[i]; other.owner == by {
			other.idle = max(other.idle, now.Sub(by.lastBilled))
		}
	}
	pause := now.Sub(p.lastBilled)
	b.longest.Any = max(b.longest.Any, pause)
	if p.begun && !p.blocked {
		b.longest.Staying, b.longest.Idle = max(b.longest.Staying, pause), max(b.longest.Idle, p.idle)
	}
	p.ahead++
	p.begun, p.idle, p.blocked = true, 0, p.slowRuns && p.ahead > defaultMaxBuffered*9/10
	p.lastBilled, by.lastBilled = now, now
}

// takePauses returns the longest pauses since its last call.
func (b *billingService) takePauses() pauses {
	b.mu.Lock()
	defer b.mu.Unlock()
	longest := b.longest
	b.longest = pauses{}
	return longest
}

// awaitAllPartitions waits until an order of each partition is billed, so that a pause that has not ended counts too.
func (b *billingService) awaitAllPartitions() {
	since := time.Now()
	b.Await(time.Minute, func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		for i := range b.partitions {
			if last := b.partitions[i].lastBilled; last.Before(since) {
				return fmt.Errorf("no order of partition %d was billed for %v", i, time.Since(last))
			}
		}
		return nil
	})
}

// check takes how much the rollout may add to the pause of a partition that stays.
func (b *billingService) check(added time.Duration, quick bool) {
	b.awaitAllPartitions()
	got := b.takePauses()
	b.mu.Lock()
	defer b.mu.Unlock()
	billed := 0
	for i := range b.partitions {
		billed += len(b.partitions[i].billed)
	}
	b.t.Logf("longest pauses: %+v, usually %+v", got, b.usual)
	b.t.Logf("repeats: %d in %d orders, at most %d by one owner of a partition", b.repeats, billed, b.maxRepeats)
	if got.Idle > b.usual.Idle+added {
		b.t.Errorf("got a pause of %v with a partition that stayed, want at most %v more than the usual %v", got.Idle, added, b.usual.Idle)
	}
	if quick && 100*b.repeats >= billed {
		b.t.Errorf("got %d repeats in %d orders, want less than 1 %%", b.repeats, billed)
	}
	if b.maxRepeats > defaultMaxBuffered {
		b.t.Errorf("got %d repeats by one owner of a partition, want at most %d", b.maxRepeats, defaultMaxBuffered)
	}
	if b.failures > 0 {
		b.t.Errorf("got %d retries, dead letters and lost partitions, want none", b.failures)
	}
}
