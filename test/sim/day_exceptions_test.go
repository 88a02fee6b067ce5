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

// crashes are the operations in which a node fails.
var crashes = []string{opKill, opFreeze, opCutOff, opOffline}

var exceptions = []*exception{
	{ways: []string{"NATS tail"}, symptoms: []symptom{skips, skipsFirst, skipsAdded, repeatsHandled, reorders}, during: crashes,
		reason: "a tail has no position, so it may miss or repeat records when a node fails"},
	{ways: []string{"NATS tail"}, symptoms: []symptom{skipsWhileAway},
		reason: "a tail has no position, so it misses records while its client reconnects"},

	// HTTP
	{ways: restConsumers, symptoms: []symptom{skips, skipsFirst}, during: []string{opHide},
		only:  func(p dayPlan) bool { return p.autoCommit && !p.impatient },
		known: "REST subscription/seed=3", reason: "a poll whose client has gone takes a record, and the DELETE commits it unread"},
	{ways: restConsumers, symptoms: []symptom{skipsFirst}, only: func(p dayPlan) bool { return p.latest && !p.autoCommit },
		during: append([]string{opRestart, opDeploy, opHide, opKillClient, opBalance}, crashes...),
		known:  "REST subscription/seed=20", reason: "explicit commits don't store the starts at latest, so the next consumer begins later"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{skips, skipsDeleted}, during: []string{opRetention},
		known: "REST subscription/seed=8", reason: "a subscription whose offset is out of range is reset without a warning"},
	{ways: []string{"REST assignments"}, symptoms: []symptom{isSilent}, during: crashes, only: losesPartitions,
		known: "REST assignments/seed=12", reason: "each request waits 3 s for an offline partition before it returns the others' records"},
	{ways: []string{"HTTP stream"}, symptoms: []symptom{isSilent}, during: crashes, only: losesPartitions,
		known: "HTTP stream/seed=3", reason: "a resumed stream delivers nothing while one partition is offline"},
	{ways: []string{"HTTP stream"}, symptoms: []symptom{givesUp}, detail: "503 (50003)",
		known: "HTTP stream/seed=39", reason: "the 503 of a node that starts or stops ends an EventSource for good"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{commitsNothing}, only: worksLong,
		known: "REST subscription/seed=263", reason: "a commit without a body leaves out a partition that was given up, without a warning"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{sharesOwner, reorders}, during: []string{opRestart}, only: worksLong,
		known: "REST subscription/seed=135", reason: "a node that stops frees its consumers' partitions at once, while their clients work"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{sharesOwner, reorders}, during: []string{opCutOff},
		known: "REST subscription/seed=45", reason: "a member that the group has removed gets its old partitions' records again"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{givesUp}, detail: "UNKNOWN_MEMBER_ID",
		known: "REST subscription/seed=41", reason: "the commit of a member that the group has removed gets 500, and not 409"},
	{ways: httpConsumers, symptoms: []symptom{isSilent}, during: []string{opCutOff},
		known: "HTTP stream/seed=5", reason: "a node that is cut off stays ready and keeps its streams, so its clients stay with it"},
	{ways: restConsumers, symptoms: []symptom{skips, skipsFirst}, during: []string{opLate, opRetention, opBalance, opKillClient},
		reason: "a response that is lost on its way is not sent again, and is committed like any other"},
	{ways: []string{"REST subscription"}, symptoms: []symptom{repeatsHandled}, only: worksLong,
		reason: "a consumer without requests gives up partitions within seconds, so their next owner gets the records in hand again"},
	{ways: append([]string{"HTTP take"}, restConsumers...), symptoms: []symptom{skipsAdded}, only: func(p dayPlan) bool { return p.latest },
		reason: "the reset that the client has chosen also applies to a new partition"},
	{ways: []string{"HTTP pages"}, symptoms: []symptom{isSilent}, during: crashes, only: losesPartitions,
		reason: "a page is ordered by timestamp, so it needs all partitions"},
	{ways: []string{"HTTP take"}, symptoms: []symptom{losesAttempt}, during: []string{opHide},
		reason: "a take whose disconnect the node does not see keeps waiting, and a job that it gets loses an attempt"},
	{ways: []string{"HTTP take"}, symptoms: []symptom{skipsDeleted}, reason: "workers are not told of the jobs that retention deletes"},
	{ways: []string{"HTTP event", "REST produce"}, symptoms: []symptom{waitsForTimer}, during: []string{opRestart}, only: losesPartitions,
		reason: "a publish waits for a partition whose only replica restarts"},
}

var (
	restConsumers = []string{"REST subscription", "REST assignments"}
	httpConsumers = append([]string{"HTTP pages", "HTTP stream", "HTTP take"}, restConsumers...)
)

// worksLong reports whether a client may take longer for a response than a REST consumer keeps a partition that is to move.
func worksLong(p dayPlan) bool { return p.slowHandler || p.hasBacklog }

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
