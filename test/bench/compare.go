package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/program"
)

//go:embed handler/handler.go features/features.go
var programSources embed.FS

// build holds the binaries of one side of a comparison.
type build struct {
	name, troupe string
	programs     map[string]string // the SDK programs, by name
}

// The sides of a comparison.
const base, checkout = 0, 1

// comparison measures this checkout beside another commit.
type comparison struct {
	figures.Options
	builds [2]build
}

// runComparison fails if a figure is worse than at commit, or a load has failed. troupe is the commit's binary, or empty to build it.
func runComparison(ctx context.Context, o figures.Options, commit, troupe, dir string) error {
	loads := slices.DeleteFunc(mixedLoads(), func(l mixedLoad) bool { return !o.Selects(l) })
	if len(loads) == 0 {
		return fmt.Errorf("-only %q selects nothing: try commits, crowd, transactions, cold, SDK, 30 ms, rest, slow volume, 3 nodes "+
			"or feature", o.Only)
	}
	if o.Rounds < 1 || o.Scale <= 0 {
		return fmt.Errorf("got -rounds %d and -scale %g, want both above 0", o.Rounds, o.Scale)
	}
	loads = withoutImpossible(loads)
	c := comparison{o, [2]build{base: {commit, troupe, map[string]string{}}, checkout: {"checkout", "", map[string]string{}}}}
	if err := c.build(ctx, loads, dir); err != nil {
		return err
	}
	outcomes := make([]outcome, len(loads))
	begun := time.Now()
	for round := range o.Rounds {
		for i, l := range loads {
			out := &outcomes[i]
			out.load = l.name
			for _, side := range inTurns([]int{base, checkout}, round) {
				if out.err != nil || ctx.Err() != nil {
					break
				}
				turn := fmt.Sprintf("round %d of %d, %s, %s", round+1, o.Rounds, l.name, c.builds[side].name)
				fmt.Fprintf(os.Stderr, "%4.0f s: %s\n", time.Since(begun).Seconds(), turn)
				measured, err := c.turn(ctx, l, side, dir)
				if err == nil {
					out.rounds[side] = append(out.rounds[side], measured)
				} else if ctx.Err() == nil {
					out.err = fmt.Errorf("%s: %w", turn, err)
				}
			}
		}
	}
	return errors.Join(printVerdicts(os.Stdout, commit, outcomes), context.Cause(ctx))
}

// withoutImpossible leaves out the loads that this machine can't run, and prints why.
func withoutImpossible(loads []mixedLoad) []mixedLoad {
	why := checkSlowVolume()
	return slices.DeleteFunc(loads, func(l mixedLoad) bool {
		isSkipped := l.onSlowVolume && why != nil
		if isSkipped {
			fmt.Fprintf(os.Stderr, "skipping the load %q: %v\n", l.name, why)
		}
		return isSkipped
	})
}

// build compiles the binaries that the loads need.
func (c *comparison) build(ctx context.Context, loads []mixedLoad, dir string) (err error) {
	theirs, ours := &c.builds[base], &c.builds[checkout]
	fmt.Fprintf(os.Stderr, "building %s and this checkout\n", theirs.name)
	if theirs.troupe == "" && slices.ContainsFunc(loads, func(l mixedLoad) bool { return !l.sdk }) {
		if theirs.troupe, err = program.BuildAt(theirs.name, "./cmd/troupe"); err != nil {
			return err
		}
	}
	for _, l := range loads {
		if l.program != "" && ours.programs[l.program] == "" {
			if err := c.buildProgram(ctx, l.program, dir); err != nil {
				return err
			}
		}
	}
	ours.troupe, err = trio.Build(ctx, dir)
	return err
}

// buildProgram compiles an SDK program with the SDK of each side.
func (c *comparison) buildProgram(ctx context.Context, name, dir string) error {
	binary, err := filepath.Abs(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	text, err := programSources.ReadFile(name + "/" + name + ".go")
	if err != nil {
		return err
	}
	source := binary + ".go"
	if err := os.WriteFile(source, text, 0o600); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", binary, source).CombinedOutput(); err != nil {
		return fmt.Errorf("building the SDK program %s: %w\n%s", name, err, out)
	}
	theirs, err := program.BuildAt(c.builds[base].name, source)
	if err != nil {
		return err
	}
	// How many of a binary's pages count as resident depends on how its file was written, by several MiB. So both sides run a copy.
	for side, built := range [2]string{base: theirs, checkout: binary} {
		copied := fmt.Sprint(binary, "-", side)
		code, err := os.ReadFile(built)
		if err := errors.Join(err, os.WriteFile(copied, code, 0o700)); err != nil {
			return err
		}
		c.builds[side].programs[name] = copied
	}
	return nil
}

// turn runs a load once, on new nodes. With the same nodes in all rounds, a lucky placement of leaders would look like a better build.
func (c *comparison) turn(ctx context.Context, l mixedLoad, side int, dir string) (_ []figure, err error) {
	span := time.Duration(c.Scale * float64(brief))
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second+10*span)
	defer cancel()
	dir, err = os.MkdirTemp(dir, "turn")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if l.onSlowVolume {
		v, mountErr := mountSlowVolume(dir)
		defer func() { err = errors.Join(err, v.unmount()) }()
		if mountErr != nil {
			return nil, fmt.Errorf("mounting a slow volume: %w", mountErr)
		}
		dir = v.dir
	}
	troupe := c.builds[side].troupe
	if l.sdk {
		troupe = c.builds[checkout].troupe
	}
	syncAll()
	cluster, err := l.launch(dir, troupe)
	defer cluster.Kill()
	if err != nil {
		return nil, err
	}
	if err := cluster.AwaitNodes(ctx); err != nil {
		return nil, err
	}
	t := trial{load{contenderOf(cluster), "main", l.recordSize}, dir, troupe, c.builds[side].programs[l.program], cluster, c.Scale, span}
	if err := t.create(ctx, l.partitions, nil); err != nil {
		return nil, err
	}
	if err := trio.AwaitLeaders(ctx, cluster.Kafka, l.partitions); err != nil {
		return nil, err
	}
	return l.run(t, ctx)
}
