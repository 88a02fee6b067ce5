package brokersim_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

var (
	fromSeed  = flag.Uint64("sim.from", 1, "the first seed")
	howMany   = flag.Uint64("sim.seeds", long.Size[uint64](1, 6), "how many seeds")
	simulated = flag.Duration("sim.for", 30*time.Second, "how long a seed's work and faults last, in virtual time")
	asChild   = flag.Bool("sim.child", false, "run the seeds once, and write what they came to, for a parent that compares")
)

// TestSeeds runs each seed twice, in two processes side by side, in which chance that does not come from the seed differs (the order of
// maps, addresses). Both must go the same way, and break no promise.
func TestSeeds(t *testing.T) {
	seeds := *howMany
	if *asChild {
		playSeeds(t, seeds)
		return
	}
	began, ran := time.Now(), time.Duration(0)
	one, two := child(t, seeds), child(t, seeds)
	for seed := *fromSeed; seed < *fromSeed+seeds; seed++ {
		a, b := one(seed), two(seed)
		if a.Broken != nil {
			t.Errorf("%v\n\nthe last of what happened:\n%s\n\nsee all of it with: go run ./cmd/troupe sim replay %d --for %v "+
				"--trace\nmake it small with: go run ./cmd/troupe sim shrink %d --for %v",
				a.Broken, a.Trace.Last(60), seed, *simulated, seed, *simulated)
		}
		if err := a.Same(b); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		ran += a.Ran + b.Ran
	}
	took := time.Since(began)
	t.Logf("%v simulated in %v (%.0f to 1)", ran, took, ran.Seconds()/took.Seconds())
}

// playSeeds writes the outcomes of seeds, each a line of JSON.
func playSeeds(t *testing.T, seeds uint64) {
	for seed := *fromSeed; seed < *fromSeed+seeds; seed++ {
		o, err := brokersim.Play(brokersim.Draw(seed, 0, *simulated))
		if err != nil {
			t.Fatal(err)
		}
		if o.Broken == nil {
			o.Trace.Lines = nil
		}
		line, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Printf("%s\n", line)
	}
}

// child runs seeds in a process of its own, and returns what reads the outcome of each, one after the other.
func child(t *testing.T, seeds uint64) func(seed uint64) *brokersim.Outcome {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestSeeds$", "-sim.child", fmt.Sprint("-sim.from=", *fromSeed),
		fmt.Sprint("-sim.seeds=", seeds), fmt.Sprint("-sim.for=", *simulated))
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	lines := bufio.NewReader(out)
	return func(seed uint64) *brokersim.Outcome {
		line, err := lines.ReadBytes('\n')
		o := &brokersim.Outcome{}
		if err == nil {
			err = json.Unmarshal(line, o)
		}
		if err != nil {
			t.Fatalf("seed %d has no outcome: %v\n%s%s", seed, err, line, complaint.Bytes())
		}
		return o
	}
}
