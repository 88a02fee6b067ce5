package sim_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// operation is something that happens to a cluster or its clients on an ordinary day.
type operation struct {
	name string
	// run returns when the operation is over, and all nodes run again. It calls disturb at each moment that may cost something.
	run func(*simulatedDay)
	cost
	// appliesTo is nil if that is every way.
	appliesTo func(*way) bool
	// configs are broker configs that it needs.
	configs map[string]string
	// takesSeveralNodes is true if more than one node is away at a time. The day then has five.
	takesSeveralNodes bool
	// includes names other operations whose exceptions apply to it, too.
	includes []string
}

// pairSeparator joins the names of two operations that happen at once.
const pairSeparator = "+"

// names returns the name of an operation, or both of a pair, and then what it includes.
func (o *operation) names() []string {
	return append(strings.Split(o.name, pairSeparator), o.includes...)
}

// cost is what an operation may cost a consumer.
type cost struct {
	// silence is how long a partition with records may deliver none. day_silence_test.go says what does not count.
	silence time.Duration
	// repeats allows records to come again that the group had not committed when the operation began.
	repeats bool
	// planned means that no client has to wait for a long timer of its own, and that no job loses an attempt.
	planned bool
}

var (
	routine     = cost{silence: 3 * time.Second, planned: true}
	cleanStop   = cost{silence: 5 * time.Second, repeats: true, planned: true}
	failure     = cost{silence: 15 * time.Second, repeats: true}
	lostSession = cost{silence: daySession + 5*time.Second, repeats: true}
)

// The names of operations, for the oracle and the exceptions.
const (
	opRestart, opKill, opFreeze, opCutOff = "restart", "kill", "freeze", "cut-off"
	opDrain, opMove, opOffline            = "drain", "leader move", "offline partition"
	opDeploy, opKillClient, opReassign    = "deployment", "killed client", "changed assignments"
	opGrow, opRecreate, opRetention       = "added partitions", "re-created topic", "retention"
	opTransaction, opQuota, opLate        = "open transaction", "quota", "late response"
	opBalance, opHide                     = "balancer move", "hidden disconnect"
	opSeveral, opSlowLink, opRefuse       = "several failed nodes", "slow link", "refused client"
	opSubscribe, opQuiet                  = "changed subscription", "quiet spell"
)

var operations = []*operation{
	{name: opRestart, run: (*simulatedDay).restartNodes, cost: cleanStop},
	{name: opKill, run: (*simulatedDay).killNode, cost: failure},
	{name: opFreeze, run: (*simulatedDay).freezeNode, cost: failure},
	{name: opCutOff, run: (*simulatedDay).cutOffNode, cost: failure},
	{name: opDrain, run: (*simulatedDay).drainNode, cost: cleanStop},
	{name: opMove, run: (*simulatedDay).moveLeaders, cost: routine},
	{name: opOffline, run: (*simulatedDay).takePartitionOffline, cost: failure},
	{name: opDeploy, run: (*simulatedDay).deploy, cost: routine},
	{name: opKillClient, run: (*simulatedDay).killClient, cost: lostSession},
	{name: opReassign, run: (*simulatedDay).reassign, cost: routine, appliesTo: assignedPosition.isOf},
	{name: opGrow, run: (*simulatedDay).addPartitions, cost: routine},
	{name: opRecreate, run: (*simulatedDay).recreateTopic, cost: failure},
	{name: opRetention, run: (*simulatedDay).overtake, cost: failure, appliesTo: func(w *way) bool { return w.position != noPosition }},
	{name: opTransaction, run: (*simulatedDay).holdTransaction, cost: routine},
	{name: opQuota, run: (*simulatedDay).limitConsumers, cost: cost{silence: failure.silence, planned: true}},
	{name: opLate, run: (*simulatedDay).delayResponses, cost: failure},
	{name: opBalance, run: (*simulatedDay).moveClients, cost: failure},
	{name: opHide, run: (*simulatedDay).deployBehindBalancer, cost: routine},
	{name: opSeveral, run: (*simulatedDay).failSeveralNodes, cost: failure, takesSeveralNodes: true},
	{name: opSlowLink, run: (*simulatedDay).slowLinks, cost: failure},
	{name: opRefuse, run: (*simulatedDay).refuseClient, cost: failure},
	{name: opSubscribe, run: (*simulatedDay).subscribeToMore, cost: routine, appliesTo: groupPosition.isOf},
	{name: opQuiet, run: (*simulatedDay).keepQuiet, cost: routine, configs: shortExpiries},
}

