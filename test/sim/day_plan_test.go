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
}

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

	publishers := slices.DeleteFunc(slices.Clone(publishingWays), func(w *publishingWay) bool {
		return w.usesFranz && !sim.FranzLocksAreVirtual
	})
	p.publisher = slices.MinFunc(publishers, func(a, b *publishingWay) int { return p.compare(a.name, b.name) })

	possible := operationsOf(w)
	slices.SortFunc(possible, func(a, b *operation) int { return p.compare(a.name, b.name) })
	p.drawn = possible[:operationsPerDay]
	p.operations = slices.Clone(p.drawn)
	return p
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
	possible := operationsOf(p.way)
	p.operations = nil
	for _, name := range names {
		if i := slices.IndexFunc(possible, func(o *operation) bool { return o.name == name }); i >= 0 {
			p.operations = append(p.operations, possible[i])
		}
	}
	if slices.ContainsFunc(p.operations, func(o *operation) bool { return !slices.Contains(p.drawn, o) }) {
		p.drawn = p.operations
	}
	return p
}

func (p dayPlan) without(o *operation) dayPlan {
	p.operations = slices.DeleteFunc(slices.Clone(p.operations), func(other *operation) bool { return other == o })
	return p
}

func (p dayPlan) name() string { return fmt.Sprint(p.way.name, "/seed=", p.seed) }

// command returns the shell command that runs this day.
func (p dayPlan) command() string {
	names, tags := []string{}, ""
	for _, o := range p.operations {
		names = append(names, o.name)
	}
	if sim.FranzLocksAreVirtual {
		tags = "-tags synctests "
	}
	return fmt.Sprintf("go test %s./test/sim -v -run 'OrdinaryDay/^%s$' -day.seed=%d -day.operations='%s'", tags,
		strings.ReplaceAll(p.way.name, " ", "_"), p.seed, cmp.Or(strings.Join(names, ","), "none"))
}

func (p dayPlan) String() string {
	return fmt.Sprintf("%s, beside %s: replicas=%d backlog=%t reset=%s auto-commit=%t read-committed=%t slow-handler=%t impatient=%t",
		p.name(), p.publisher.name, p.replicas, p.hasBacklog, p.reset(), p.autoCommit, p.readCommitted, p.slowHandler, p.impatient)
}
