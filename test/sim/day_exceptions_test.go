package sim_test

import (
	"slices"
	"strings"
)

// exception is a kind of finding that does not fail the test. Keep a row as narrow as its reason, or it hides other faults.
type exception struct {
	// ways is empty for all of them.
	ways     []string
	symptoms []symptom
	// The finding must be during one of the operations of during, or at any time after one of after has begun. Both may be empty.
	during, after []string
	// detail, if it is set, is a part of the finding's detail, and only a condition on the day.
	detail string
	only   func(dayPlan) bool
	reason string
	// known marks a fault that is yet to be fixed, and names a day that shows it. Any other row has a sentence in the manual.
	known *knownDay
}

var exceptions = slices.Concat(statedLimits, busyMachine, knownFaults, realFaults)

const oldestFirst = "a page has the oldest timestamps first"

var statedLimits = []*exception{
	{symptoms: []symptom{skipsUnread}, reason: "a reader without a position in a partition begins at the oldest record that is left"},

	// Kafka's protocol
	{ways: kafkaGroups, symptoms: []symptom{skipsFirst}, only: startsAtLatest,
		reason: "Kafka's clients choose their own reset, and commit no start, so latest skips what comes before a group's first commit"},
	{ways: append([]string{"Kafka fetch"}, kafkaGroups...), symptoms: []symptom{skipsDeleted},
		reason: "Kafka's clients reset an offset that is out of range by themselves"},
	{ways: kafkaClients, symptoms: []symptom{isSilent}, during: crashes, only: having(forwarder),
		reason: "franz-go keeps a coordinator whose forwarder accepts connections, and closes them"},
	{ways: slices.Concat(kafkaClients, sdkOverKafka, sdkMembers), symptoms: []symptom{isSilent}, during: []string{opSeveral},
		only:   freezesSeveralNodes,
		reason: "without a controller, frozen nodes stay in the list of brokers, and a client waits for each one that it tries"},
	{ways: kafkaWorkers, symptoms: []symptom{repeatsInHandover},
		reason: "the locks of a share consumer belong to its session with one node, and are lost when the leader moves"},
	{ways: kafkaWorkers, symptoms: []symptom{losesAttempt}, during: deployments,
		reason: "Kafka's protocol can't give back a job that was fetched ahead without using up an attempt"},

	// NATS
	{ways: []string{"NATS tail"}, symptoms: []symptom{skips, skipsFirst, skipsAdded, skipsInHandover, repeatsHandled, repeatsInHandover},
		during: append([]string{opSlowLink}, crashes...),
		reason: "a tail has no position, so it may miss or repeat records when a node or a link fails"},
	{ways: slices.Concat(natsMembers, []string{"NATS fetch", "NATS tail", "NATS unflushed publish"},
		overOne("NATS", "SDK consumer", "SDK bounded read", "SDK member", "SDK concurrent member", "SDK batches", "SDK transactions")),
		symptoms: []symptom{isSilent, losesForLong}, during: []string{opCutOff}, only: losesPartitions,
		reason: "a client has one connection, so it stays with a cut-off node that has the only replica of one of its partitions"},
	{ways: []string{"NATS tail"}, symptoms: []symptom{reorders}, during: []string{opSlowLink},
		reason: "a tail comes from each leader in turn, so behind a slow link the records of a new one overtake those of the last"},
	{ways: []string{"NATS pull"}, symptoms: []symptom{repeatsHandled, repeatsCommitted, repeatsForEver},
		after:  []string{opLate, opRetention, opFreeze, opSeveral, opSlowLink, opRefuse},
		only:   func(p dayPlan) bool { return keepsInbox(p) && (p.impatient || p.does(opSeveral)) },
		reason: "a client that keeps its inbox after a late response gets each batch twice until one of its pulls has to wait"},
	{ways: []string{"NATS fetch"}, symptoms: []symptom{skipsAdded, claimsTooMuch}, after: []string{opRecreate}, only: having(noTopicID),
		reason: "a fetch without the topic id can't notice that its topic was created again"},
	{ways: []string{"NATS tail"}, symptoms: []symptom{skipsWhileAway},
		reason: "a tail has no position, so it misses records while its client reconnects"},
	{ways: []string{"NATS plain publish"}, symptoms: []symptom{losesInHandover},
		reason: "a plain publish has no acknowledgement, and may be lost while its partition has no leader or changes it"},
	{ways: []string{"NATS plain publish"}, symptoms: []symptom{losesConfirmed}, during: crashes,
		reason: "a plain publish has no acknowledgement, and may be lost when a node fails"},
	{ways: []string{"NATS plain publish", "NATS unflushed publish"}, symptoms: []symptom{losesConfirmed, losesForLong},
		during: []string{opSlowLink}, reason: "a plain publish is dropped if its partition has made no progress for a second"},
	{ways: []string{"NATS unflushed publish"}, symptoms: []symptom{losesForLong}, during: []string{opOffline},
		reason: "a plain publish may be lost while its partition changes its leader, which takes over a second for a single new replica"},
	{ways: []string{"NATS unflushed publish"}, symptoms: []symptom{losesForLong}, during: []string{opMove},
		only:   func(p dayPlan) bool { return slices.Contains(namesOf(p.operations), opFreeze+pairSeparator+opMove) },
		reason: "a plain publish may be lost while its partition changes its leader, which takes a second if the next one has just frozen"},

	// The SDK
	{ways: sdkOverKafka, symptoms: []symptom{isSilent}, during: []string{opFreeze}, only: having(forwarder),
		reason: "a frozen node whose forwarder closes new connections looks like a full one, so its old connections have to time out"},
	{ways: slices.Concat([]string{"NATS take", "SDK worker over NATS"}, kafkaWorkers), symptoms: []symptom{skipsAdded},
		after: []string{opRecreate}, only: startsAtLatest, reason: "a queue begins a new topic where its share.auto.offset.reset says"},
	{ways: slices.Concat(kafkaGroups, sdkMembers, natsMembers, []string{"REST subscription"}), symptoms: []symptom{skipsAdded},
		after: []string{opRecreate}, only: startsAtLatest,
		reason: "a deleted topic takes the group's offsets with it, and any start without offsets counts as the first"},
	{ways: overBoth("SDK transactions"), symptoms: []symptom{repeatsHandled}, during: []string{opQuiet},
		reason: "the first transaction after its id has expired is aborted, and its handler is called again"},
	{ways: overBoth("SDK concurrent member"), symptoms: []symptom{repeatsHandled}, during: append([]string{opSubscribe}, deployments...),
		only:   func(p dayPlan) bool { return p.slowHandler },
		reason: "a stop commits up to the first message that waits for a slow key, so later ones of other keys come again"},
	{ways: overBoth("SDK transactions"), symptoms: []symptom{givesUp}, detail: "than the transaction may take",
		only:   func(p dayPlan) bool { return p.slowHandler && p.hasBacklog },
		reason: "Transact returns ErrAborted if its handler outlasts the transaction's timeout"},
	{ways: boundedReads, symptoms: []symptom{isSilent}, during: crashes, only: losesPartitions,
		reason: "a bounded read of a whole topic needs the ends of all partitions, and fails while one is offline"},
	{ways: overBoth("SDK consumer"), symptoms: []symptom{givesUp, isSilent}, during: crashes,
		only:   func(p dayPlan) bool { return losesPartitions(p) && (p.does(opDeploy) || p.has(shortRetention)) },
		reason: "a consumer checks its start in all partitions first, and programs get an error, not a silent wait, if one stays offline"},
	{ways: []string{"SDK worker over Kafka"}, symptoms: []symptom{stalls}, during: []string{evening.name}, only: having(fullBatches),
		reason: "a worker asks one node after the other, as a job that it fetched ahead could use up an attempt, and waits at idle ones"},

	// HTTP
	{ways: []string{"REST subscription"}, symptoms: []symptom{isSilent}, during: []string{opSeveral},
		reason: "without a controller no node is fenced, so the consumers of failed nodes keep their partitions for their session timeout"},
	{ways: []string{"REST assignments"}, symptoms: []symptom{isSilent}, during: []string{opSlowLink}, only: dayPlan.hasLargeRecords,
		reason: "the fetches of a consumer with assignments end with its request, so it must wait for a slow partition, or never read it"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{sharesOwner, reorders}, after: []string{opRestart}, only: worksLong,
		reason: "a consumer ends with its node, whose stop waits only 2 s for the records in hand"},
	{ways: httpConsumers, symptoms: []symptom{isSilent}, during: []string{opSeveral},
		only:   func(p dayPlan) bool { return leavesCutOffNodes(p) || freezesSeveralNodes(p) },
		reason: "without a controller, all nodes fail the probe with cut-off=unready, and that of the chart if most nodes are silent"},
	{ways: restConsumers, symptoms: []symptom{skips, skipsFirst},
		during: []string{opLate, opRetention, opBalance, opKillClient, opRefuse, opFreeze, opSeveral, opHide},
		only:   func(p dayPlan) bool { return !acknowledges(p) },
		reason: "without acknowledgements, a response that is lost on its way is not sent again, and is committed like any other"},
	{ways: []string{"REST assignments"}, symptoms: lostOffsets, after: []string{opQuiet},
		only:   func(p dayPlan) bool { return !p.autoCommit },
		reason: "as in Kafka, the offset of a consumer without a group expires some time after its commit"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{repeatsHandled}, only: worksLong,
		reason: "a consumer without requests gives up partitions within seconds, so their next owner gets the records in hand again"},
	{ways: []string{"HTTP take", "REST assignments"}, symptoms: []symptom{skipsAdded}, only: func(p dayPlan) bool { return p.latest },
		reason: "the reset that the client has chosen also applies to a new partition"},
	{ways: []string{"HTTP pages"}, symptoms: []symptom{isSilent}, during: crashes, only: losesPartitions,
		reason: "a page is ordered by timestamp, so it needs all partitions"},
	{ways: append([]string{"HTTP pages"}, boundedReads...), symptoms: []symptom{isSilent}, during: []string{opSlowLink},
		reason: "a page or a bounded read needs all partitions, and so waits for the slowest"},
	{ways: []string{"HTTP pages"}, symptoms: []symptom{endsEarly}, detail: "at an open transaction",
		reason: "the pages of a partition end at its first open transaction"},
	{ways: []string{"HTTP pages"}, symptoms: []symptom{starves}, only: having(unevenBacklog), reason: oldestFirst},
	{ways: []string{"HTTP pages"}, symptoms: []symptom{starvesQuiet}, reason: oldestFirst},
	{ways: []string{"HTTP take"}, symptoms: []symptom{losesAttempt}, during: []string{opHide},
		reason: "a take whose disconnect the node does not see keeps waiting, and a job that it gets loses an attempt"},
	{ways: []string{"HTTP event", "REST produce"}, symptoms: []symptom{waitsForTimer}, during: []string{opRestart}, only: losesPartitions,
		reason: "a publish waits for a partition whose only replica restarts"},
}

