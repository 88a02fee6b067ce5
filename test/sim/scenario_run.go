package sim

import (
	"context"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/wal/record"
)

// A seed of Test has three goroutines of its own. The subtest's goroutine stays outside of the bubble, in real time, where it notices a
// bubble that hangs and reports all problems. The bubble's main goroutine runs the simulation, and can end the run whatever the
// scenario waits for. The third one runs the scenario.

// oneSeed makes parallel tests take turns, as a process can run only one simulation at a time.
var oneSeed sync.Mutex

// streamScenario is the random stream of Scenario.Rand.
const streamScenario = 1 << 24

// bubble is what the subtest's goroutine knows of a run.
type bubble struct {
	// scenario is nil until the cluster has started.
	scenario atomic.Pointer[Scenario]
	id       atomic.Value // the string by which stack traces name the bubble
	done     chan struct{}
	// These are set before done is closed. clean is true if nothing had failed when the shutdown began.
	clean, leaked, skipped bool
}

// runSeed runs a scenario in the subtest t of parent, and reports its failure.
func runSeed(parent, t *testing.T, o options, scenario func(*testing.T, *Scenario)) {
	t.Helper()
	r := runScenario(parent, t, o, scenario)
	if r.failed() {
		for _, p := range r.problems {
			t.Error(p)
		}
		t.Errorf("seed %d failed. Repeat its faults with:\n    %s\ntimeline:\n%s", o.seed, rerunCommand(t.Name()), r.timeline)
	}
	if r.skipped {
		t.SkipNow()
	}
}

// scenarioResult is how a run has ended.
type scenarioResult struct {
	timeline *timeline
	// problems are yet to be reported. reported is true if the run has failed the test itself.
	problems                []string
	reported, hung, skipped bool
}

func (r scenarioResult) failed() bool { return len(r.problems) > 0 || r.reported }

// runScenario runs a scenario once, in the subtest t of parent.
func runScenario(parent, t *testing.T, o options, scenario func(*testing.T, *Scenario)) (r scenarioResult) {
	oneSeed.Lock()
	defer oneSeed.Unlock()
	failedBefore := parent.Failed()
	b := &bubble{done: make(chan struct{})}
	go b.run(t, o, scenario)
	if hang := b.await(); hang != "" {
		r.problems, r.hung = []string{hang}, true
	} else if b.leaked && b.clean {
		r.problems = []string{"goroutines outlived the scenario: each must end with its instance's context, and each client that " +
			"the application creates must be closed\n\n" + formatStacks(b.goroutines())}
	} else {
		r.skipped = b.skipped
	}
	s := b.scenario.Load()
	if s == nil {
		t.FailNow() // newScenario has reported why
	}
	// Instances outlive the cluster, and use crypto/rand and pooled timers until the bubble ends.
	s.cluster.Release()
	r.timeline, r.problems = s.timeline, slices.Concat(s.failures(), r.problems)
	// A scenario may use the t of the enclosing test by mistake.
	r.reported = t.Failed() || parent.Failed() && !failedBefore
	return r
}

// rerunCommand returns the shell command that runs only the named test.
func rerunCommand(test string) string {
	levels := strings.Split(test, "/")
	for i, name := range levels {
		levels[i] = "^" + regexp.QuoteMeta(name) + "$"
	}
	tags := ""
	if franzLocksAreVirtual {
		tags = "-tags synctests "
	}
	return fmt.Sprintf("go test %s-run '%s'", tags, strings.ReplaceAll(strings.Join(levels, "/"), "'", `'\''`))
}

// run runs the bubble. synctest panics if goroutines are left in it, which must not end the other tests.
func (b *bubble) run(t *testing.T, o options, scenario func(*testing.T, *Scenario)) {
	defer close(b.done)
	defer func() {
		if r := recover(); r != nil {
			if b.leaked = strings.HasPrefix(fmt.Sprint(r), "deadlock:"); !b.leaked {
				panic(r)
			}
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		b.id.Store(bubbleName.FindString(string(debug.Stack())))
		s := newScenario(t, o)
		b.scenario.Store(s)
		// This runs last, after t.Context has ended, so that goroutines which wait for that can finish.
		t.Cleanup(func() { time.Sleep(shutdownTimeout); s.cluster.AwaitIdle() })
		go s.play(scenario)
		s.simulate(b)
		b.clean, b.skipped = len(s.failures()) == 0 && !t.Failed(), t.Skipped()
		s.shutDown(b.clean)
	})
}

