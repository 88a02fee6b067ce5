// Package figures holds what the commands below test/bench share: flags, rounds, the resources that a process has used,
// and the table that is printed or written to the manual.
//
// A command ends within its time limit and leaves no file behind. The package knows nothing of what is measured.
package figures

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Options are the flags that all commands have.
type Options struct {
	Rounds int
	// Scale multiplies the amount of work, or its duration.
	Scale float64
	Only  string
	Limit time.Duration

	dir      string
	pages    string
	reported *[]section // shared by all copies
}

// Flags defines the flags. rounds and limit are their defaults.
func (o *Options) Flags(rounds int, limit time.Duration) {
	flag.IntVar(&o.Rounds, "rounds", rounds, "how often each work is done by each contender")
	flag.Float64Var(&o.Scale, "scale", 1, "multiplies how much is done: records, members, seconds")
	flag.StringVar(&o.Only, "only", "", "only works whose name contains this, or one of several texts with | between them")
	flag.DurationVar(&o.Limit, "limit", limit, "give up after this long")
	flag.StringVar(&o.dir, "dir", os.TempDir(), "keep the nodes' data below this directory")
	flag.StringVar(&o.pages, "write", "", "replace the measured tables in these pages, such as docs/reference/benchmarks.md,README.md")
	o.reported = new([]section)
}

// Main runs a command: it parses the flags and calls f with a temporary directory, which it removes afterwards.
func (o *Options) Main(name string, f func(ctx context.Context, dir string) error) {
	flag.Parse()
	if err := o.within(name, f); err != nil {
		fmt.Fprintln(os.Stderr, name+":", err)
		os.Exit(1)
	}
}

func (o *Options) within(name string, f func(ctx context.Context, dir string) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), o.Limit)
	defer cancel()
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp(o.dir, name)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := f(ctx, dir); err != nil || o.pages == "" {
		return err
	}
	for page := range strings.SplitSeq(o.pages, ",") {
		if err := o.writePage(page, commandLine(name)); err != nil {
			return err
		}
	}
	return nil
}

// Scaled returns a duration multiplied by -scale.
func (o Options) Scaled(d time.Duration) time.Duration { return time.Duration(o.Scale * float64(d)) }

// Work is one measurement of a round.
type Work interface{ Title() string }

// Selects reports whether -only selects a work.
func (o Options) Selects(w Work) bool {
	return slices.ContainsFunc(strings.Split(o.Only, "|"), func(text string) bool { return strings.Contains(w.Title(), text) })
}

// Each calls do for each selected work, round by round.
func Each[W Work](o Options, works []W, do func(round int, w W) error) error {
	for round := range o.Rounds {
		for _, w := range works {
			if !o.Selects(w) {
				continue
			}
			if err := do(round, w); err != nil {
				return fmt.Errorf("round %d, %s: %w", round+1, w.Title(), err)
			}
			fmt.Fprintf(os.Stderr, "round %d of %d: %s done\n", round+1, o.Rounds, w.Title())
		}
	}
	return nil
}