// busyMachine has the stated limits of a failure. On a busy machine, a real node may look failed at any moment.
var busyMachine = []*exception{
	{ways: []string{"NATS tail"}, symptoms: []symptom{skipsInHandover}, only: dayPlan.isReal,
		reason: "a tail has no position, so it may miss records when a leader changes"},
	{ways: []string{"NATS plain publish"}, symptoms: []symptom{losesConfirmed}, only: dayPlan.isReal,
		reason: "a plain publish is dropped if its partition has made no progress for a second"},
}

var (
	// crashes are the operations in which a node fails.
	crashes     = []string{opKill, opFreeze, opCutOff, opOffline, opSeveral}
	deployments = []string{opDeploy, opHide}

	// lostOffsets are what a consumer gets from its reset.
	lostOffsets = []symptom{repeatsHandled, repeatsCommitted, skips, skipsFirst}

	kafkaGroups  = []string{"Kafka classic group", "Kafka consumer group", librdkafkaGroup.name}
	kafkaClients = append([]string{"Kafka fetch", "Kafka share group"}, kafkaGroups...)
	sdkOverKafka = overOne("Kafka", "SDK consumer", "SDK bounded read", "SDK member", "SDK concurrent member", "SDK batches",
		"SDK transactions", "SDK worker")
	kafkaWorkers  = []string{"Kafka share group", "SDK worker over Kafka"}
	natsMembers   = []string{"NATS pull", "NATS push"}
	sdkMembers    = overBoth("SDK member", "SDK concurrent member", "SDK batches", "SDK transactions")
	boundedReads  = overBoth("SDK bounded read")
	restConsumers = []string{"REST subscription", "REST assignments"}
	httpConsumers = append([]string{"HTTP pages", "HTTP stream", "HTTP take"}, restConsumers...)
)