func newScenario(t *testing.T, o options) *Scenario {
	var events *timeline
	c := brokersim.NewForScenario(t, func(c *brokersim.Cluster) brokersim.Observer {
		events = newTimeline(brokersim.Epoch, c.TopicName)
		return observer{events}
	}, append(slices.Clone(o.cluster), brokersim.Seed(o.seed)))
	return &Scenario{
		t: t, cluster: c, random: c.Stream(streamScenario), timeline: events, machine: c.Machine(), limit: defaultTimeLimit,
		granted: make(chan struct{}), returned: make(chan struct{}, 1), over: make(chan struct{}), names: map[string]int{},
	}
}

// observer writes what happens in the cluster to a timeline.
type observer struct{ timeline *timeline }

func (o observer) Fault(format string, args ...any) { o.timeline.add(format, args...) }
func (o observer) Committed(b record.Batch)         { o.timeline.wrote(b) }

// play runs the scenario.
func (s *Scenario) play(scenario func(*testing.T, *Scenario)) {
	defer s.cluster.Wake()
	defer s.played.Store(true)
	defer func() {
		if r := recover(); r != nil {
			s.fail("the scenario panicked: %v\n\n%s", r, debug.Stack())
		}
	}()
	c, err := connect(s.t.Context(), "scenario", s.cluster.NATSURL(), s.machine.Dial, nil)
	if err != nil {
		s.fail("connecting the scenario's client: %v", err)
		return
	}
	s.client, s.publisher = c, c.Publisher()
	context.AfterFunc(s.t.Context(), func() { _ = c.Close() }) // the cluster has stopped by then, so errors mean nothing
	scenario(s.t, s)
}

// offsetsTopicPoll is how often a run looks for the offsets topic, from which the timeline learns the owners of partitions.
const offsetsTopicPoll = 20 * time.Millisecond

// simulate runs the cluster until the scenario has ended or something has failed.
func (s *Scenario) simulate(b *bubble) {
	c := s.cluster
	ended := func() bool { return s.played.Load() || len(s.failures()) > 0 }
	for c.Broken() == nil && !ended() {
		left := s.limit - time.Since(brokersim.Epoch)
		if left <= 0 {
			s.fail("the scenario has not returned after %v of virtual time: wait with Await, which has a timeout, or raise the limit "+
				"with SetTimeLimit\n\n%s", s.limit, formatStacks(withFrame(b.goroutines(), "(*Scenario).play(")))
			return
		}
		if !c.WatchesOffsets() {
			left = min(left, offsetsTopicPoll)
		}
		c.Host(c.Now()+left, func() bool { return s.waiting.Load() > 0 || ended() })
		if c.Broken() == nil && s.waiting.Load() > 0 {
			s.grantTurn()
		}
	}
	if c.Broken() != nil {
		s.fail("the simulated cluster stopped: %v\n\nits last events:\n%s", c.Broken(), c.LastEvents())
	}
}

// grantTurn lets one caller of inTurn go on, and waits for it, until the time limit at most.
func (s *Scenario) grantTurn() {
	limit := time.NewTimer(s.limit - time.Since(brokersim.Epoch))
	defer limit.Stop()
	s.waiting.Add(-1)
	s.granted <- struct{}{}
	select {
	case <-s.returned:
	case <-limit.C:
	}
}

// shutdownTimeout is how long an instance may take to return after its context has ended. Without a network, clients spend several of
// their timeouts on committing and leaving.
const shutdownTimeout = 5 * time.Minute

// shutDown kills the instances, stops the cluster, and waits for the instances. clean is false if the run has failed already.
func (s *Scenario) shutDown(clean bool) {
	s.cluster.AwaitIdle()
	close(s.over)
	for _, i := range s.instances {
		if !i.dialed.Load() && !i.hasReturned() {
			s.timeline.add("%s has never connected through its Endpoint.Dial", i.name)
		}
		i.kill()
	}
	s.timeline.end()
	s.machine.Kill()
	s.cluster.Stop()
	for _, i := range s.instances {
		if !i.awaitReturn() && clean {
			s.fail("instance %s has not returned %v after its context ended", i.name, shutdownTimeout)
		}
	}
}
