//go:build e2e

package streams

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

var lives = flag.Int("streams.lives", long.Size(1, 4), "how many life cycles to simulate for each protocol, from -streams.seed on")

// A seed draws an application (lifecycle_shapes_test.go), and what happens to it (lifecycle_steps_test.go). It passes no option for safety.
// Its results must be those of one instance on the same input. Run may fail only where a step has given it a reason, and the test then
// follows the remedy that the error names (lifecycle_remedies_test.go).
func TestLifeCycleHasExactResultsOrARemedy(t *testing.T) {
	for _, protocol := range simulated {
		t.Run(protocol, func(t *testing.T) {
			for n := range uint64(*lives) {
				seed := *firstSeed + n
				w := drawWorld(seed, protocol)
				opts := []sim.Option{sim.Seed(seed), sim.Nodes(w.nodes)}
				if w.compacts {
					opts = append(opts, sim.Compaction())
				}
				sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) { live(t, s, w) }, opts...)
			}
		})
	}
}

// world is what is drawn before the cluster starts. Nodes fail if there are several.
type world struct {
	seed                    uint64
	protocol                string
	nodes                   int
	instancesFail, compacts bool
}

func drawWorld(seed uint64, protocol string) world {
	random := rand.New(rand.NewPCG(seed, 0))
	w := world{seed: seed, protocol: protocol, nodes: 1, instancesFail: random.IntN(2) == 0, compacts: random.IntN(3) == 0}
	if w.instancesFail && random.IntN(3) == 0 {
		w.nodes = 3
	}
	return w
}

// life is an application with its cluster, its producer and its operator.
type life struct {
	*sim.Scenario
	world
	t        *testing.T
	producer producer
	// version is the one that is deployed, and revisions the highest revision so far.
	version   version
	revisions int
	pods      []*pod
	started   int
	// history has the input that counts: what a reset has left, and all since then, but for what was deleted before it was read.
	history []client.Message
	// isCompacted is set once the table of cars is compacted at all times.
	isCompacted bool
	failures    chan error
	expected    []*remedy
	began       time.Time
	story       []string
}

func live(t *testing.T, s *sim.Scenario, w world) {
	s.SetTimeLimit(time.Hour)
	random := s.Rand()
	l := &life{Scenario: s, world: w, t: t, failures: make(chan error, 1000), began: time.Now(),
		version:  version{shape: shapes[w.seed%uint64(len(shapes))], repartitions: random.IntN(5) == 0, addition: noAddition},
		producer: producer{partitions: map[string]int32{}, time: time.Now().Add(-time.Hour).Truncate(time.Second)}}
	defer func() {
		if t.Failed() || *logs {
			t.Logf("the story of -streams.seed=%d:\n%s", w.seed, strings.Join(l.story, "\n"))
		}
	}()
	l.tell("%+v runs %v", w, l.version)
	partitions := 2 + random.Int32N(2)
	for _, input := range l.version.inputs() {
		l.producer.partitions[input] = partitions
		l.createTopic(input, partitions, map[string]map[string]string{"cars": {"cleanup.policy": "compact"}}[input])
	}
	l.createTopic("refunds", 1, nil)
	l.createOutputs()
	l.connectProducer()
	if l.version.partner == "cars" {
		l.publishCars()
	}
	l.publishBacklog()
	l.deploy(l.version)
	l.settle()
	for range 5 {
		steps[random.IntN(len(steps))](l)
		l.work(l.Between(0, 4*time.Second))
	}
	l.settle()
	l.stopAll()
	l.followFailures()
	must(t, l.check())
}

func (l *life) tell(format string, args ...any) {
	l.story = append(l.story, fmt.Sprintf("%7.1fs ", time.Since(l.began).Seconds())+fmt.Sprintf(format, args...))
}

func (l *life) createOutputs() {
	l.createTopic(l.version.output(), 1, nil)
	l.createTopic(l.version.audit(), 1, nil)
}

// pod is an instance that is not restarted when Run fails.
type pod struct {
	*slot
	app atomic.Pointer[streams.App]
}