// worksLong reports whether a client may take longer for a response than a REST consumer keeps a partition that is to move.
func worksLong(p dayPlan) bool { return p.slowHandler || p.hasBacklog || p.isReal() }

// overOne returns the names of the SDK's ways over one transport, and overBoth those over both.
func overOne(transport string, names ...string) (all []string) {
	for _, name := range names {
		all = append(all, name+" over "+transport)
	}
	return all
}

func overBoth(names ...string) []string {
	return append(overOne("NATS", names...), overOne("Kafka", names...)...)
}

func having(trait string) func(dayPlan) bool {
	return func(p dayPlan) bool { return p.has(trait) }
}

func startsAtLatest(p dayPlan) bool { return p.latest }

// losesPartitions reports whether the day has partitions that are offline while nodes are away.
func losesPartitions(p dayPlan) bool {
	return p.replicas == 1 || p.does(opOffline) || p.losesSeveralNodes()
}

// exceptionFor returns the first row that covers a finding, or nil.
func exceptionFor(f finding, plan dayPlan) *exception {
	for _, e := range exceptions {
		inTime := len(e.during)+len(e.after) == 0 || haveCommon(e.during, f.during) || haveCommon(e.after, f.after)
		isWay := len(e.ways) == 0 || slices.Contains(e.ways, f.way)
		if inTime && isWay && slices.Contains(e.symptoms, f.symptom) && strings.Contains(f.detail, e.detail) &&
			(e.only == nil || e.only(plan)) {
			return e
		}
	}
	return nil
}

func haveCommon(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
