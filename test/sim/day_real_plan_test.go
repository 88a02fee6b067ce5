package sim_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// realPlan is what a seed draws for a day on real nodes. Each of its ways draws its options and traits as in the simulator.
type realPlan struct {
	seed       uint64
	operations []*realOperation
	ways       []dayPlan
	choice     realChoice
}

// realChoice replaces what a seed has drawn. ways is a regular expression, or empty.
type realChoice struct {
	dayChoice
	ways string
}

// daysPerRound is the number of consecutive seeds among which each way to consume comes once. librdkafka comes every day.
const daysPerRound = 2

func drawRealDay(seed uint64, c realChoice) realPlan {
	p := realPlan{seed: seed, choice: c}
	names := p.drawOperations()
	if c.operations != "" {
		names = strings.Split(c.operations, ",")
	}
	for _, name := range names {
		if o := findRealOperation(name); o != nil {
			p.operations = append(p.operations, o)
		}
	}
	for _, w := range p.drawWays() {
		p.ways = append(p.ways, p.planOf(w))
	}
	return p
}

// dice has the draws that concern the whole cluster.
func (p realPlan) dice() dayPlan { return dayPlan{way: &way{name: "cluster"}, seed: p.seed} }

// drawOperations puts an upgrade first and its rollback last, so that the day's other operation meets the binary under test.
func (p realPlan) drawOperations() []string {
	dice := p.dice()
	names := slices.SortedFunc(slices.Values([]string{opRestart, opKill, opFreeze, opDeploy, opCrowd, opFull}), dice.compare)
	spare := names[operationsPerDay:]
	names = names[:operationsPerDay]
	if dice.oneIn(3, opUpgrade) {
		names[0], names[operationsPerDay-1] = opUpgrade, opRollback
	}
	if dice.oneIn(2, "two at once") {
		i := dice.draw(operationsPerDay, "paired operation")
		fault := spare[slices.IndexFunc(spare, func(name string) bool { return !findRealOperation(name).planned })]
		names[i] = fault + pairSeparator + names[i]
	}
	return names
}

func (p realPlan) drawWays() []*way {
	all := append(slices.Clone(ways), librdkafkaGroup)
	if p.choice.ways != "" {
		chosen := regexp.MustCompile(p.choice.ways)
		return slices.DeleteFunc(all, func(w *way) bool { return !chosen.MatchString(w.name) })
	}
	round, place := realPlan{seed: (p.seed - 1) / daysPerRound}.dice(), int((p.seed-1)%daysPerRound)
	shuffled := slices.SortedFunc(slices.Values(ways), func(a, b *way) int { return round.compare(a.name, b.name) })
	return slices.DeleteFunc(all, func(w *way) bool { return w != librdkafkaGroup && slices.Index(shuffled, w)%daysPerRound != place })
}

// simulatedTraits need a cluster of their own, or more than a client's ACLs. Of the small limits, real days have only the clients' halves.
var simulatedTraits = []string{fiveNodes, freshConfig}

// planOf leaves out the options that are about time.
func (p realPlan) planOf(w *way) dayPlan {
	plan := drawDay(w, p.seed)
	plan.realNodes, plan.suffix = p.nodes(), "-"+strings.ToLower(strings.ReplaceAll(w.name, " ", "-"))
	plan.replicas, plan.isCrowded, plan.impatient, plan.slowHandler = usualNodes, false, false, false
	plan.operations, plan.drawn = nil, nil
	for _, o := range p.operations {
		plan.operations = append(plan.operations, &o.operation)
	}
	plan.publisher = plan.drawPublisher(publishingWays)
	if w == librdkafkaGroup {
		plan.publisher = librdkafkaProducer
	}
	plan.traits = plan.drawTraits()
	plan = plan.choose(dayChoice{traits: p.choice.traits, publisher: p.choice.publisher})
	plan.traits = slices.DeleteFunc(plan.traits, func(name string) bool { return slices.Contains(simulatedTraits, name) })
	return plan
}

// nodes returns the size of the cluster. If two nodes are away at a time, some partitions of four nodes go on without a controller.
func (p realPlan) nodes() int {
	if slices.ContainsFunc(p.operations, func(o *realOperation) bool { return o.nodesAway > 1 }) {
		return usualNodes + 1
	}
	return usualNodes
}

func (p realPlan) does(name string) bool {
	return slices.ContainsFunc(p.operations, func(o *realOperation) bool { return slices.Contains(o.names(), name) })
}

func (p realPlan) operationNames() (names []string) {
	for _, o := range p.operations {
		names = append(names, o.name)
	}
	return names
}

// command returns the shell command that runs this day, with one way alone if that is set.
func (p realPlan) command(alone *way) string {
	text := fmt.Sprintf("TROUPE_LONG=1 go test ./test/sim -v -timeout 0 -run RealDay -day.seed=%d -day.operations='%s'", p.seed,
		listOf(p.operationNames()))
	ways := p.choice.ways
	if alone != nil {
		ways = "^" + alone.name + "$"
	}
	for _, flag := range [][2]string{{"ways", ways}, {"traits", p.choice.traits}, {"publisher", p.choice.publisher},
		{"binary", *dayBinary}, {"from", *dayFrom}} {
		if flag[1] != "" {
			text += fmt.Sprintf(" -day.%s='%s'", flag[0], flag[1])
		}
	}
	return text
}
