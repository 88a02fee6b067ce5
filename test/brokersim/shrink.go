package brokersim

import (
	"flag"
	"fmt"
	"slices"
	"time"
)

// Shrink searches for the smallest plan that breaks the same promise as p, with at most the given number of runs. It
// reduces time, works, faults and nodes, and simplifies knobs. report, if not nil, is called with each smaller plan. An
// error means that p breaks no promise.
func Shrink(p *Plan, plays int, report func(*Plan, *Violation)) (*Plan, *Outcome, error) {
	o, err := Play(p)
	if err != nil {
		return nil, nil, err
	}
	if o.Broken == nil {
		return nil, o, fmt.Errorf("shrinking the plan of seed %d: it breaks no promise in %v", p.Seed, o.Ran)
	}
	s := &shrinker{best: p, outcome: o, left: plays, report: report}
	for smaller := true; smaller; {
		smaller = s.shorten()
		for _, step := range []func() bool{s.dropFaults, s.dropWorks, s.dropNodes, s.plainKnobs, s.calmFaults} {
			smaller = step() || smaller
		}
	}
	return s.best, s.outcome, nil
}

// shrinker holds the smallest plan so far, and its outcome.
type shrinker struct {
	best    *Plan
	outcome *Outcome
	left    int // remaining runs
	report  func(*Plan, *Violation)
}

// try applies change to a copy of the best plan, and keeps the result if it breaks the same promise.
func (s *shrinker) try(change func(*Plan)) bool {
	if s.left == 0 {
		return false
	}
	s.left--
	p := s.best.clone()
	change(p)
	o, err := Play(p)
	if err != nil || o.Broken == nil || o.Broken.Checker != s.outcome.Broken.Checker {
		return false
	}
	s.best, s.outcome = p, o
	if s.report != nil {
		s.report(p, o.Broken)
	}
	return true
}

func (p *Plan) clone() *Plan {
	q := *p
	q.Works, q.Faults = slices.Clone(p.Works), slices.Clone(p.Faults)
	return &q
}

// shorten ends the plan when the promise is broken, or earlier.
func (s *shrinker) shorten() (smaller bool) {
	end := func(at time.Duration) bool {
		return at > 0 && at < s.best.For && s.try(func(p *Plan) {
			p.For = at
			p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool { return f.At >= at })
		})
	}
	for _, at := range []time.Duration{s.outcome.Ran.Truncate(time.Second) + time.Second, s.best.For / 2, s.best.For * 3 / 4} {
		smaller = end(at) || smaller
	}
	return smaller
}

func (s *shrinker) dropFaults() (smaller bool) {
	return DropChunks(s.best.Faults, func(rest []Fault) bool { return s.try(func(p *Plan) { p.Faults = rest }) })
}

// DropChunks removes as many faults at once as possible (delta debugging): half of them, a quarter, and so on down to
// single ones. It continues with each rest that still fails.
func DropChunks[F any](faults []F, fails func(rest []F) bool) (smaller bool) {
	for size := (len(faults) + 1) / 2; size > 0; size /= 2 {
		for at := 0; at < len(faults); {
			if rest := slices.Delete(slices.Clone(faults), at, min(at+size, len(faults))); fails(rest) {
				faults, smaller = rest, true
			} else {
				at += size
			}
		}
	}
	return smaller
}

func (s *shrinker) dropWorks() (smaller bool) {
	for at := 0; at < len(s.best.Works); {
		if s.try(func(p *Plan) { p.Works = slices.Delete(p.Works, at, at+1) }) {
			smaller = true
		} else {
			at++
		}
	}
	return smaller
}

// dropNodes removes nodes, the last first, and the faults that affect them.
func (s *shrinker) dropNodes() (smaller bool) {
	for s.best.Nodes > 1 && s.try(func(p *Plan) {
		p.Nodes--
		p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool { return f.A > p.Nodes || f.B > p.Nodes })
	}) {
		smaller = true
	}
	return smaller
}

// plain are the knobs of a cluster in which little happens.
var plain = knobs{throughput: 64, inFlight: 1, records: 1, pause: 100 * time.Millisecond, partitions: 1, producers: 1}

func (s *shrinker) plainKnobs() (smaller bool) {
	settled := plain
	settled.flags().VisitAll(func(f *flag.Flag) {
		if s.best.knobs.flags().Lookup(f.Name).Value.String() != f.Value.String() {
			smaller = s.try(func(p *Plan) { _ = p.knobs.set(f.Name + "=" + f.Value.String()) }) || smaller
		}
	})
	return smaller
}

// calmFaults halves the duration of faults, and lets them begin at multiples of 100 ms.
func (s *shrinker) calmFaults() (smaller bool) {
	for i, f := range s.best.Faults {
		if f.For > 200*time.Millisecond {
			smaller = s.try(func(p *Plan) { p.Faults[i].For = (f.For / 2).Round(100 * time.Millisecond) }) || smaller
		}
		if round := f.At.Round(100 * time.Millisecond); round != f.At {
			_ = s.try(func(p *Plan) { p.Faults[i].At = round })
		}
	}
	return smaller
}
