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
