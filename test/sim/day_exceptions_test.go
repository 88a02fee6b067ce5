package sim_test

import (
	"slices"
	"strings"
)

// exception is a kind of finding that does not fail the test. Keep a row as narrow as its reason, or it hides other faults.
type exception struct {
	ways     []string
	symptoms []symptom
	// The finding must be during one of the operations of during, or at any time after one of after has begun. Both may be empty.
	during, after []string
	// detail, if it is set, is a part of the finding's detail, and only a condition on the day.
	detail string
	only   func(dayPlan) bool
	reason string
	// known marks a fault that is yet to be fixed, and names a day that shows it. Any other row has a sentence in the manual.
	known string
}

var exceptions = []*exception{
	// Kafka's protocol
	{ways: kafkaGroups, symptoms: []symptom{skipsFirst, skipsAdded}, only: startsAtLatest,
		reason: "Kafka's clients choose their own reset, and commit no start, so latest skips the first records of a partition"},
	{ways: append([]string{"Kafka fetch"}, kafkaGroups...), symptoms: []symptom{skipsDeleted},
		reason: "Kafka's clients reset an offset that is out of range by themselves"},
	{ways: kafkaWorkers, symptoms: []symptom{repeatsInHandover},
		reason: "the locks of a share consumer belong to its session with one node, and are lost when the leader moves"},
	{ways: kafkaWorkers, symptoms: []symptom{losesAttempt}, during: deployments,
		reason: "Kafka's protocol can't give back a job that was fetched ahead without using up an attempt"},

	// NATS
	{ways: []string{"NATS tail"}, symptoms: []symptom{skips, skipsFirst, skipsAdded, skipsInHandover, repeatsHandled, repeatsInHandover},
		during: crashes, reason: "a tail has no position, so it may miss or repeat records when a node fails"},
	{ways: []string{"NATS pull"}, symptoms: []symptom{repeatsHandled, repeatsCommitted},
		after: []string{opLate, opRetention, opFreeze}, only: func(p dayPlan) bool { return p.impatient && keepsInbox(p) },
		reason: "a client that keeps its inbox after a timeout stays one response behind, and gets each batch twice"},
	{ways: []string{"NATS tail"}, symptoms: []symptom{skipsWhileAway},
		reason: "a tail has no position, so it misses records while its client reconnects"},
	{ways: []string{"NATS plain publish"}, symptoms: []symptom{losesInHandover},
		reason: "a plain publish has no acknowledgement, and may be lost while its partition has no leader or changes it"},
	{ways: []string{"NATS plain publish"}, symptoms: []symptom{losesConfirmed}, during: crashes,
		reason: "a plain publish has no acknowledgement, and may be lost when a node fails"},
	{ways: slices.Concat(natsMembers, []string{"NATS fetch", "NATS tail"},
		overOne("NATS", "SDK consumer", "SDK bounded read", "SDK member", "SDK concurrent member", "SDK batches", "SDK transactions")),
		symptoms: []symptom{isSilent}, during: []string{opCutOff}, only: losesPartitions,
		reason: "a node that is cut off keeps the clients of the partitions that it still leads, and of the groups that it coordinates"},

	// The SDK
	{ways: sdkMembers, symptoms: []symptom{skipsAdded}, only: func(p dayPlan) bool { return p.latest && !p.earliestInNew },
		reason: "Latest also applies to a new partition, unless the member has EarliestInNewPartitions"},
	{ways: slices.Concat([]string{"NATS take", "SDK worker over NATS"}, kafkaWorkers), symptoms: []symptom{skipsAdded},
		after: []string{opRecreate}, only: startsAtLatest, reason: "a queue begins a new topic where its share.auto.offset.reset says"},
	{ways: slices.Concat(sdkMembers, natsMembers, []string{"REST subscription"}), symptoms: []symptom{skipsAdded},
		after: []string{opRecreate}, only: startsAtLatest,
		reason: "a deleted topic takes the group's offsets with it, and any start without offsets counts as the first"},
	{ways: boundedReads, symptoms: []symptom{isSilent}, during: crashes, only: losesPartitions,
		reason: "a bounded read of a whole topic needs the ends of all partitions, and fails while one is offline"},

	// HTTP
	{ways: []string{"REST subscription"}, symptoms: []symptom{sharesOwner, reorders}, after: []string{opRestart}, only: worksLong,
		reason: "a consumer ends with its node, whose stop can't wait for the records in hand within the 10 s that Docker allows"},
	{ways: httpConsumers, symptoms: []symptom{isSilent}, during: []string{opCutOff},
		only:   func(p dayPlan) bool { return !leavesCutOffNodes(p) },
		reason: "a node that is cut off stays ready unless the probe has cut-off=unready, since it may be all that is left of its cluster"},
	{ways: []string{"HTTP stream"}, symptoms: []symptom{isSilent}, during: []string{opCutOff}, only: losesPartitions,
		reason: "a node that is cut off keeps the streams of the partitions that it still leads"},
	{ways: restConsumers, symptoms: []symptom{skips, skipsFirst}, during: []string{opLate, opRetention, opBalance, opKillClient},
		only:   func(p dayPlan) bool { return !acknowledges(p) },
		reason: "without acknowledgements, a response that is lost on its way is not sent again, and is committed like any other"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{repeatsHandled}, only: worksLong,
		reason: "a consumer without requests gives up partitions within seconds, so their next owner gets the records in hand again"},
	{ways: []string{"HTTP take", "REST assignments"}, symptoms: []symptom{skipsAdded}, only: func(p dayPlan) bool { return p.latest },
		reason: "the reset that the client has chosen also applies to a new partition"},
	{ways: []string{"HTTP pages", "HTTP stream"}, symptoms: []symptom{skipsAdded}, after: []string{opRecreate},
		reason: "the positions of /events name no topic id"},
	{ways: []string{"HTTP pages"}, symptoms: []symptom{isSilent}, during: crashes, only: losesPartitions,
		reason: "a page is ordered by timestamp, so it needs all partitions"},
	{ways: []string{"HTTP take"}, symptoms: []symptom{losesAttempt}, during: []string{opHide},
		reason: "a take whose disconnect the node does not see keeps waiting, and a job that it gets loses an attempt"},
	{ways: []string{"HTTP event", "REST produce"}, symptoms: []symptom{waitsForTimer}, during: []string{opRestart}, only: losesPartitions,
		reason: "a publish waits for a partition whose only replica restarts"},
}

