package sim

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// trial is one run of Search: the scenario that publishes records, keeps instances running, injects a list of faults, and checks.
type trial struct {
	scenario *Scenario
	app      App
	records  *recordBook
	// publishing is a lock that may be held while time passes. It guards published, the number of calls of App.Record.
	publishing chan struct{}
	published  int
	// writing is held while the application's functions use the state that its instances share.
	writing sync.Mutex
	// recoveries end the faults that are in effect.
	recoveries sync.WaitGroup
	// named counts the names of instances. Only the scenario's goroutine uses it.
	named int
	// delivered and lastCrash explain a lack of progress.
	delivered atomic.Bool
	lastCrash atomic.Pointer[string]

	// mu may be locked under the timeline's lock.
	mu sync.Mutex
	// healthy are the running instances that have no fault. A caller that removes one must heal or replace it.
	healthy []*Instance
	armed   *trap
	// These are for the trialResult.
	reached int
	struck  []timelineEvent
	broken  string
}

const (
	// backlogRecords are published at once, and keep an application busy for about as long as a rebalance takes.
	backlogRecords = 36
	// restartDelay is the time after which an instance that has failed is started again.
	restartDelay = time.Second
	// trialTimeLimit leaves room for slow applications. All waits of a trial have timeouts of their own.
	trialTimeLimit = 6 * time.Hour
)

func (x *trial) seed() uint64 { return x.scenario.cluster.o.seed }

func (x *trial) run(s *Scenario, setup func(*Scenario) App, faults []instanceFault) {
	x.scenario, x.records, x.publishing = s, newRecordBook(), make(chan struct{}, 1)
	x.app = setup(s)
	x.begin()
	x.check()
	for n, f := range faults {
		x.inject(f)
		if !f.overlaps || n == len(faults)-1 {
			x.recoveries.Wait()
			// Redeliveries precede these records, and an instance that is stuck leaves them waiting.
			x.publishBacklog()
			x.check()
		}
	}
	if x.app.CheckRecord != nil {
		x.report(x.findWrongResult())
	}
}

// begin creates the topics, a backlog, and one to three instances.
func (x *trial) begin() {
	s := x.scenario
	if err := x.app.validate(); err != nil {
		x.abort("invalid sim.App: %v", err)
	}
	x.app.setDefaults()
	s.inTurn(func() {
		s.timeline.onRevoking = x.sawRevocation
		if s.limit == defaultTimeLimit {
			s.limit = trialTimeLimit
		}
	})
	x.ensureTopic(x.app.Topic)
	x.publishBacklog()
	if all, _, _ := x.records.snapshot(); len(all) == 0 {
		x.abort("App.Record has returned no id for the first %d records: want one for each that the application processes", backlogRecords)
	}
	if x.app.Output != "" {
		x.ensureTopic(x.app.Output)
		go x.readOutput()
	}
	for range 1 + x.seed()%3 {
		x.addInstance()
	}
}

// ensureTopic creates a topic, unless the setup has done so.
func (x *trial) ensureTopic(name string) {
	exists := false
	x.scenario.Cluster(func(c *Cluster) {
		exists = slices.ContainsFunc(c.topics, func(t *topic) bool { return t.name == name })
	})
	if !exists {
		x.scenario.CreateTopic(name, x.app.Partitions)
	}
}

// abort ends the trial and the calling goroutine. Unlike t.Fatal it leaves the test able to try fewer faults.
func (x *trial) abort(format string, args ...any) {
	x.scenario.exitIfOver()
	x.scenario.fail(format, args...)
	runtime.Goexit()
}

// reportPanic must be deferred by goroutines that call a function of the App.
func (x *trial) reportPanic(function string) {
	if r := recover(); r != nil {
		x.abort("%s panicked: %v\n\n%s", function, r, debug.Stack())
	}
}

// await reports whether a condition holds within the timeout.
func (x *trial) await(timeout time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(timeout); !holds(); time.Sleep(awaitInterval) {
		x.scenario.exitIfOver()
		if !time.Now().Before(deadline) {
			return false
		}
	}
	return true
}

func (x *trial) publishBacklog() {
	x.publishing <- struct{}{}
	defer func() { <-x.publishing }()
	defer x.reportPanic("App.Record")
	s := x.scenario
	s.exitIfOver()
	var ids []string
	var futures []*client.Future
	for range backlogRecords {
		id, m := x.app.Record(x.published)
		x.published++
		m.Topic = cmp.Or(m.Topic, x.app.Topic)
		if id != "" {
			if !x.records.add(id, m) {
				x.abort("App.Record has returned the id %q twice: want another one for each record", id)
			}
			s.timeline.addEvent(timelineEvent{text: "published", id: id})
		}
		ids, futures = append(ids, id), append(futures, s.publisher.PublishAsync(s.t.Context(), m))
	}
	for n, f := range futures {
		ack, err := f.Wait(s.t.Context())
		if err != nil {
			x.abort("publishing record %q: %v", ids[n], err)
		}
		x.records.setPosition(ids[n], ack)
	}
}

func (x *trial) readOutput() {
	defer x.reportPanic("App.OutputID")
	s := x.scenario
	for m, err := range s.client.Consumer(x.app.Output, client.From(client.Earliest()), client.ReadCommitted()).Messages(s.t.Context()) {
		if err != nil {
			x.abort("reading App.Output: %v", err)
		}
		id := x.app.OutputID(m)
		if id == "" {
			continue
		}
		where := fmt.Sprintf("offset %d of partition %d of %s", m.Offset, m.Partition, m.Topic)
		if err := x.records.checkIDs([]string{id}); err != nil {
			x.abort("applying App.OutputID to %s: %v", where, err)
		}
		s.timeline.addEvent(timelineEvent{text: "processed: a result is at " + where, id: id})
		x.records.count(id, processing{outputPartition: m.Partition}, nil)
	}
}

func (x *trial) addInstance() *Instance {
	x.named++
	return x.start(string(rune('a' + (x.named-1)%26)))
}

func (x *trial) restart(i *Instance) {
	name, _, _ := strings.Cut(i.name, "#")
	x.start(name)
}

func (x *trial) start(name string) *Instance {
	i := x.scenario.start(name, x, x.app.main(x.scenario))
	x.release(i)
	return i
}

// release makes an instance healthy, and restarts it if it fails before somebody takes it.
func (x *trial) release(i *Instance) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.healthy = append(x.healthy, i)
	go func() {
		select {
		case <-i.returned:
		case <-x.scenario.over:
			return
		}
		x.scenario.inTurn(i.kill) // the process exits, with all its goroutines
		if !x.take(i) {
			return
		}
		if i.err == nil {
			x.abort("instance %s returned nil before its context ended: it must run until then, or return an error to be restarted", i.name)
		}
		crash := fmt.Sprintf("the last instance that failed was %s, with: %v", i.name, i.err)
		x.lastCrash.Store(&crash)
		time.Sleep(restartDelay)
		x.restart(i)
	}()
}

// take removes an instance from the healthy ones, and reports whether it was one.
func (x *trial) take(i *Instance) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	at := slices.Index(x.healthy, i)
	return at >= 0 && x.takeAt(at) == i
}

// takeAt needs mu.
func (x *trial) takeAt(at int) *Instance {
	i := x.healthy[at]
	x.healthy = slices.Delete(x.healthy, at, at+1)
	return i
}