// disturb notes a step of the current operation, from which its cost counts.
func (d *day) disturb(format string, args ...any) {
	d.note(format, args...)
	d.locked(func() {
		d.disturbances = append(d.disturbances, disturbance{at: d.now(), cost: d.periods[len(d.periods)-1].cost})
	})
}

// excuse calls f. Meanwhile no consumer is expected to get records.
func (d *day) excuse(f func()) {
	since := time.Now()
	f()
	d.locked(func() { d.excused = append(d.excused, d.spanSince(since)) })
}

type controllerRequest interface {
	msg.Request
	Slot() *msg.Completion
}

// request sends a request to the controller, and waits for its result.
func (d *simulatedDay) request(q controllerRequest) error {
	result := make(chan error, 1)
	d.Inside(func(c *brokersim.Cluster) { c.Administer(q, func(err error) { result <- err }) })
	return <-result
}

// administer is request for what must succeed.
func (d *simulatedDay) administer(q controllerRequest) {
	d.must(fmt.Sprintf("sending %T", q), func() error { return d.request(q) })
}

// changeNode repeats its request, which may go to a node that has failed, or find no controller.
func (d *simulatedDay) changeNode(node int, change msg.NodeChange) {
	for {
		result := make(chan error, 1)
		d.Inside(func(c *brokersim.Cluster) {
			c.Administer(&msg.ChangeNode{Node: msg.NodeID(node), Change: change}, func(err error) { result <- err })
		})
		select {
		case err := <-result:
			if err == nil {
				return
			}
			time.Sleep(dayTick)
		case <-time.After(outage + time.Second): // not earlier, or a frozen node would pass this request on after the next one
		}
	}
}

func (d *simulatedDay) drainNode() {
	node := d.drawNode(opDrain)
	d.changeNode(node, msg.DrainNode)
	d.disturb("node %d is drained", node)
	time.Sleep(2 * cleanStop.silence)
	d.changeNode(node, msg.UndrainNode)
	d.disturb("node %d is undrained", node)
}

// moveLeaders moves each leader twice, with a record in flight. A single replica moves as a whole.
func (d *simulatedDay) moveLeaders() {
	for range 2 {
		d.disturb("the leaders move")
		d.eachPartition(func(c *brokersim.Cluster, partition int32, p brokersim.PartitionProbe) {
			if partition < busyPartitions {
				d.write(p, partition, 0)
			}
			if len(p.Replicas) == 1 {
				c.Move(dayTopic, int(partition), 1+p.Replicas[0]%d.plan.nodes())
			} else {
				p.Transfer()
			}
		})
		time.Sleep(routine.silence)
	}
}

// deploy replaces each client. A member's successor starts first, as in a rolling deployment.
func (d *day) deploy() {
	pause := restTime
	if !d.plan.isReal() { // so that each step may cost only its own silence
		pause += d.plan.way.heartbeat
	}
	for slot, old := range d.running {
		d.disturb("%s is replaced", old.seen.name)
		if p := d.plan.way.position; p == groupPosition || p == queuePosition {
			d.startConsumer(slot)
			time.Sleep(pause)
			d.stop(old)
		} else {
			d.excuse(func() { d.stop(old) })
			d.startConsumer(slot)
		}
		time.Sleep(pause)
	}
}

func (d *simulatedDay) deployBehindBalancer() {
	for _, c := range d.running {
		d.locked(func() { c.balancer.hidesDisconnects = true })
	}
	d.deploy()
}

// killClient kills a client with transactions at a drawn step of one, since a random moment rarely falls between two steps.
func (d *simulatedDay) killClient() {
	c := d.running[0]
	d.awaitStepOfTransaction(c)
	d.disturb("%s is killed", c.seen.name)
	d.locked(func() { c.seen.runs.to = d.now() })
	d.machineOf(c).Kill()
	d.startConsumer(0)
	d.excuse(func() { time.Sleep(d.plan.way.outlivesClient) })
	if d.plan.way.position.clients() > 1 {
		time.Sleep(daySession) // until its partitions and jobs are free
	}
}