var (
	// crashes are the operations in which a node fails.
	crashes     = []string{opKill, opFreeze, opCutOff, opOffline}
	deployments = []string{opDeploy, opHide}

	kafkaGroups   = []string{"Kafka classic group", "Kafka consumer group"}
	kafkaWorkers  = []string{"Kafka share group", "SDK worker over Kafka"}
	natsMembers   = []string{"NATS pull", "NATS push"}
	sdkMembers    = overBoth("SDK member", "SDK concurrent member", "SDK batches", "SDK transactions")
	boundedReads  = overBoth("SDK bounded read")
	restConsumers = []string{"REST subscription", "REST assignments"}
	httpConsumers = append([]string{"HTTP pages", "HTTP stream", "HTTP take"}, restConsumers...)
)

// worksLong reports whether a client may take longer for a response than a REST consumer keeps a partition that is to move.
func worksLong(p dayPlan) bool { return p.slowHandler || p.hasBacklog }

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

func startsAtLatest(p dayPlan) bool { return p.latest }

// losesPartitions reports whether the day has partitions with one replica, which are offline while their node is away.
func losesPartitions(p dayPlan) bool {
	return p.replicas == 1 || slices.ContainsFunc(p.operations, func(o *operation) bool { return o.name == opOffline })
}

// exceptionFor returns the first row that covers a finding, or nil.
func exceptionFor(f finding, plan dayPlan) *exception {
	for _, e := range exceptions {
		inTime := len(e.during)+len(e.after) == 0 || haveCommon(e.during, f.during) || haveCommon(e.after, f.after)
		if inTime && slices.Contains(e.ways, f.way) && slices.Contains(e.symptoms, f.symptom) && strings.Contains(f.detail, e.detail) &&
			(e.only == nil || e.only(plan)) {
			return e
		}
	}
	return nil
}

func haveCommon(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
