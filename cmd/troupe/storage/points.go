package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/serve"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/objects"
	tiered "github.com/troupe/troupe/wal/remote"
)

// listedPoint is a row of `storage points`.
type listedPoint struct {
	Storage    string    `json:"storage_id"`
	Point      string    `json:"id"`
	Time       time.Time `json:"time"`
	Cluster    string    `json:"cluster"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	Bytes      int64     `json:"bytes"`
	// State is unverified, present (the objects exist, and were not read), ok or corrupt.
	State string `json:"state"`
	// Problems names what is missing or corrupt.
	Problems []string `json:"problems,omitempty"`
}

// pointListing has the flags of `storage points`, and its result.
type pointListing struct {
	verify, deep, asJSON bool
	rows                 []listedPoint
	notes                io.Writer
}

func pointsCommand(s cli.Shell) *cobra.Command {
	var l pointListing
	c := &cobra.Command{
		Use:   "points [ID[@POINT]]",
		Short: "List and verify the restore points in an object store",
		Long: "points needs no running node, changes nothing, and finds the store and its credentials as serve does. Without an ID,\n" +
			"it lists the whole store for storage ids. With a POINT, which is an id or a time, it shows only the point that serve\n" +
			"--restore-from would use. It fails if there is no point, or if one is corrupt.",
		Example: "  troupe storage points --object-store 's3://events/prod?region=eu-west-1' --verify",
		Args:    cli.Arguments(cobra.MaximumNArgs(1)),
	}
	open := serve.StoreFlags(s, c)
	c.RunE = func(c *cobra.Command, sources []string) error {
		l.notes = c.ErrOrStderr()
		store, err := open()
		if err == nil && len(sources) == 0 {
			sources, err = restore.StorageIDs(c.Context(), store)
		}
		if err != nil {
			return err
		}
		var failures []error // of one cluster, which must not hide the others
		for _, text := range sources {
			from, err := restore.ParseSource(text)
			if err != nil {
				return cli.Misuse(err)
			}
			err = l.add(c.Context(), store, from)
			if errors.Is(err, restore.ErrMoved) && len(sources) > 1 {
				fmt.Fprintf(l.notes, "storage id %s is left out, since it was moved to another store\n", from.Storage)
			} else if err != nil {
				failures = append(failures, err)
			}
		}
		if len(l.rows) > 0 || failures == nil {
			failures = append(failures, l.print(c.OutOrStdout()))
		}
		return errors.Join(failures...)
	}
	c.Flags().BoolVar(&l.verify, "verify", false, "check that all objects of the points exist, without reading their records")
	c.Flags().BoolVar(&l.deep, "verify-records", false, "also download all records, tiered ones too, and check their checksums")
	cli.JSONFlag(c, &l.asJSON)
	return c
}

func (l *pointListing) add(ctx context.Context, whole objects.Store, from restore.Source) error {
	store, err := from.Open(ctx, whole)
	if err != nil {
		return err
	}
	declared, err := from.At.List(ctx, store)
	if err != nil {
		return err
	}
	if from.At != "" {
		declared = declared[len(declared)-1:]
	}
	var check restore.ObjectCheck
	if l.deep {
		check = restore.ByReading(ctx, store)
	} else if l.verify {
		if check, err = restore.ByListing(ctx, store); err != nil {
			return err
		}
	}
	found := make([][]string, len(declared))
	if check != nil {
		if found, err = l.verifyAll(ctx, store, declared, check); err != nil {
			return err
		}
	}
	for i, d := range declared {
		problems := found[i]
		// This comes last, since a point that has expired meanwhile may have lost objects.
		p, err := d.Read(tiered.From(ctx, store))
		switch {
		case errors.Is(err, objects.ErrNotFound):
			continue
		case tiered.IsLost(err):
			problems = []string{err.Error()}
		case err != nil:
			return err
		}
		l.rows = append(l.rows, listedPoint{from.Storage, d.ID, d.Time, p.Cluster, p.Topics, p.Partitions, p.Bytes,
			l.stateOf(problems), problems})
	}
	return nil
}

func (l *pointListing) stateOf(problems []string) string {
	switch {
	case len(problems) > 0:
		return "corrupt"
	case l.deep:
		return "ok"
	case l.verify:
		return "present"
	}
	return "unverified"
}

// verifyAll returns the problems of each point, and shows its progress.
func (l *pointListing) verifyAll(ctx context.Context, store *objects.Bound, declared []points.Declaration,
	check restore.ObjectCheck) (problems [][]string, err error) {
	var done atomic.Int64
	var ended atomic.Bool
	var showing sync.WaitGroup
	if !l.asJSON {
		showing.Go(func() {
			_ = cli.Progress(ctx, l.notes, func(context.Context) (cli.Step, error) { // fails only with ctx, as verifying does
				s := cli.Step{Finished: ended.Load(), Done: done.Load(), All: int64(len(declared))}
				read := store.Counters[objects.Get].Bytes.Load()
				s.Says = fmt.Sprintf("verified %d of %s, read %s", s.Done, wording.Counted(s.All, "point"), cli.Sized(read))
				return s, nil
			})
		})
	}
	defer showing.Wait()
	defer ended.Store(true)
	problems = make([][]string, len(declared))
	for i, d := range declared {
		if problems[i], err = verifyPoint(ctx, store, d, check); err != nil {
			return nil, err
		}
		done.Add(1)
	}
	return problems, nil
}

func verifyPoint(ctx context.Context, store objects.Store, d points.Declaration, check restore.ObjectCheck) (problems []string, _ error) {
	p, err := restore.Read(ctx, store, d)
	if tiered.IsLost(err) {
		return []string{err.Error()}, nil
	} else if err != nil {
		return nil, err
	}
	damage, err := p.Check(ctx, store, p.Topics(), check)
	for _, one := range damage {
		problems = append(problems, one.String())
	}
	return problems, err
}

func (l *pointListing) print(out io.Writer) (err error) {
	if len(l.rows) == 0 {
		return errors.New("the store has no restore points: check its location, or take one with `troupe cluster backup`")
	}
	rows := [][]string{{"STORAGE@POINT", "TIME", "CLUSTER", "TOPICS", "SIZE", "STATE"}}
	var problems []error
	for _, p := range l.rows {
		rows = append(rows, []string{p.Storage + "@" + p.Point, cli.RFC3339(p.Time), p.Cluster, fmt.Sprint(p.Topics), cli.Sized(p.Bytes),
			p.State})
		for _, text := range p.Problems {
			problems = append(problems, fmt.Errorf("point %s: %s", p.Point, cli.Printable(text, "")))
		}
	}
	if l.asJSON {
		err = cli.PrintJSON(out, l.rows)
	} else {
		err = cli.Table(out, rows)
	}
	if l.verify && !l.deep && !l.asJSON {
		fmt.Fprintln(l.notes, "the records were not read: only --verify-records finds corrupt ones")
	}
	return errors.Join(append(problems, err)...)
}