func (l *life) startPod(v version) *pod {
	l.started++
	p := &pod{slot: newSlot(l.Scenario, fmt.Sprint("pod", l.started), l.protocol, l.Rand().IntN(2) == 0)}
	p.run = func(ctx context.Context, c client.Client, opts ...streams.Option) error {
		app := streams.New(c, v.topology(), opts...)
		p.app.Store(app)
		err := app.Run(ctx)
		if wasKilled := context.Cause(ctx) != ctx.Err(); err != nil && !wasKilled {
			l.failures <- fmt.Errorf("%s: %w", p.name, err)
		}
		return nil
	}
	p.start()
	l.pods = append(l.pods, p)
	return p
}

func (l *life) stopPod(p *pod) {
	p.repairIf(true)
	p.stop(l.t)
	l.pods = slices.DeleteFunc(l.pods, func(other *pod) bool { return other == p })
}

func (l *life) stopAll() {
	for len(l.pods) > 0 {
		l.stopPod(l.pods[0])
	}
}

// deploy replaces all instances at once.
func (l *life) deploy(v version) {
	l.stopAll()
	l.version = v
	for range 1 + l.Rand().IntN(3) {
		l.startPod(v)
	}
	l.tell("%d instances of %v start", len(l.pods), v)
}

// count sums up an event of instances.
func count(event string, pods ...*pod) (sum int64) {
	for _, p := range pods {
		if app := p.app.Load(); app != nil {
			for e, n := range app.Status().Counts {
				if e.Name == event {
					sum += n
				}
			}
		}
	}
	return sum
}

// work publishes trips for a time, while instances and nodes fail.
func (l *life) work(d time.Duration) {
	if l.nodes > 1 {
		l.FailNodes(d)
	}
	for end := time.Now().Add(d); time.Now().Before(end); {
		l.publishTrips()
		time.Sleep(l.Between(0, 800*time.Millisecond))
		if p := l.pods[l.Rand().IntN(len(l.pods))]; l.instancesFail && l.Rand().IntN(8) == 0 && p.repair == nil {
			p.fail(l.t)
		}
		for _, p := range l.pods {
			p.repairIf(time.Now().After(p.repairAt))
		}
	}
}

func (l *life) publishBacklog() {
	for range 20 {
		l.publishTrips()
	}
}

// settle ends the faults of instances, and follows remedies until all results are there.
func (l *life) settle() {
	l.t.Helper()
	for _, p := range l.pods {
		p.repairIf(true)
	}
	l.publishTrips()
	for deadline := time.Now().Add(patience); ; time.Sleep(500 * time.Millisecond) {
		if l.followFailures() {
			deadline = time.Now().Add(patience)
		}
		isLate := time.Now().After(deadline)
		if due := l.dueRemedy(); due != nil && isLate {
			l.t.Fatalf("got a Run that continues, want it to fail with %s; the check of its results returns: %v", due.name, l.check())
		} else if due != nil { // results may be wrong until then
			continue
		}
		err := l.check()
		if err == nil {
			l.tell("all results are there")
			return
		}
		if isLate || !errors.Is(err, errIncomplete) {
			l.t.Fatalf("%v; the instances have counted %d late records", err, count(streams.EventLate, l.pods...))
		}
	}
}

// check compares the results with the model's, and wants the audit to have each of its trips once before and once behind the Rekey.
func (l *life) check() error {
	want := results{}
	l.version.model(l.history, func(key, value string) { want.add(l.version.output(), key, value) })
	if err := want.check(l.t.Context(), l.Client(), l.version.output()); err != nil {
		return err
	}
	audited := results{}
	for _, m := range l.read(l.version.audit()) {
		if string(m.Key) == "before" {
			audited.add(m.Topic, "before", string(m.Value))
			audited.add(m.Topic, "behind", string(m.Value))
		}
	}
	for result := range audited {
		audited[result] = 1
	}
	if err := audited.check(l.t.Context(), l.Client(), l.version.audit()); err != nil {
		return fmt.Errorf("%w in the audit: %w", errIncomplete, err) // it may have grown between the two reads
	}
	return nil
}
