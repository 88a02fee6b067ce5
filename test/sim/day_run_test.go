package sim_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

const (
	dayTopic, dayGroup = "orders", "billing"
	// outputTopic gets a record for each one that a transaction handles. otherTopic is only subscribed to.
	outputTopic, otherTopic = "invoices", "refunds"
	// daySession and dayHeartbeat are those of all groups whose timers the broker sets.
	daySession, dayHeartbeat = 45 * time.Second, time.Second
	// startTime is how long the first clients get to find their start. At latest, they are owed what is stored after it.
	startTime = 6 * time.Second
	// subscribeTime is the same for a client without a position.
	subscribeTime = 10 * time.Millisecond
	// restTime is the least time between two operations, and recoveryLimit the most that the day waits for its clients.
	restTime, recoveryLimit = 3 * time.Second, 80 * time.Second
)

var dayConfigs = map[string]string{
	"auto.create.topics.enable":             "false",
	"group.consumer.session.timeout.ms":     fmt.Sprint(daySession.Milliseconds()),
	"group.consumer.heartbeat.interval.ms":  fmt.Sprint(dayHeartbeat.Milliseconds()),
	"group.share.heartbeat.interval.ms":     fmt.Sprint(dayHeartbeat.Milliseconds()),
	"group.share.min.heartbeat.interval.ms": fmt.Sprint(dayHeartbeat.Milliseconds()),
}

// day is one run of a plan. The scenario's goroutine is the operator.
type day struct {
	*sim.Scenario
	ctx  context.Context
	plan dayPlan
	// running has the consumer of each slot.
	running   []*dayClient
	publisher *dayClient
	lastID    atomic.Int64
	// isPaused stops the load and the publisher.
	isPaused atomic.Bool
	// isRushed makes the publisher fast: see rush.
	isRushed atomic.Bool

	mu sync.Mutex // guards the fields below, and is never held while time passes
	*history
	load
	// handled has the ids of the records that a handler has finished.
	handled map[int]bool
	// checkpoint and cursor are the application's database. firstID is the first id since the topic was created.
	checkpoint map[int32]int64
	cursor     string
	firstID    int
	// slots has the partitions that the operator has moved to another slot, for assignedPosition.
	slots map[int32]int
	// subscription has the topics of the group. isConfigured is true once the queue has its configs.
	subscription []string
	isConfigured bool
	// nextSlowAt is when a handler is slow again.
	nextSlowAt time.Duration
}

// runDay returns the history of a day.
func runDay(t *testing.T, plan dayPlan) *history {
	h := &history{plan: plan, output: newPartitionLog(0, 0)}
	h.problems = sim.RunOnce(t, plan.hash("cluster"), plan.configs(), func(s *sim.Scenario) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		d := &day{Scenario: s, ctx: ctx, plan: plan, history: h, handled: map[int]bool{}, nextSlowAt: never,
			checkpoint: map[int32]int64{}, slots: map[int32]int{}, running: make([]*dayClient, plan.way.position.clients()),
			subscription: []string{dayTopic}, load: load{away: map[int]bool{}}}
		d.run()
	}, sim.Nodes(plan.nodes()), sim.ClocksAgree(plan.has(shortRetention) || plan.does(opQuiet)))
	return h
}

// morning and evening are the periods without an operation.
var morning, evening = &operation{name: "morning", cost: routine}, &operation{name: "evening", cost: routine}

func (d *day) run() {
	d.begin(morning)
	d.setUp()
	d.startConsumers()
	d.publisher = d.start("publisher", d.plan.publisher.name, 0, d.plan.publisher.publish)
	for _, o := range d.plan.operations {
		d.begin(o)
		o.run(d)
		d.awaitRecovery()
	}
	d.begin(evening)
	since := d.now()
	time.Sleep(restTime)
	d.awaitUpTo(recoveryLimit, func() bool { // its request may have been lost in the last operation
		all := d.publisher.seen.acknowledged
		return len(all) > 0 && all[len(all)-1].to >= since
	})
	d.stop(d.publisher)
	d.isPaused.Store(true)
	time.Sleep(time.Second)
	d.awaitUpTo(recoveryLimit, d.hasCaughtUp)
	d.locked(func() { d.ended = d.now() })
}

