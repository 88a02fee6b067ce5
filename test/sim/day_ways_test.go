package sim_test

import (
	"context"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// program is what a client runs until ctx ends.
type program = func(ctx context.Context, c *dayClient) error

// way is a way to consume. Its client behaves as the manual's example does, with the standard library of its protocol.
type way struct {
	name string
	// consume is the program of a client. It reads the plan's topic, and reports to c. When ctx ends, it finishes the records in hand,
	// commits, leaves and returns. An error before that is a finding, and the program is started again.
	consume  program
	position position
	// turnBytes is the most that the client gets of one partition before it is another one's turn. It sets the size of a backlog.
	turnBytes int
	// heartbeat is how long a member may take to learn of a rebalance. discovery is the same for an added partition or a new topic.
	heartbeat, discovery time.Duration
	// timeToFinish is how long the manual lets an owner work before its partition may go to another member, or 0 for no limit.
	timeToFinish time.Duration
	// outlivesClient is how long the manual lets the member of a killed client keep its partitions, if that is longer than a session.
	outlivesClient time.Duration
	// hasIsolation is true if the client follows dayPlan.readCommitted, and readsCommitted if it has no choice.
	hasIsolation, readsCommitted bool
	// isBounded is true if it takes a whole backlog at once, so that its partitions have no shares.
	isBounded bool
	// isConcurrent is true if it has several handlers, and keeps only the order of each key.
	isConcurrent bool
	// polls is true if its requests say how long the node may wait for records.
	polls bool
	// keepsSubscription is true if a member can't change its topics.
	keepsSubscription bool
	// hasOutput is true if it publishes the id of each record to outputTopic, exactly once.
	hasOutput bool
	// usesFranz is true if the client needs -tags synctests.
	usesFranz bool
	// defaultDays is the number of its days in the default set.
	defaultDays int
}

// position says who remembers how far the clients of a way have come.
type position int

const (
	// groupPosition is the committed offsets of a group. Two members run at a time.
	groupPosition position = iota
	// assignedPosition is the same for two clients that read the partitions of dayClient.assignment.
	assignedPosition
	// ownPosition is dayClient.checkpoint or dayClient.cursor. One client runs at a time.
	ownPosition
	// noPosition is that of a single client that gets what is published while it runs.
	noPosition
	// queuePosition is the state of a share group. Two workers run at a time.
	queuePosition
)

func (p position) isOf(w *way) bool { return w.position == p }

func (p position) isCommitted() bool { return p == groupPosition || p == assignedPosition }

// clients returns how many clients run at a time.
func (p position) clients() int {
	if p == ownPosition || p == noPosition {
		return 1
	}
	return 2
}

const kilobyte, megabyte = 1 << 10, 1 << 20

var ways = slices.Concat([]*way{
	{name: "Kafka fetch", consume: forEachTopic(kafkaFetch), position: ownPosition, turnBytes: kafkaTurn,
		discovery: kafkaDiscovery, hasIsolation: true, usesFranz: true},
	{name: "Kafka classic group", consume: forEachTopic(kafkaGroup(false)), turnBytes: kafkaTurn, heartbeat: kafkaHeartbeat,
		discovery: kafkaDiscovery, hasIsolation: true, usesFranz: true},
	{name: "Kafka consumer group", consume: forEachTopic(kafkaGroup(true)), turnBytes: kafkaTurn, heartbeat: 2 * dayHeartbeat,
		discovery: kafkaDiscovery, hasIsolation: true, usesFranz: true},
	{name: "Kafka share group", consume: forEachTopic(kafkaShareFetch), position: queuePosition, heartbeat: dayHeartbeat,
		discovery: kafkaDiscovery, usesFranz: true},

	{name: "NATS fetch", consume: withNATS(natsClient.fetch), position: ownPosition, turnBytes: natsTurn, discovery: natsDiscovery,
		hasIsolation: true, polls: true},
	{name: "NATS tail", consume: withNATS(natsClient.tail), position: noPosition, readsCommitted: true},
	{name: "NATS pull", consume: withNATS(natsClient.pull), turnBytes: natsTurn, heartbeat: dayHeartbeat, hasIsolation: true,
		polls: true, defaultDays: 1},
	{name: "NATS push", consume: withNATS(natsClient.push), turnBytes: natsTurn, heartbeat: dayHeartbeat, hasIsolation: true},
	{name: "NATS take", consume: withNATS(natsClient.take), position: queuePosition, polls: true},

	{name: "REST subscription", consume: overHTTP(restSubscription), turnBytes: httpTurn, heartbeat: dayHeartbeat,
		timeToFinish: restTouch, outlivesClient: restIdleTimeout, hasIsolation: true, polls: true},
	{name: "REST assignments", consume: overHTTP(restAssignments), position: assignedPosition, turnBytes: httpTurn, hasIsolation: true,
		polls: true, discovery: httpWait},
	{name: "HTTP pages", consume: overHTTP(httpPages), position: ownPosition, turnBytes: httpTurn, readsCommitted: true, polls: true},
	{name: "HTTP stream", consume: overHTTP(httpStream), position: ownPosition, turnBytes: httpTurn, discovery: streamDiscovery,
		readsCommitted: true, defaultDays: 1},
	{name: "HTTP take", consume: overHTTP(httpTake), position: queuePosition, polls: true},
},
	sdkWays("NATS", overNATS, dayHeartbeat),
	sdkWays("Kafka", overKafka, kafkaHeartbeat),
)

func sdkWays(transport string, over func(sdkProgram) program, heartbeat time.Duration) []*way {
	all := []*way{
		{name: "SDK consumer", consume: over(sdkClient.consume), position: ownPosition},
		{name: "SDK bounded read", consume: over(sdkClient.load), position: ownPosition, isBounded: true},
		{name: "SDK member", consume: over(sdkMember(sdkClient.runHandler)), heartbeat: heartbeat},
		{name: "SDK concurrent member", consume: over(sdkMember(sdkClient.runHandler, client.Concurrency(2))), heartbeat: heartbeat,
			isConcurrent: true},
		{name: "SDK batches", consume: over(sdkMember(sdkClient.runBatches)), heartbeat: heartbeat},
		{name: "SDK transactions", consume: over(sdkMember(sdkClient.transact, client.MaxBuffered(100))), heartbeat: heartbeat,
			readsCommitted: true, hasOutput: true},
		{name: "SDK worker", consume: over(sdkClient.work), position: queuePosition, heartbeat: dayHeartbeat},
	}
	for _, w := range all {
		w.name, w.usesFranz, w.discovery = w.name+" over "+transport, transport == "Kafka", sdkDiscovery
		w.hasIsolation, w.keepsSubscription = w.position != queuePosition, true
		if w.position != queuePosition && !w.isBounded {
			w.turnBytes = megabyte
		}
	}
	return all
}

// publishingWay is a way to publish. One of them runs beside the consumers of each day.
type publishingWay struct {
	name string
	// publish is the program of a client. It publishes c.orders, and reports to c.
	publish program
	// storesOnce is true if its retries have an id or a sequence number.
	storesOnce bool
	// isUnconfirmed is true if it takes each order for acknowledged that it has sent. Only long gaps are findings then.
	isUnconfirmed bool
	usesFranz     bool
}

var publishingWays = []*publishingWay{
	{name: "Kafka producer", publish: kafkaProduce, storesOnce: true, usesFranz: true},
	{name: "NATS request", publish: withNATS(natsClient.publishWithID), storesOnce: true},
	{name: "NATS plain publish", publish: withNATS(natsClient.publishPlain), storesOnce: true},
	{name: "NATS unflushed publish", publish: withNATS(natsClient.publishUnflushed), storesOnce: true, isUnconfirmed: true},
	{name: "SDK publisher over NATS", publish: overNATS(sdkClient.publish), storesOnce: true},
	{name: "SDK publisher over Kafka", publish: overKafka(sdkClient.publish), storesOnce: true, usesFranz: true},
	{name: "SDK PublishOnce over NATS", publish: overNATS(sdkClient.publishOnce), storesOnce: true},
	{name: "SDK PublishOnce over Kafka", publish: overKafka(sdkClient.publishOnce), storesOnce: true, usesFranz: true},
	{name: "HTTP event", publish: overHTTP(httpPublishEvent), storesOnce: true},
	{name: "REST produce", publish: overHTTP(restProduce), storesOnce: true},
}
