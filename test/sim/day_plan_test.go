package sim_test

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/test/sim"
)

// dayPlan is what a seed draws for a way. A client follows the options that its protocol has, and ignores the others.
type dayPlan struct {
	way       *way
	seed      uint64
	publisher *publishingWay
	// drawn are the operations of the seed, and operations those that are left after shrinking.
	drawn, operations []*operation
	// traits are names from day_traits_test.go.
	traits []string

	replicas int
	// hasBacklog fills the busy partitions before the first client starts, and makes handlers about as fast as the load.
	hasBacklog bool
	// isCrowded gives two partitions of the backlog the same leader. Otherwise each has its own.
	isCrowded bool
	// latest is the reset of clients, and otherwise it is earliest.
	latest, autoCommit, readCommitted bool
	// earliestInNew limits latest to the first start of the group.
	earliestInNew bool
	// slowHandler makes a record take slowRecord now and then.
	slowHandler bool
	// impatient clients have timeouts of a few seconds, and the others those of the manual.
	impatient bool
	// suffix ends the names of the day's topics and its group, if other days share the cluster.
	suffix string
	// realNodes is the size of the cluster if it is a real one. isInCrowd gives the client large fetches.
	realNodes int
	isInCrowd bool
}

func (p dayPlan) isReal() bool { return p.realNodes > 0 }

func (p dayPlan) own(name string) string { return name + p.suffix }

func (p dayPlan) topic() string  { return p.own(dayTopic) }
func (p dayPlan) group() string  { return p.own(dayGroup) }
func (p dayPlan) output() string { return p.own(outputTopic) }

const operationsPerDay = 3

func drawDay(w *way, seed uint64) dayPlan {
	p := dayPlan{way: w, seed: seed, replicas: 3}
	if p.oneIn(4, "one replica") {
		p.replicas = 1
	}
	p.hasBacklog = w.position != noPosition && p.oneIn(3, "backlog")
	p.isCrowded = p.hasBacklog && p.oneIn(2, "crowded")
	p.latest = w.position == noPosition || !p.hasBacklog && !p.oneIn(3, "earliest")
	p.autoCommit, p.impatient, p.slowHandler = p.oneIn(2, "auto commit"), p.oneIn(2, "impatient"), p.oneIn(4, "slow handler")
	p.readCommitted = w.readsCommitted || w.hasIsolation && p.oneIn(2, "read committed")
	p.earliestInNew = p.oneIn(2, "earliest in new partitions")

	p.publisher = p.drawPublisher(slices.DeleteFunc(slices.Clone(publishingWays), func(w *publishingWay) bool {
		return w.usesFranz && !sim.FranzLocksAreVirtual
	}))

	possible := operationsOf(w)
	slices.SortFunc(possible, func(a, b *operation) int { return p.compare(a.name, b.name) })
	p.drawn = possible[:operationsPerDay]
	if p.oneIn(4, "two at once") {
		p.drawn[0] = p.drawPair()
	}
	p.operations = slices.Clone(p.drawn)
	p.traits = p.drawTraits()
	return p
}

func (p dayPlan) drawPublisher(among []*publishingWay) *publishingWay {
	return slices.MinFunc(among, func(a, b *publishingWay) int { return p.compare(a.name, b.name) })
}

func (p dayPlan) drawTraits() []string {
	return p.traitsWhere(func(t *trait) bool { return p.oneIn(t.oneIn, t.name) })
}

func (p dayPlan) drawPair() *operation {
	fault := pairedFaults[p.draw(len(pairedFaults), "paired fault")]
	return findOperation(fault + pairSeparator + pairedPlans[p.draw(len(pairedPlans), "paired plan")])
}

// findOperation returns the operation or the pair with a name, or nil.
func findOperation(name string) *operation {
	if fault, planned, isPair := strings.Cut(name, pairSeparator); isPair {
		if !slices.Contains(pairedFaults, fault) || !slices.Contains(pairedPlans, planned) {
			return nil
		}
		return pairOf(findOperation(fault), findOperation(planned))
	}
	if i := slices.IndexFunc(operations, func(o *operation) bool { return o.name == name }); i >= 0 {
		return operations[i]
	}
	return nil
}

func findWay(name string) *way {
	return ways[slices.IndexFunc(ways, func(w *way) bool { return w.name == name })]
}

// findPublisher returns the way to publish with a name, or nil.
func findPublisher(name string) *publishingWay {
	if i := slices.IndexFunc(publishingWays, func(w *publishingWay) bool { return w.name == name }); i >= 0 {
		return publishingWays[i]
	}
	return nil
}

