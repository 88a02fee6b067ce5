package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe/troupe/test/brokersim"
)

const (
	// simulated is the virtual time of a seed's work and faults.
	simulated = time.Minute
	// aimedFor is the virtual time of a seed with faults that aim at a mutant, and aimedEvery the mean time between two
	// of these faults.
	aimedFor   = 15 * time.Second
	aimedEvery = time.Second
	// triedSeeds is how many seeds are tried for a mutant that has no plan.
	triedSeeds = 60
	// shrinkPlays is the maximum number of runs for shrinking a plan.
	shrinkPlays = 300
	// planVariants is how many seeds are tried with the faults of a mutant's plan. A change of the broker that has nothing to do
	// with the mutant may change what happens between the faults, and so hide it from the plan's own seed.
	planVariants = 60
)

// These are exit codes of a hunt. A panic exits with 2.
const (
	huntFound = 3
	huntNone  = 0
)

// hunt searches for a plan that fails in this binary, and prints it.
func hunt(m mutant) int {
	found, err := m.hunt()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	if found {
		return huntFound
	}
	return huntNone
}

func (m mutant) hunt() (found bool, err error) {
	tried := *seeds
	if tried == 0 {
		p, err := m.plan()
		if err == nil {
			p.Seed += *variant
			return playPlan(p)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		tried = triedSeeds
	}
	for seed := *from; seed < *from+tried; seed++ {
		fmt.Fprintln(os.Stderr, "seed", seed)
		p := brokersim.Draw(seed, 0, simulated, m.works()...)
		if *aim {
			if err := m.aimed(p); err != nil {
				return false, err
			}
		}
		o, err := brokersim.Play(p)
		if err != nil {
			return false, err
		}
		if o.Broken != nil {
			_ = tell(fmt.Sprintf("seed %d, after %d", seed, seed-*from+1), o)
			if *save {
				err = m.shrink(p)
			}
			return true, err
		}
	}
	fmt.Printf("not found in %d seeds", tried)
	return false, nil
}

// works returns the works of the mutant's plan, if it has one and the seeds aim at it.
func (m mutant) works() []string {
	if p, err := m.plan(); *aim && err == nil {
		return p.Works
	}
	return nil
}

// playPlan reports whether a mutant's plan fails.
func playPlan(p *brokersim.Plan) (found bool, err error) {
	fmt.Fprintln(os.Stderr, "its plan")
	o, err := brokersim.Play(p)
	if err != nil {
		return false, err
	}
	if o.Broken == nil {
		fmt.Print("its plan breaks nothing")
		return false, nil
	}
	return true, tell("its plan", o)
}

// aimed replaces a plan's faults by those that aim at the mutant, and sets its knobs.
func (m mutant) aimed(p *brokersim.Plan) error {
	var kinds []string
	for _, word := range strings.Fields(m.aim) {
		if !strings.Contains(word, "=") {
			kinds = append(kinds, word)
		} else if err := p.Set(word); err != nil {
			return err
		}
	}
	if p.For = aimedFor; len(kinds) > 0 {
		p.Aim(aimedEvery, kinds...)
	}
	return nil
}

// tell prints which promise was broken.
func tell(which string, o *brokersim.Outcome) error {
	_, err := fmt.Printf("%s, %v simulated, by %s: %.110s\n", which, o.Ran.Round(time.Second), o.Broken.Checker,
		strings.ReplaceAll(o.Broken.What, "\n", "; "))
	return err
}

// file returns the path of a mutant's plan, relative to the repository's root.
func (m mutant) file() string {
	return filepath.Join("test/brokersim/mutants/testdata", strings.ReplaceAll(m.name, " ", "-")+".plan")
}

// plan returns the mutant's plan, or fs.ErrNotExist if it has none.
func (m mutant) plan() (*brokersim.Plan, error) {
	text, err := os.ReadFile(m.file())
	if err != nil {
		return nil, err
	}
	return brokersim.ParsePlan(string(text))
}

// shrink shrinks a failing plan, and saves it as the mutant's plan.
func (m mutant) shrink(p *brokersim.Plan) error {
	small, o, err := brokersim.Shrink(p, shrinkPlays, nil)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("# Without the guard %q it breaks %q.\n%v", m.name, o.Broken.Checker, small)
	return os.WriteFile(m.file(), []byte(text), 0o644)
}

// keeps checks that a variant of the mutant's plan passes in this binary, which has the guard.
func (m mutant) keeps(variant uint64) error {
	p, err := m.plan()
	if err != nil {
		return err
	}
	p.Seed += variant
	o, err := brokersim.Play(p)
	if err == nil && o.Broken != nil {
		err = fmt.Errorf("%s with seed %d is red with the guard, too: %w", m.file(), p.Seed, o.Broken)
	}
	return err
}
