package sim

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// Test tests an application against a simulated cluster. It calls scenario once for each of the given number of seeds, in a subtest
// with a new cluster, and stops at the first seed that fails. A failure prints the seed, the command that repeats it, and a timeline of
// the faults and of who owned which partition.
//
//	sim.Test(t, 100, func(t *testing.T, s *sim.Scenario) {
//		s.CreateTopic("orders", 4)
//		s.Publish(orders...)
//		a := s.Start("a", billing)
//		s.Start("b", billing)
//		time.Sleep(s.Between(2*time.Second, 5*time.Second))
//		a.Kill()
//		s.Await(time.Minute, allOrdersAreBilled)
//	})
//
// The scenario and the application run in a testing/synctest bubble, so time is virtual: time.Sleep lets it pass, and so does any
// other wait. When the scenario returns, its instances are killed and the cluster is stopped.
//
// The seeds are consecutive, from 1 or from the option Seed. A seed reproduces the faults and their times. It does not reproduce how
// the goroutines of the application interleave. Parallel calls of Test take turns. docs/build/testing-applications.md lists what an
// application must not do.
func Test(t *testing.T, seeds int, scenario func(t *testing.T, s *Scenario), opts ...Option) {
	t.Helper()
	forEachSeed(t, "sim.Test", seeds, configure(opts), func(sub *testing.T, o options) { sub.Helper(); runSeed(t, sub, o, scenario) })
}

// forEachSeed runs a subtest for each seed, until one fails.
func forEachSeed(t *testing.T, caller string, seeds int, o options, run func(*testing.T, options)) {
	t.Helper()
	if seeds < 1 {
		t.Fatalf("%s: invalid number of seeds: got %d, want at least 1", caller, seeds)
	}
	for range seeds {
		if !t.Run(fmt.Sprint("seed=", o.seed), func(sub *testing.T) { sub.Helper(); run(sub, o) }) {
			return
		}
		o.seed++
	}
}

// Scenario is one run of Test or Search: a cluster, and the instances of an application. Its methods are safe for concurrent use,
// except for Rand, Between and FailNodes, which the scenario's goroutine calls in an order that the seed determines.
type Scenario struct {
	t        *testing.T
	cluster  *brokersim.Cluster
	random   *rand.Rand
	timeline *timeline
	// machine is the scenario's own, on which client runs.
	machine   *brokersim.Machine
	client    client.Client
	publisher client.Publisher

	// waiting counts the goroutines that wait for a turn with the cluster. See inTurn.
	waiting           atomic.Int32
	granted, returned chan struct{}
	// played is true once the scenario's goroutine has ended. over is closed when the shutdown begins.
	played atomic.Bool
	over   chan struct{}

	// These change only in a turn.
	limit     time.Duration
	instances []*Instance
	names     map[string]int // how many instances were started with each name

	mu       sync.Mutex
	problems []string
}

// CreateTopic creates a topic with a replication factor of 3, or of the number of nodes if that is less.
func (s *Scenario) CreateTopic(name string, partitions int) {
	s.Cluster(func(c *Cluster) { c.CreateTopic(name, partitions, min(3, s.cluster.NodeCount())) })
	s.exitIfOver()
}

// Publish publishes messages and waits until all are acknowledged. It fails the test if one is not.
func (s *Scenario) Publish(messages ...client.Message) {
	s.t.Helper()
	futures := make([]*client.Future, len(messages))
	for i, m := range messages {
		futures[i] = s.publisher.PublishAsync(s.t.Context(), m)
	}
	for i, f := range futures {
		if _, err := f.Wait(s.t.Context()); err != nil {
			s.exitIfOver()
			s.t.Fatalf("publishing to %s: %v", messages[i].Topic, err)
		}
	}
}

// Client returns the scenario's own client, for example to read what the application has published. Test closes it.
func (s *Scenario) Client() client.Client { return s.client }

// awaitInterval is how often Await checks its condition.
const awaitInterval = 100 * time.Millisecond

// Await lets time pass until check returns nil. After the timeout it fails the test with the last error of check, as t.Fatal does.
// Instances run while check does, so state that they share with it needs a lock.
func (s *Scenario) Await(timeout time.Duration, check func() error) {
	s.t.Helper()
	for deadline := time.Now().Add(timeout); ; time.Sleep(min(awaitInterval, time.Until(deadline))) {
		s.exitIfOver()
		err := check()
		if err == nil {
			return
		}
		if !time.Now().Before(deadline) {
			s.exitIfOver()
			s.t.Fatalf("after waiting for %v: %v", timeout, err)
		}
	}
}

// Rand returns the source of random numbers that the seed determines. Only the scenario's goroutine may use it.
func (s *Scenario) Rand() *rand.Rand { return s.random }

// Between draws a duration from shortest to longest from Rand.
func (s *Scenario) Between(shortest, longest time.Duration) time.Duration {
	s.t.Helper()
	if longest < shortest {
		s.t.Fatalf("Between: invalid range from %v to %v: want the shorter duration first", shortest, longest)
	}
	return drawDuration(s.random, shortest, longest)
}

// FailNodes schedules faults of nodes for the given time from now on, and returns at once. Nodes are killed, lose power, pause, are cut
// off or get a slow disk, as the seed determines: on average every four seconds, for two seconds.
func (s *Scenario) FailNodes(during time.Duration) {
	seed := s.random.Uint64() // the number of draws depends on during, and must not shift those of the scenario
	s.inTurn(func() { s.cluster.FailNodes(seed, during) })
}

// Cluster calls f with the simulated cluster, for a particular fault or query:
//
//	s.Cluster(func(c *sim.Cluster) { c.Kill(c.Leader("orders", 0)) })
//
// The simulation waits for f. So f must not use a client, the scenario or an instance, and c must not be used after f has returned.
func (s *Scenario) Cluster(f func(c *Cluster)) { s.inTurn(func() { f(&Cluster{s.cluster}) }) }

// defaultTimeLimit ends a scenario that waits forever, after some seconds of real time.
const defaultTimeLimit = 15 * time.Minute

// SetTimeLimit sets the virtual time after which the scenario fails if it has not returned. It is 15 minutes by default.
func (s *Scenario) SetTimeLimit(d time.Duration) { s.inTurn(func() { s.limit = d }) }

// inTurn calls f on the caller's goroutine, at a moment when the simulation and all other goroutines wait. So a fault hits all
// goroutines of an instance at once, and t.Fatal or a panic in f ends the caller and not the simulation.
func (s *Scenario) inTurn(f func()) {
	s.waiting.Add(1)
	s.cluster.Wake()
	select {
	case <-s.granted:
	case <-s.over:
		runtime.Goexit()
	}
	defer func() { s.returned <- struct{}{} }()
	f()
}

func (s *Scenario) isOver() bool {
	select {
	case <-s.over:
		return true
	default:
		return false
	}
}

// exitIfOver ends a goroutine that has outlived its run, so that it reports no failure that only the shutdown has caused.
func (s *Scenario) exitIfOver() {
	if s.isOver() {
		runtime.Goexit()
	}
}

// fail records a problem, which ends the run.
func (s *Scenario) fail(format string, args ...any) {
	problem := fmt.Sprintf(format, args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.problems, problem) {
		s.problems = append(s.problems, problem)
	}
	s.cluster.Wake()
}

// failures returns the problems so far.
func (s *Scenario) failures() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.problems)
}
