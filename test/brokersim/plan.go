package brokersim

import (
	"bufio"
	"fmt"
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

// Set sets one of the plan's knobs from a text of the form name=value.
func (p *Plan) Set(knob string) error { return p.knobs.set(knob) }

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
	p.knobs = drawKnobs(p.Seed, Stream(p.Seed, streamCluster))
	for _, s := range settings {
		if s == "quiesce=false" { // it has no effect, and is in every plan that 0.9.0 has saved
			continue
		}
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
