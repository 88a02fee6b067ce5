package sim

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Plan describes a run completely: two runs of one plan are equal. It is drawn from a seed (Draw), or parsed from a
// text that a person can write (ParsePlan):
//
//	# comments begin with a #
//	seed 17
//	nodes 3
//	for 1m0s
//	knobs drift=0 in-flight=3 pause=40ms
//	work orders
//	at 1.5s kill 1 for 2s
//	at 3.25s cut 1 2 for 500ms
//
// Knobs that the text does not set are drawn from the seed.
type Plan struct {
	// Seed determines everything else that is random, for example how long messages travel, and what a power loss
	// leaves.
	Seed  uint64
	Nodes int
	// For is the duration of work and faults.
	For    time.Duration
	knobs  knobs
	Works  []string
	Faults []Fault
}

// Draw draws a plan for the given number of nodes, or for a random number if nodes is 0. Each seed has its own kinds of
// faults and work, so that some seeds show what a common kind would hide (swarm testing).
func Draw(seed uint64, nodes int, during time.Duration) *Plan {
	p := drawPlan(seed, nodes, during)
	p.Works = append(p.Works, resumeWork)
	return p
}

func drawPlan(seed uint64, nodes int, during time.Duration) *Plan {
	r := stream(seed, streamPlan)
	sizes, production := []int{3, 3, 3, 3, 4, 5}, seed >= ProductionSeeds && seed < productionSeedsEnd || hasBursts(seed)
	if production {
		sizes = []int{3, 3, 3, 4, 5, 5, 6, 7}
	}
	if drawn := sizes[r.IntN(len(sizes))]; nodes == 0 {
		nodes = drawn
	}
	p := &Plan{Seed: seed, Nodes: nodes, For: during, knobs: drawKnobs(seed, stream(seed, streamCluster))}
	if production {
		p.drawProduction(r)
		return p
	}
	if seed >= tieredSeeds && seed < tieredSeedsEnd {
		p.drawTiered(r)
		return p
	}
	if seed >= pointSeeds && seed < pointSeedsEnd {
		p.drawPoints(r)
		return p
	}
	p.drawWorks(r, false)
	every := []time.Duration{2, 3, 5, 10}[r.IntN(4)] * time.Second
	p.Faults = drawFaults(r, nodes, slices.Contains(p.Works, groupWork), 0, during, every)
	p.drawWorks(r, true)
	if len(p.Works) == 0 {
		p.Works = []string{txnWorks[0].name}
	}
	return p
}

// drawWorks draws the works of the plan, either from those that are drawn last or from the others.
func (p *Plan) drawWorks(r *rand.Rand, last bool) {
	from := works
	if p.Seed >= TransactionSeeds {
		from = txnWorks
	}
	for _, w := range from {
		if w.last == last && r.IntN(100) < w.share {
			p.Works = append(p.Works, w.name)
		}
	}
}

// Aim replaces the plan's faults by new ones: one per interval every on average, of these kinds only.
func (p *Plan) Aim(every time.Duration, kinds ...string) {
	p.Faults = drawOf(kinds, stream(p.Seed, streamFaults), p.Nodes, 0, p.For, every)
}

// Set sets one of the plan's knobs from a text of the form name=value.
func (p *Plan) Set(knob string) error { return p.knobs.set(knob) }

// drawFaults draws kinds of faults, and then faults of these kinds: one per interval every on average.
func drawFaults(r *rand.Rand, nodes int, groups bool, from, to, every time.Duration) []Fault {
	return drawOf(drawKinds(r, groups), r, nodes, from, to, every)
}

// drawOf draws faults of these kinds: one per interval every on average.
func drawOf(kinds []string, r *rand.Rand, nodes int, from, to, every time.Duration) (drawn []Fault) {
	for at := from; ; {
		at += time.Duration(r.ExpFloat64() * float64(every))
		if at >= to {
			return drawn
		}
		drawn = append(drawn, drawFault(kinds, r, nodes, at))
	}
}

func drawFault(kinds []string, r *rand.Rand, nodes int, at time.Duration) Fault {
	a := r.IntN(nodes)
	b := (a + 1 + r.IntN(max(1, nodes-1))) % nodes
	length := 50*time.Millisecond + time.Duration(r.ExpFloat64()*float64(2*time.Second))
	f := Fault{At: at.Round(time.Millisecond), Kind: kinds[r.IntN(len(kinds))], For: length.Round(time.Millisecond)}
	if k := kindOf(f.Kind); k.nodes > 0 {
		f.A = a + 1
		if k.nodes > 1 {
			f.B = b + 1
		}
	}
	return f
}

