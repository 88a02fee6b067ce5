package sim_test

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
var realFaults []*exception

// knownFaults are the exceptions that are yet to be fixed. The maturity page lists them.
var knownFaults []*exception

// fixedDays have shown faults that the days of the long set don't draw.
var fixedDays = []knownDay{
	{"NATS take", 25, "none", "fresh config"},
	{"NATS pull", 15, "re-created topic", "none"},
	{"NATS pull", 35, "none", "transactions,small fetches"},
	{"HTTP pages", 10, "deployment", "transactions,short retention,no wait"},
	{"HTTP pages", 16, "cut-off", "none"},
	{"HTTP stream", 11, "cut-off", "none"},
	{"HTTP take", 67, "freeze,cut-off", "none"},
	{"REST assignments", 20, "quiet spell,deployment", "transactions"},
	{"REST subscription", 62, "kill,cut-off", "uneven backlog"},
	{"SDK transactions over Kafka", 16, "refused client", "none"},
	{"SDK transactions over Kafka", 3, "offline partition", "forwarder"},
	{"SDK worker over Kafka", 62, "cut-off", "none"},
}
