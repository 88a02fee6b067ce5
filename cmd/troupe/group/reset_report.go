package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/reset"
)

// shownMove is a partition in the output of group reset.
type shownMove struct {
	reset.Move
	Skipped  int64 `json:"skipped"`
	Repeated int64 `json:"repeated"`
}

func showMove(m reset.Move) shownMove {
	return shownMove{m, max(m.To-m.Previous(), 0), max(m.Previous()-m.To, 0)}
}

func (q *resetting) print(out io.Writer, moves []reset.Move) error {
	var shown []shownMove
	rows := [][]string{{"TOPIC", "PARTITION", "FROM", "TO"}}
	for _, m := range moves {
		shown = append(shown, showMove(m))
		rows = append(rows, []string{m.Topic, fmt.Sprint(m.Partition), cli.Known(m.From), fmt.Sprint(m.To)})
	}
	if q.AsJSON {
		return cli.PrintJSON(out, shown)
	}
	if err := cli.Table(out, rows); err != nil {
		return err
	}
	if !q.execute {
		fmt.Fprintln(out, "nothing was changed; repeat the command with --execute to commit these offsets")
	}
	return nil
}

// summarize says what the moves mean for the group.
func (q *resetting) summarize(notes io.Writer, group string, isNew bool, moves []reset.Move) {
	group = cli.Printable(group, "")
	if isNew && q.execute {
		fmt.Fprintf(notes, "created group %s, which did not exist\n", group)
	} else if isNew {
		fmt.Fprintf(notes, "group %s does not exist, so --execute creates it\n", group)
	}
	var skipped, repeated int64
	for _, m := range moves {
		shown := showMove(m)
		skipped, repeated = skipped+shown.Skipped, repeated+shown.Repeated
	}
	if !q.AsJSON { // which has the counts
		NoteDistance(notes, skipped, repeated)
	}
}

func NoteDistance(notes io.Writer, skipped, repeated int64) {
	fmt.Fprintf(notes, "the reset skips %s, and repeats %d\n", wording.Counted(skipped, "record"), repeated)
}

// rejectedReset is an error that concerns the whole group, so that no offset has changed.
type rejectedReset struct{ error }

// reportFailure prints the moves that took effect although their commit has failed, and completes its error. It reads the offsets again,
// since a commit may have been stored without a response.
func (q *resetting) reportFailure(ctx context.Context, admin *kadm.Client, out io.Writer, group string, moves []reset.Move,
	failure error) error {
	if _, rejected := errors.AsType[rejectedReset](failure); rejected {
		return failure
	}
	now, _, err := overview.Positions(ctx, admin, group)
	if err != nil {
		return errors.Join(failure, errors.New("the printed offsets may or may not have been committed"), q.print(out, moves))
	}
	done := slices.DeleteFunc(slices.Clone(moves), func(m reset.Move) bool {
		o, committed := now.Lookup(m.Topic, m.Partition)
		return !committed || o.At != m.To || m.From == m.To
	})
	if len(done) == 0 {
		return failure
	}
	partly := fmt.Errorf("the reset has failed in part: it has changed only the %s that it printed",
		wording.Counted(len(done), "partition"))
	return errors.Join(failure, partly, q.print(out, done))
}