// reassign moves a busy partition to the other client, and back. The next owner gets it when the last one has given it up.
func (d *simulatedDay) reassign() {
	const partition, nobody = 0, -1
	for _, slot := range []int{nobody, 1, nobody, 0} {
		d.disturb("partition %d is assigned to slot %d", partition, slot)
		d.locked(func() { d.slots[partition] = slot })
		d.excuse(func() {
			d.awaitUpTo(recoveryLimit, func() bool {
				return !slices.ContainsFunc(d.running, func(c *dayClient) bool { return !slices.Equal(c.applied, d.assignmentOf(c.slot)) })
			})
		})
		if slot != nobody {
			time.Sleep(restTime)
		}
	}
}

func (d *simulatedDay) addPartitions() {
	d.disturb("the topic gets %d more partitions", addedPartitions)
	d.must("adding partitions", func() error { return d.Client().Admin().AddPartitions(d.ctx, dayTopic, dayPartitions+addedPartitions) })
}

// recreateTopic is done as an operator would: the publishers pause, and the application forgets its own offsets. A cursor names its topic.
func (d *simulatedDay) recreateTopic() {
	d.isPaused.Store(true)
	defer d.isPaused.Store(false)
	time.Sleep(time.Second)
	d.disturb("the topic is deleted")
	d.must("deleting the topic", func() error { return d.Client().Admin().DeleteTopic(d.ctx, dayTopic) })
	time.Sleep(time.Duration(d.plan.draw(3, "seconds without the topic")) * time.Second)
	d.locked(func() {
		d.checkpoint, d.firstID = map[int32]int64{}, int(d.lastID.Load())+1
	})
	d.createTopic()
	d.disturb("the topic is created again")
}

// overtake deletes records that the clients have not read, while these are stalled or stopped. It moves the start of the log as retention
// does, which only deletes whole segments.
func (d *simulatedDay) overtake() {
	stops := d.plan.oneIn(2, "clients stop for retention")
	d.excuse(func() {
		for _, c := range d.running {
			if stops {
				d.stop(c)
			} else {
				d.machineOf(c).Pause()
			}
		}
		time.Sleep(2 * time.Second)
		d.deleteRecords(0)
		for slot, c := range d.running {
			if stops {
				d.startConsumer(slot)
			} else {
				d.machineOf(c).Resume()
			}
		}
	})
	d.disturb("the clients go on")
}

func (d *simulatedDay) deleteRecords(partition int32) {
	var end int64
	d.locked(func() {
		l := d.current[partition]
		end = l.next
		for _, r := range l.records {
			r.deletedAt = min(r.deletedAt, d.now())
		}
	})
	d.disturb("partition %d now starts at offset %d", partition, end)
	d.must("deleting records", func() error {
		return client.DeleteMessages(d.ctx, d.Client(), map[client.TopicPartition]int64{{Topic: dayTopic, Partition: partition}: end})
	})
}

// holdTransaction keeps a transaction open in a busy partition for longer than any silence.
func (d *simulatedDay) holdTransaction() {
	publisher := client.NewTransactionalPublisher(d.Client(), "held", client.PublishWith(client.PartitionBy(client.ByPartition)))
	defer publisher.Close(d.ctx)
	o, aborts := d.newOrder(0, 0), d.plan.oneIn(2, "abort")
	d.must("holding a transaction", func() error {
		tx, err := publisher.Begin(d.ctx)
		if err != nil {
			return err
		}
		if _, err := tx.Publish(d.ctx, client.Message{Topic: dayTopic, Partition: o.partition, Key: o.key, Value: o.value}); err != nil {
			return err
		}
		d.disturb("a transaction is open in partition %d", o.partition)
		time.Sleep(3 * routine.silence)
		d.disturb("the transaction ends, aborted: %t", aborts)
		if aborts {
			return tx.Abort(d.ctx)
		}
		if err := tx.Commit(d.ctx); !errors.Is(err, client.ErrAborted) { // as by a new coordinator whose clock is minutes ahead
			return err
		}
		return nil
	})
}

