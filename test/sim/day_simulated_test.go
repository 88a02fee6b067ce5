package sim_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/sim"
)

// simulatedDay is a day with a simulated cluster of its own. The scenario's goroutine is the operator.
type simulatedDay struct {
	*day
	*sim.Scenario

	// These are guarded by the day's lock. away has the nodes that are down, frozen or cut off.
	topicID msg.TopicID
	away    map[int]bool
}

// simulation is the stage of a simulated day.
type simulation struct{ *sim.Scenario }

func (s simulation) launch(c *clientHistory, main func(context.Context, endpoint)) instance {
	return s.StartRaw(c.name, func(ctx context.Context, e sim.Endpoint) error {
		main(ctx, endpoint{Brokers: e.Brokers, NATS: e.NATS, Name: e.Name, Dial: e.Dial, DialHTTP: e.DialHTTP})
		return nil
	})
}

func (simulation) sleep(ctx context.Context, length time.Duration) error {
	return sim.Work(ctx, length)
}

// machineOf returns what can kill, pause or disconnect a client.
func (*simulatedDay) machineOf(c *dayClient) *sim.Instance { return c.instance.(*sim.Instance) }

// runDay returns the history of a day.
func runDay(t *testing.T, plan dayPlan) *history {
	h := newHistory(plan)
	h.problems = sim.RunOnce(t, plan.hash("cluster"), plan.configs(), func(s *sim.Scenario) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		d := &simulatedDay{day: newDay(ctx, h, simulation{s}), Scenario: s, away: map[int]bool{}}
		d.run()
	}, sim.Nodes(plan.nodes()), sim.ClocksAgree(plan.has(shortRetention) || plan.does(opQuiet)))
	return h
}

func (d *simulatedDay) run() {
	d.begin(morning)
	d.setUp()
	d.startConsumers()
	d.startPublisher()
	for _, o := range d.plan.operations {
		d.begin(o)
		o.run(d)
		d.awaitRecovery()
	}
	d.begin(evening)
	since := d.now()
	time.Sleep(restTime)
	d.awaitUpTo(recoveryLimit, func() bool { return d.hasPublished(since) }) // its request may have been lost in the last operation
	d.stop(d.publisher)
	d.isPaused.Store(true)
	time.Sleep(time.Second)
	d.awaitUpTo(recoveryLimit, d.hasCaughtUp)
	d.locked(func() { d.ended = d.now() })
}

func (d *simulatedDay) begin(o *operation) {
	d.day.begin(o)
	d.locked(func() { d.planFirstWrites(o) })
}

func (d *simulatedDay) setUp() {
	for nodes := 0; nodes < d.plan.nodes(); time.Sleep(dayTick) {
		d.Inside(func(c *brokersim.Cluster) { nodes = c.LiveNodes() })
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

func (d *simulatedDay) createTopic() {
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
func (d *simulatedDay) create(topic *msg.NewTopic) {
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
func (d *simulatedDay) startConsumers() {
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

// awaitRecovery waits until each partition in use has delivered again, and each that was offline has had a leader for a second.
// What follows is then not put down to the wrong operation.
func (d *simulatedDay) awaitRecovery() {
	since := d.now()
	time.Sleep(restTime)
	d.awaitUpTo(recoveryLimit, func() bool {
		return !slices.ContainsFunc(d.current, func(l *partitionLog) bool {
			isBack := len(l.offline) == 0 || !l.handovers.overlap(span{d.now() - time.Second, d.now()})
			return !isBack || !d.hasDelivered(l, since)
		})
	})
}