// begin ends the current period, and begins the next.
func (d *day) begin(o *operation) {
	d.note("--- %s", o.name)
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.periods) > 0 {
		d.periods[len(d.periods)-1].to = d.now() - 1
	}
	d.periods = append(d.periods, &period{o, span{d.now(), never}})
	d.planFirstWrites(o)
}

func (d *day) setUp() {
	for nodes := 0; nodes < d.plan.nodes(); time.Sleep(dayTick) {
		d.Cluster(func(c *sim.Cluster) { nodes = c.LiveNodes() })
	}
	if !d.plan.has(freshConfig) {
		d.must("configuring the queue", func() error { return d.configureQueue(d.ctx, d.Client()) })
	}
	if d.plan.way.hasOutput {
		d.create(&msg.NewTopic{Name: outputTopic, Partitions: 1, ReplicationFactor: usualNodes})
	}
	d.createTopic()
	go d.tickUntilEvening()
	d.fill()
	if d.plan.has(transactions) {
		go d.transactUntilEvening()
	}
}

// queueConfigs returns the configs that the caller has to give the group, or nil if it needs none, or has them.
func (d *day) queueConfigs() (configs map[string]string) {
	d.locked(func() {
		if d.plan.way.position == queuePosition && !d.isConfigured {
			configs, d.isConfigured = map[string]string{"share.auto.offset.reset": d.plan.reset()}, true
		}
	})
	return configs
}

func (d *day) configureQueue(ctx context.Context, through client.Client) error {
	if configs := d.queueConfigs(); configs != nil {
		return client.SetGroupConfigs(ctx, through, dayGroup, configs)
	}
	return nil
}

func (d *day) createTopic() {
	topic := &msg.NewTopic{Name: dayTopic, Partitions: dayPartitions, ReplicationFactor: int16(d.plan.replicas),
		Configs: d.plan.topicConfigs()}
	if d.plan.isCrowded {
		topic.Partitions, topic.ReplicationFactor = -1, -1
		for p := range dayPartitions {
			var replicas []msg.NodeID
			for i := range d.plan.replicas {
				replicas = append(replicas, msg.NodeID(1+(d.drawNode("the first partitions")+p/2+i)%d.plan.nodes()))
			}
			topic.Assignment = append(topic.Assignment, replicas)
		}
	}
	d.create(topic)
}

// create repeats a request that has timed out, as clients do.
func (d *day) create(topic *msg.NewTopic) {
	d.must("creating "+topic.Name, func() error {
		first, again := *topic, *topic
		err := d.request(&msg.CreateTopics{Topics: []*msg.NewTopic{&first}})
		if !errors.Is(err, kerr.RequestTimedOut) {
			return cmp.Or(err, first.Err)
		}
		err = d.request(&msg.CreateTopics{Topics: []*msg.NewTopic{&again}})
		if errors.Is(again.Err, kerr.TopicAlreadyExists) {
			return err
		}
		return cmp.Or(err, again.Err)
	})
}

// startConsumers lets the first client read a backlog alone, so that the shares of the partitions are all its own doing.
func (d *day) startConsumers() {
	for slot := range d.running {
		d.startConsumer(slot)
		if slot == 0 && d.plan.has(freshConfig) { // no worker may start before the first one has set the config
			time.Sleep(time.Second)
		}
		if d.plan.way.position == noPosition { // such a client often subscribes, and publishes at once
			d.locked(func() { d.firstWrites[dayPartitions-1] = d.now() + 2*subscribeTime })
		}
		if slot == 0 && d.plan.hasBacklog {
			d.awaitUpTo(recoveryLimit, func() bool { return sharesOf(d.history) != nil })
		}
	}
	time.Sleep(startTime)
	d.awaitRecovery()
	if d.plan.slowHandler {
		d.locked(func() { d.nextSlowAt = d.now() - time.Second })
		time.Sleep(time.Second)
	}
}

func (d *day) startConsumer(slot int) {
	c := d.start(fmt.Sprint("c", len(d.clients)+1), d.plan.way.name, slot, d.plan.way.consume)
	d.locked(func() { d.running[slot] = c })
}