// limitConsumers sets a quota far below the load, for longer than its burst lasts.
func (d *simulatedDay) limitConsumers() {
	set := func(rate *float64) {
		d.administer(&msg.AlterQuotas{Entities: []*msg.AlteredQuotas{
			{Entity: msg.QuotaEntity{ClientID: new("")}, Ops: []msg.QuotaOp{{Key: "consumer_byte_rate", Value: rate}}},
		}})
	}
	d.disturb("consumers get a quota")
	d.excuse(func() {
		set(new(100.0))
		time.Sleep(12 * time.Second)
		set(nil)
	})
	d.disturb("the quota is removed")
}

// delayResponses holds back the traffic of the consumers for longer than an impatient one waits.
func (d *simulatedDay) delayResponses() {
	d.disturb("the network holds back the consumers' traffic")
	d.excuse(func() {
		for _, c := range d.running {
			d.machineOf(c).Pause()
		}
		time.Sleep(impatientTimeout + time.Second)
		for _, c := range d.running {
			d.machineOf(c).Resume()
		}
	})
	d.disturb("the traffic arrives")
}

// impatientTimeout is how long an impatient client waits for a response, and impatientWait how long it lets a node wait for records.
const impatientTimeout, impatientWait = 4 * time.Second, time.Second

func (d *simulatedDay) moveClients() {
	for _, c := range d.running {
		d.disturb("the balancer closes the connections of %s", c.seen.name)
		d.locked(func() { c.balancer.moves++ })
		d.machineOf(c).Disconnect()
		d.machineOf(c).Reconnect()
		d.awaitRecovery()
	}
}

// refuseClient closes the connections of a client, and refuses its new ones for seconds. If the client has transactions, that begins
// when it sends the request of a drawn step, or right after it.
func (d *simulatedDay) refuseClient() {
	c, length := d.running[0], time.Duration(3+d.plan.draw(5, "seconds of refusal"))*time.Second
	d.awaitStepOfTransaction(c)
	d.disturb("the connections of %s are refused", c.seen.name)
	d.excuse(func() {
		c.beginRefusal()
		time.Sleep(length)
		d.locked(func() { c.balancer.refuses = false })
	})
	d.disturb("%s can connect again", c.seen.name)
}

// awaitStepOfTransaction returns when a client with transactions has lost its connections at a drawn step.
func (d *simulatedDay) awaitStepOfTransaction(c *dayClient) {
	if !d.plan.way.hasOutput {
		return
	}
	step := &transactionSteps[d.plan.draw(len(transactionSteps), "refused step")]
	d.note("the connections of %s will end when it %s", c.seen.name, step.name)
	d.locked(func() { c.balancer.refusesAt = step })
	d.awaitUpTo(outage, func() bool { return c.balancer.refuses })
}

// subscribeToMore adds a topic without records to the group's subscription. A member that can't change its own is replaced.
func (d *simulatedDay) subscribeToMore() {
	d.create(&msg.NewTopic{Name: otherTopic, Partitions: 2, ReplicationFactor: usualNodes})
	time.Sleep(time.Second)
	d.disturb("the members also subscribe to %s", otherTopic)
	d.locked(func() { d.subscription = []string{dayTopic, otherTopic} })
	if d.plan.way.keepsSubscription {
		d.deploy()
	}
	time.Sleep(restTime + d.plan.way.heartbeat)
}

// quietTime outlasts all of shortExpiries, and dayRetention.
const quietTime = 75 * time.Second

var shortExpiries = map[string]string{
	"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "5000",
	"producer.id.expiration.ms": "30000", "connections.max.idle.ms": "50000",
	"transactional.id.expiration.ms": "30000", "transaction.remove.expired.transaction.cleanup.interval.ms": "5000",
}

// keepQuiet writes nothing for a while.
func (d *simulatedDay) keepQuiet() {
	d.isPaused.Store(true)
	d.note("nothing is written")
	time.Sleep(quietTime)
	d.isPaused.Store(false)
	d.disturb("records come again")
}
