package sim_test

import "slices"

// knownDay names a day together with its operations and traits, so that new rows in their tables don't change it.
type knownDay struct {
	way                string
	seed               uint64
	operations, traits string
}

func (k *knownDay) plan() dayPlan {
	return drawDay(findWay(k.way), k.seed).choose(dayChoice{operations: k.operations, traits: k.traits})
}

func (k *knownDay) realPlan() realPlan {
	return drawRealDay(k.seed, realChoice{dayChoice{operations: k.operations, traits: k.traits}, "^" + k.way + "$"})
}

// realFaults are the known faults that only real days show.
var realFaults = []*exception{
	{ways: natsConsumers, symptoms: []symptom{skips, skipsFirst, claimsTooMuch, stalls, givesUp}, during: []string{opCrowd},
		reason: "readers that catch up together break the relay of a node with authentication, which drops parts of all clients' responses",
		known:  &knownDay{"NATS fetch", 9, "crowd", "none"}},
}

// knownFaults are the exceptions that are yet to be fixed. The maturity page lists them.
var knownFaults = []*exception{
	// Skipped records
	{ways: workers, symptoms: []symptom{skipsFirst}, during: []string{morning.name}, only: having(freshConfig),
		reason: "a leader that has not yet applied share.auto.offset.reset=earliest begins the queue at its end",
		known:  &knownDay{"NATS take", 25, "none", "fresh config"}},
	{ways: natsMembers, symptoms: []symptom{commitsBeyondEnd, commitsUnreceived, skipsAdded}, during: []string{opRecreate},
		only:   func(p dayPlan) bool { return !p.autoCommit },
		reason: "a commit without a topic id is stored for the topic that was created again meanwhile",
		known:  &knownDay{"NATS pull", 15, "re-created topic", "none"}},
	{ways: []string{"HTTP pages", "HTTP stream"}, symptoms: []symptom{skipsAdded, endsEarly}, after: []string{opRecreate},
		only:   having(noTopicID),
		reason: "the positions of /events name no topic id",
		known:  &knownDay{"HTTP pages", 3, "re-created topic", "no topic id"}},
	{ways: []string{"HTTP pages"}, symptoms: []symptom{endsEarly},
		only: func(p dayPlan) bool {
			return p.has(noWait) && (p.has(transactions) || p.does(opTransaction) || p.has(shortRetention))
		},
		reason: "without wait, a page is empty behind aborted records or at the end of a segment",
		known:  &knownDay{"HTTP pages", 10, "deployment", "transactions,short retention,no wait"}},
	{ways: []string{"REST assignments"}, symptoms: lostOffsets, after: []string{opQuiet},
		reason: "automatic commits leave out unchanged offsets, so that of a quiet partition expires while its consumer runs",
		known:  &knownDay{"REST assignments", 20, "quiet spell,deployment", "transactions"}},

	// Order and turns
	{ways: []string{"NATS tail"}, symptoms: []symptom{reorders}, during: []string{opSlowLink},
		reason: "behind a slow link, the records of a new leader overtake those of the last one",
		known:  &knownDay{"NATS tail", 185, "cut-off,slow link", "none"}},
	{ways: []string{"SDK worker over Kafka"}, symptoms: []symptom{stalls}, during: []string{evening.name}, only: having(fullBatches),
		reason: "a worker gets only ten to twenty jobs per second of a backlog in one partition",
		known: &knownDay{"SDK worker over Kafka", 174, "kill,open transaction,refused client",
			"full batches,small fetches,small buffers"}},
	{ways: []string{"NATS pull"}, symptoms: []symptom{starves, starvesQuiet},
		only:   func(p dayPlan) bool { return p.has(transactions) && !p.autoCommit }, // with auto commit, the client sends after
		reason: "a pull without after begins again in front of a marker or aborted records, and then a backlog fills it",
		known:  &knownDay{"NATS pull", 35, "none", "transactions,small fetches"}},
	{ways: []string{"REST assignments"}, symptoms: []symptom{starves, starvesQuiet}, only: having(unevenBacklog),
		reason: "a consumer with assignments gets the oldest timestamps first, so a partition waits for an older backlog",
		known:  &knownDay{"REST assignments", 14, "none", "uneven backlog"}},
	{ways: []string{"REST assignments"}, symptoms: []symptom{isSilent}, during: []string{opSlowLink}, only: dayPlan.hasLargeRecords,
		reason: "all partitions of a consumer with assignments wait while a large record of one crosses a slow link",
		known:  &knownDay{"REST assignments", 16, "slow link+restart,slow link,cut-off", "mixed sizes"}},

	// Clients that don't recover
	{ways: []string{"SDK transactions over Kafka"}, symptoms: []symptom{isSilent}, during: []string{opRefuse},
		reason: "after an outage at the end of a transaction, Transact waits until that transaction has timed out",
		known:  &knownDay{"SDK transactions over Kafka", 16, "refused client", "none"}},
	{ways: sdkOverKafka, symptoms: []symptom{isSilent}, during: crashes, only: having(forwarder),
		reason: "the SDK takes a node for alive whose forwarder accepts connections, and does not look its coordinator up again",
		known:  &knownDay{"SDK transactions over Kafka", 3, "offline partition", "forwarder"}},
	{ways: []string{"REST subscription"}, symptoms: []symptom{isSilent, stalls}, after: []string{opSeveral},
		reason: "without a controller no node is fenced, so the consumers that clients have left on failed nodes keep their partitions",
		known:  &knownDay{"REST subscription", 8, "retention,several failed nodes", "none"}},
	{ways: []string{"NATS take", "NATS fetch"}, symptoms: []symptom{waitsForTimer, isSilent}, during: []string{opRestart},
		only:   losesPartitions,
		reason: "an acknowledgement or a fetch gets no response if the only replica of its partition stops meanwhile",
		known:  &knownDay{"NATS take", 145, "restart", "short retention,fresh config,no wait"}},
	{ways: []string{"NATS take"}, symptoms: []symptom{losesAttempt}, during: []string{opRestart}, only: losesPartitions,
		reason: "a job that is on its way when the only replica of its partition stops waits for its lock, and loses an attempt",
		known:  &knownDay{"NATS take", 184, "restart", "fresh config,no wait"}},
	{ways: overBoth("SDK consumer"), symptoms: []symptom{givesUp, isSilent}, during: crashes,
		only:   func(p dayPlan) bool { return losesPartitions(p) && (p.does(opDeploy) || p.has(shortRetention)) },
		reason: "a consumer that starts at offsets reads nothing, and then fails, while one of its partitions is offline",
		known:  &knownDay{"SDK consumer over Kafka", 78, "freeze+deployment", "none"}},
	{ways: []string{"Kafka share group"}, symptoms: []symptom{repeatsHandled}, during: []string{opQuota}, only: having(mixedSizes),
		reason: "a share consumer that a quota throttles for a large record loses jobs that it has finished",
		known:  &knownDay{"Kafka share group", 63, "drain,restart,quota", "mixed sizes,short retention,uneven backlog,fresh config"}},

	// Publishers
	{ways: []string{"NATS unflushed publish"}, symptoms: []symptom{losesForLong}, during: []string{opOffline},
		reason: "a partition that moves to a single new replica loses plain publishes for over a second",
		known:  &knownDay{"NATS tail", 95, "several failed nodes,re-created topic,offline partition", "none"}},
	{ways: []string{"NATS unflushed publish"}, symptoms: []symptom{losesForLong}, during: []string{opMove},
		only:   func(p dayPlan) bool { return slices.Contains(namesOf(p.operations), opFreeze+pairSeparator+opMove) },
		reason: "a leader that hands over to a follower that has just frozen loses the plain publishes of a second",
		known:  &knownDay{"Kafka share group", 12, "freeze+leader move", "five nodes"}},

	// Cut-off nodes
	{ways: []string{"REST subscription"}, symptoms: []symptom{sharesOwner, commitsNothing}, during: []string{opCutOff},
		only:   losesPartitions,
		reason: "when a cut ends, a consumer on that node still reads partitions that it has lost, and its commit succeeds without effect",
		known:  &knownDay{"REST subscription", 62, "kill,cut-off", "uneven backlog"}},
	{ways: []string{"SDK worker over Kafka"}, symptoms: []symptom{isSilent}, during: []string{opCutOff},
		reason: "a leader that is cut off holds a ShareFetch for 10 s, while it waits for the coordinator",
		known:  &knownDay{"SDK worker over Kafka", 62, "cut-off", "none"}},
	{ways: slices.Concat(natsMembers, []string{"NATS fetch", "NATS tail", "NATS unflushed publish"},
		overOne("NATS", "SDK consumer", "SDK bounded read", "SDK member", "SDK concurrent member", "SDK batches", "SDK transactions")),
		symptoms: []symptom{isSilent, losesForLong}, during: []string{opCutOff}, only: losesPartitions,
		reason: "a node that is cut off keeps the clients of the partitions that it still leads, and of the groups that it coordinates",
		known:  &knownDay{"SDK member over NATS", 21, "cut-off", "five nodes"}},
	{ways: []string{"HTTP stream"}, symptoms: []symptom{isSilent}, during: []string{opCutOff}, only: losesPartitions,
		reason: "a node that is cut off keeps the streams of the partitions that it still leads",
		known:  &knownDay{"HTTP stream", 11, "cut-off", "none"}},
	{ways: httpConsumers, symptoms: []symptom{isSilent}, during: []string{opCutOff},
		only:   func(p dayPlan) bool { return !leavesCutOffNodes(p) },
		reason: "a node that is cut off stays ready unless the probe has cut-off=unready",
		known:  &knownDay{"HTTP pages", 16, "cut-off", "none"}},
}
