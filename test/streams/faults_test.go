//go:build e2e

package streams

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

var (
	seeds     = flag.Int("streams.seeds", long.Size(1, 2), "how many seeds of faults to simulate for each protocol")
	firstSeed = flag.Uint64("streams.seed", 1, "the first of them")
	logs      = flag.Bool("streams.log", false, "print the logs of simulated instances")
)

// sessionTimeout is the shortest that brokers accept by default.
const sessionTimeout = 6 * time.Second

func logOf(name string) client.Option {
	if !*logs {
		return client.WithLogger(slog.New(slog.DiscardHandler))
	}
	return client.WithLogger(slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelDebug})).With("instance", name))
}

// slot is a place for an instance of an application. It has at most one fault at a time.
type slot struct {
	*sim.Instance
	s              *sim.Scenario
	name, protocol string
	disk           *disk // nil if its state is in memory
	opts           []streams.Option
	run            func(context.Context, client.Client, ...streams.Option) error
	// repair ends the fault, at the time repairAt.
	repair   func()
	repairAt time.Time
}

// newSlot draws the options of an instance.
func newSlot(s *sim.Scenario, name, protocol string, hasDisk bool) *slot {
	p := &slot{s: s, name: name, protocol: protocol, opts: []streams.Option{streams.SessionTimeout(sessionTimeout),
		streams.TransactionTimeout(s.Between(3*time.Second, 12*time.Second)),
		streams.CommitEvery(s.Between(50*time.Millisecond, time.Second))}}
	if hasDisk {
		p.disk = newDisk()
	}
	if s.Rand().IntN(2) == 0 {
		p.opts = append(p.opts, streams.InstanceName(name))
	}
	return p
}

func (p *slot) start() {
	opts := p.opts
	if p.disk != nil {
		p.disk = p.disk.afterCrash(p.s.Rand().Uint64(), 5)
		opts = append([]streams.Option{streams.WithStorage(p.disk)}, opts...)
	}
	start := starter(p.s, p.protocol)
	p.Instance = start(p.name, func(ctx context.Context, c client.Client) error { return p.run(ctx, c, opts...) }, logOf(p.name))
}

func (p *slot) stop(t *testing.T) {
	if err := p.Stop(); err != nil {
		t.Errorf("stopping %s: got %v, want no error", p.name, err)
	}
}

func (p *slot) fail(t *testing.T) {
	switch p.s.Rand().IntN(6) {
	case 0, 1:
		p.Kill()
		p.repair = p.start
	case 2, 3:
		p.Pause()
		p.repair = p.Resume
	case 4:
		p.Disconnect()
		p.repair = p.Reconnect
	default:
		p.stop(t)
		p.repair = p.start
	}
	p.repairAt = time.Now().Add(p.s.Between(0, 2*sessionTimeout))
}

func (p *slot) repairIf(isDue bool) {
	if p.repair != nil && isDue {
		p.repair()
		p.repair = nil
	}
}

func TestEachResultComesOnceWhileInstancesAndNodesFail(t *testing.T) {
	for _, protocol := range simulated {
		t.Run(protocol, func(t *testing.T) {
			sim.Test(t, *seeds, func(t *testing.T, s *sim.Scenario) { runShopWithFaults(t, s, protocol) }, sim.Seed(*firstSeed))
		})
	}
}

func runShopWithFaults(t *testing.T, s *sim.Scenario, protocol string) {
	const steps, step = 60, 400 * time.Millisecond
	for _, topic := range shopTopics {
		s.CreateTopic(topic, partitions)
	}
	random := s.Rand()
	m, slots, withDisk := newModel(random.Uint64()), make([]*slot, 3), random.IntN(2)
	for n := range slots {
		p := newSlot(s, fmt.Sprintf("%c", 'a'+n), protocol, n%2 == withDisk)
		p.run = func(ctx context.Context, c client.Client, opts ...streams.Option) error {
			return streams.New(c, shop(), opts...).Run(ctx)
		}
		slots[n] = p
		p.start()
	}
	if random.IntN(4) > 0 {
		s.FailNodes(steps * step)
	}
	publisher := s.Client().Publisher(client.DeliveryTimeout(5 * time.Minute))
	var published []*client.Future
	for range steps {
		for _, message := range m.next(4) {
			published = append(published, publisher.PublishAsync(t.Context(), message))
		}
		// Most commits follow their records within milliseconds.
		soon := s.Between(0, step>>random.IntN(5))
		time.Sleep(soon)
		if p := slots[random.IntN(len(slots))]; random.IntN(6) == 0 && p.repair == nil {
			p.fail(t)
		}
		time.Sleep(step - soon)
		for _, p := range slots {
			p.repairIf(time.Now().After(p.repairAt))
		}
	}
	for _, p := range slots {
		p.repairIf(true)
	}
	for _, f := range published {
		_, err := f.Wait(t.Context())
		must(t, err)
	}
	s.Publish(m.last()...)
	must(t, m.want.await(t.Context(), s.Client(), shopOutputs...))
	for _, p := range slots {
		p.stop(t)
	}
	must(t, m.want.await(t.Context(), s.Client(), shopOutputs...))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