// drawKinds draws half of the kinds of faults, or at least one. Kinds that affect members are included only if there
// are groups.
func drawKinds(r *rand.Rand, groups bool) (kinds []string) {
	for _, f := range faults {
		if r.IntN(2) == 0 {
			kinds = append(kinds, f.kind)
		}
	}
	for _, f := range groupFaults {
		if groups && r.IntN(2) == 0 {
			kinds = append(kinds, f.kind)
		}
	}
	if len(kinds) == 0 {
		kinds = append(kinds, faults[r.IntN(len(faults))].kind)
	}
	return kinds
}

// String formats the plan as ParsePlan reads it.
func (p *Plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d\nnodes %d\nfor %v\nknobs %v\n", p.Seed, p.Nodes, p.For, p.knobs)
	for _, w := range p.Works {
		fmt.Fprintf(&b, "work %s\n", w)
	}
	for _, f := range p.Faults {
		fmt.Fprintf(&b, "at %v\n", f)
	}
	return b.String()
}

// ParsePlan parses the text of a plan.
func ParsePlan(text string) (*Plan, error) {
	p := &Plan{Seed: 1, Nodes: 3, For: time.Minute}
	var settings []string
	lines := bufio.NewScanner(strings.NewReader(text))
	for n := 1; lines.Scan(); n++ {
		line, _, _ := strings.Cut(lines.Text(), "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if words[0] == "knobs" {
			settings = append(settings, words[1:]...)
		} else if err := p.read(words[0], words[1:]); err != nil {
			return nil, fmt.Errorf("reading line %d of a plan, %q: %w", n, line, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("reading a plan: %w", err)
	}
	p.knobs = drawKnobs(p.Seed, stream(p.Seed, streamCluster))
	for _, s := range settings {
		if err := p.knobs.set(s); err != nil {
			return nil, fmt.Errorf("reading a plan: %w", err)
		}
	}
	return p, p.check()
}

func (p *Plan) read(word string, rest []string) (err error) {
	if word == "at" {
		f, bad := parseFault(rest)
		p.Faults = append(p.Faults, f)
		return bad
	}
	if len(rest) != 1 {
		return fmt.Errorf("there is one word behind %q", word)
	}
	switch word {
	case "seed":
		p.Seed, err = strconv.ParseUint(rest[0], 10, 64)
	case "nodes":
		p.Nodes, err = strconv.Atoi(rest[0])
	case "for":
		p.For, err = time.ParseDuration(rest[0])
	case "work":
		p.Works = append(p.Works, rest[0])
	default:
		err = fmt.Errorf("a line begins with seed, nodes, for, knobs, work or at")
	}
	return err
}

// check returns an error if a plan names nodes, faults or works that do not exist.
func (p *Plan) check() error {
	if p.Nodes < 1 || p.Nodes > maxNodes {
		return fmt.Errorf("a plan with %d nodes: there are 1 to %d", p.Nodes, maxNodes)
	}
	for _, f := range p.Faults {
		if f.A < 0 || f.A > p.Nodes || f.B < 0 || f.B > p.Nodes || kindOf(f.Kind).nodes > 0 && f.A == 0 || kindOf(f.Kind).nodes > 1 &&
			f.B == 0 {
			return fmt.Errorf("a plan has the fault %q, which needs %d nodes from 1 to %d", f, kindOf(f.Kind).nodes, p.Nodes)
		}
	}
	for _, w := range p.Works {
		if !slices.ContainsFunc(allWorks(), func(k work) bool { return k.name == w }) {
			return fmt.Errorf("a plan has the work %q, which there is not", w)
		}
	}
	return nil
}

const maxNodes = 100

// parseFault parses the output of Fault.String.
func parseFault(words []string) (f Fault, err error) {
	if len(words) < 2 {
		return f, fmt.Errorf("a fault is a time, a kind, the nodes that it concerns, and how long it lasts")
	}
	if f.At, err = time.ParseDuration(words[0]); err != nil {
		return f, err
	}
	f.Kind = words[1]
	if kindOf(f.Kind).kind == "" {
		return f, fmt.Errorf("there is no fault %q", f.Kind)
	}
	rest := words[2:]
	if n := len(rest); n >= 2 && rest[n-2] == "for" {
		if f.For, err = time.ParseDuration(rest[n-1]); err != nil {
			return f, err
		}
		rest = rest[:n-2]
	}
	for i, to := range []*int{&f.A, &f.B} {
		if i < len(rest) {
			if *to, err = strconv.Atoi(rest[i]); err != nil {
				return f, err
			}
		}
	}
	if len(rest) > 2 {
		err = fmt.Errorf("a fault concerns two nodes at most")
	}
	return f, err
}