func operationsOf(w *way) []*operation {
	return slices.DeleteFunc(slices.Clone(operations), func(o *operation) bool { return o.appliesTo != nil && !o.appliesTo(w) })
}

// hash is the source of all draws. Each has a name, so shrinking changes no other one. A new row in a table changes only the days
// that draw it, which may include that of a known fault.
func (p dayPlan) hash(name string) uint64 {
	sum := sha256.Sum256(fmt.Append(nil, p.name(), " ", name))
	return binary.BigEndian.Uint64(sum[:])
}

// draw returns a number from 0 to n-1, and the same one for the same name.
func (p dayPlan) draw(n int, name string) int { return int(p.hash(name) % uint64(n)) }

func (p dayPlan) oneIn(n int, name string) bool { return p.draw(n, name) == 0 }

// compare puts names into the seed's order.
func (p dayPlan) compare(a, b string) int { return cmp.Compare(p.hash(a), p.hash(b)) }

// reset returns the option latest as protocols spell it.
func (p dayPlan) reset() string {
	if p.latest {
		return "latest"
	}
	return "earliest"
}

// with returns the day with those of the named operations that apply to its way. If the seed has drawn them, nothing else changes.
func (p dayPlan) with(names []string) dayPlan {
	p.operations = nil
	for _, name := range names {
		if o := findOperation(name); o != nil && (o.appliesTo == nil || o.appliesTo(p.way)) {
			p.operations = append(p.operations, o)
		}
	}
	drawn := namesOf(p.drawn)
	if slices.ContainsFunc(p.operations, func(o *operation) bool { return !slices.Contains(drawn, o.name) }) {
		p.drawn = p.operations
	}
	return p
}

func namesOf(all []*operation) (names []string) {
	for _, o := range all {
		names = append(names, o.name)
	}
	return names
}

// does reports whether the day has an operation, also as a half of a pair.
func (p dayPlan) does(name string) bool {
	return slices.ContainsFunc(p.operations, func(o *operation) bool { return slices.Contains(o.names(), name) })
}

// dayChoice replaces what a seed has drawn, with each field that is not empty. operations and traits are lists with commas, or "none".
type dayChoice struct{ operations, traits, publisher string }

func listOf(names []string) string { return cmp.Or(strings.Join(names, ","), "none") }

func (p dayPlan) choice() dayChoice {
	return dayChoice{listOf(namesOf(p.operations)), listOf(p.traits), p.publisher.name}
}

func (p dayPlan) choose(c dayChoice) dayPlan {
	if c.operations != "" {
		p = p.with(strings.Split(c.operations, ","))
	}
	if c.traits != "" {
		p = p.withTraits(strings.Split(c.traits, ","))
	}
	p.publisher = cmp.Or(findPublisher(c.publisher), p.publisher)
	return p
}

// simpler returns the days that lack one operation, one half of a pair, or one trait of this one.
func (p dayPlan) simpler() (all []dayChoice) {
	names, whole := namesOf(p.operations), p.choice()
	replace := func(in []string, i int, with ...string) string {
		return listOf(slices.Replace(slices.Clone(in), i, i+1, with...))
	}
	add := func(operations, traits string) { all = append(all, dayChoice{operations, traits, whole.publisher}) }
	for i, o := range slices.Backward(p.operations) {
		add(replace(names, i), whole.traits)
		if halves := o.names(); len(halves) == 2 {
			add(replace(names, i, halves[0]), whole.traits)
			add(replace(names, i, halves[1]), whole.traits)
		}
	}
	for i := range p.traits {
		add(whole.operations, replace(p.traits, i))
	}
	return all
}

func (p dayPlan) name() string { return fmt.Sprint(p.way.name, "/seed=", p.seed) }

// command returns the shell command that runs this day.
func (p dayPlan) command() string {
	tags, c := "", p.choice()
	if sim.FranzLocksAreVirtual {
		tags = "-tags synctests "
	}
	return fmt.Sprintf("go test %s./test/sim -v -run 'OrdinaryDay/^%s$' -day.seed=%d -day.operations='%s' -day.traits='%s'"+
		" -day.publisher='%s'", tags, strings.ReplaceAll(p.way.name, " ", "_"), p.seed, c.operations, c.traits, c.publisher)
}

func (p dayPlan) String() string {
	return fmt.Sprintf("%s, beside %s: replicas=%d backlog=%t reset=%s auto-commit=%t read-committed=%t slow-handler=%t"+
		" impatient=%t traits=%q",
		p.name(), p.publisher.name, p.replicas, p.hasBacklog, p.reset(), p.autoCommit, p.readCommitted, p.slowHandler,
		p.impatient, p.traits)
}
