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
var realFaults = []*exception{}

// knownFaults are the exceptions that are yet to be fixed. The maturity page lists them.
var knownFaults = []*exception{
	{ways: slices.Concat(natsMembers, []string{"NATS fetch", "NATS tail", "NATS unflushed publish"},
		overOne("NATS", "SDK consumer", "SDK bounded read", "SDK member", "SDK concurrent member", "SDK batches", "SDK transactions")),
		symptoms: []symptom{isSilent, losesForLong}, during: []string{opCutOff}, only: losesPartitions,
		reason: "a node that is cut off keeps the clients of the partitions that it still leads, and of the groups that it coordinates",
		known:  &knownDay{"SDK member over NATS", 21, "cut-off", "five nodes"}},
	{ways: httpConsumers, symptoms: []symptom{isSilent}, during: []string{opCutOff},
		only:   func(p dayPlan) bool { return !leavesCutOffNodes(p) },
		reason: "a node that is cut off stays ready unless the probe has cut-off=unready",
		known:  &knownDay{"HTTP pages", 16, "cut-off", "none"}},
}