// start runs a program, and starts it again after each error, as a supervisor does.
func (d *day) start(name, way string, slot int, run program) *dayClient {
	c := &dayClient{plan: d.plan, day: d, slot: slot, seen: &clientHistory{name: name, way: way, runs: span{d.now(), never}}}
	d.locked(func() { d.clients = append(d.clients, c.seen) })
	d.note("%s starts", name)
	c.instance = d.StartRaw(name, func(ctx context.Context, e sim.Endpoint) error {
		c.Endpoint = e
		c.Dial = c.throughBalancer(e.Dial)
		for ctx.Err() == nil {
			if err := run(ctx, c); ctx.Err() == nil {
				c.gaveUp(err)
				since := time.Now()
				if sim.Work(ctx, time.Second) == nil {
					c.waited("its restart", since)
				}
			}
		}
		return nil
	})
	return c
}

// stop ends a client as SIGTERM does, and waits for it.
func (d *day) stop(c *dayClient) {
	d.note("%s is told to stop", c.seen.name)
	d.locked(func() { c.seen.runs.to = d.now() })
	_ = c.instance.Stop() // start returns no error
	d.note("%s has stopped", c.seen.name)
}

// awaitRecovery waits until each partition in use has delivered again, so that what follows is not put down to the wrong operation.
func (d *day) awaitRecovery() {
	since := d.now()
	time.Sleep(restTime)
	d.awaitUpTo(recoveryLimit, func() bool {
		return !slices.ContainsFunc(d.current, func(l *partitionLog) bool { return !d.hasDelivered(l, since) })
	})
}

// hasDelivered reports whether the last record of a partition is handled, or any since a time. It needs the lock.
func (d *day) hasDelivered(l *partitionLog, since time.Duration) bool {
	for _, c := range d.clients {
		if slices.ContainsFunc(c.receipts, func(r *receipt) bool { return r.partition == l.number && r.from > since }) {
			return true
		}
	}
	last := l.lastRecord()
	return last == nil || d.handled[last.id]
}

// hasCaughtUp reports whether the last record of each partition is handled, and all others if they have no order. It needs the lock.
func (d *day) hasCaughtUp() bool {
	for _, l := range d.current {
		last := l.lastRecord()
		for _, r := range l.records {
			counts := r == last || (d.plan.way.position == queuePosition || d.plan.way.isConcurrent) && r.deletedAt == never
			if counts && d.isOwed(r) && !d.handled[r.id] {
				return false
			}
		}
	}
	return true
}

// awaitUpTo waits until done, which is called with the lock, returns true. The oracle judges what has not happened by the limit.
func (d *day) awaitUpTo(limit time.Duration, done func() bool) {
	for end, isDone := d.now()+limit, false; d.now() < end; time.Sleep(250 * time.Millisecond) {
		d.locked(func() { isDone = done() })
		if isDone {
			return
		}
	}
}

// must makes a change to a cluster that has recovered. If that fails, the day ends with a problem.
func (d *day) must(what string, change func() error) {
	if err := change(); err != nil {
		panic(fmt.Sprintf("%s: %v", what, err))
	}
}

func (d *day) nextHandlingTime(value []byte) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case isInBulk(value):
		return bulkRecord
	case d.periods[len(d.periods)-1].operation == evening:
		return quickRecord
	case d.now() >= d.nextSlowAt:
		d.nextSlowAt = d.now() + slowEvery
		return slowRecord
	case d.plan.hasBacklog:
		return backlogRecord
	}
	return quickRecord
}

// assignmentOf returns the partitions of a slot. Those of the backlog begin in the first. It needs the lock.
func (d *day) assignmentOf(slot int) (partitions []int32) {
	for p := range int32(len(d.current)) {
		owner, wasMoved := d.slots[p]
		if !wasMoved && p >= busyPartitions {
			owner = int(p) % len(d.running)
		}
		if owner == slot {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

func (d *day) now() time.Duration { return d.TimeOf(time.Now()) }

func (d *day) spanSince(since time.Time) span { return span{d.TimeOf(since), d.now()} }

// note adds a line to the story.
func (d *day) note(format string, args ...any) {
	d.locked(func() { d.events = append(d.events, dayEvent{d.now(), fmt.Sprintf(format, args...)}) })
}

func (d *day) locked(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}
