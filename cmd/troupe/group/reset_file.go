package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/offsetsfile"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/ops/reset"
)

// fromFile reads the new offsets from a file. Offsets outside of a log are replaced by the nearest one that it has.
func (q *resetting) fromFile(ctx context.Context, admin *kadm.Client, group string, committed kadm.OffsetResponses,
	notes io.Writer) ([]reset.Move, error) {
	offsets, others, err := offsetsfile.Read(q.file, group)
	if err != nil {
		return nil, cli.Misusef("--from-file: %w", err)
	}
	for _, other := range cli.SortedKeys(others) {
		fmt.Fprintf(notes, "left out %s of group %s\n", wording.Counted(int64(others[other]), "row"), cli.Printable(other, ""))
	}
	if offsets, err = q.selectRows(ctx, admin, offsets, notes); err != nil {
		return nil, err
	}
	planned, err := planReset(ctx, admin, committed, partitionsOfRows(offsets), position.Position{})
	if err != nil {
		return nil, fmt.Errorf("--from-file %s: %w", q.file, err)
	}
	var moves []reset.Move
	for _, o := range offsets {
		m := planned[slices.IndexFunc(planned, func(m reset.Move) bool { return m.Partition == o.Partition && m.Topic == o.Topic })]
		m.Request(o.At)
		moves = append(moves, m)
	}
	return moves, nil
}

func partitionsOfRows(offsets []offsetsfile.Offset) map[string][]int32 {
	all := map[string][]int32{}
	for _, o := range offsets {
		all[o.Topic] = append(all[o.Topic], o.Partition)
	}
	return all
}

// selectRows returns the offsets that --topic names, and notes the others. The file must have rows for all that it names.
func (q *resetting) selectRows(ctx context.Context, admin *kadm.Client, offsets []offsetsfile.Offset,
	notes io.Writer) ([]offsetsfile.Offset, error) {
	chosen, err := q.chosen(ctx, admin, notes)
	if err != nil || len(chosen) == 0 {
		return offsets, err
	}
	inFile := partitionsOfRows(offsets)
	for _, topic := range cli.SortedKeys(chosen) {
		if inFile[topic] == nil {
			return nil, fmt.Errorf("--topic %s: %s has no offsets of the group in that topic", topic, q.file)
		}
		if i := slices.IndexFunc(chosen[topic], func(p int32) bool { return !slices.Contains(inFile[topic], p) }); i >= 0 {
			return nil, fmt.Errorf("--topic %s:%d: %s has no offset of the group in that partition", topic, chosen[topic][i], q.file)
		}
	}
	var kept, left []offsetsfile.Offset
	for _, o := range offsets {
		if partitions, named := chosen[o.Topic]; named && (partitions == nil || slices.Contains(partitions, o.Partition)) {
			kept = append(kept, o)
		} else {
			left = append(left, o)
		}
	}
	omitted := partitionsOfRows(left)
	for _, topic := range cli.SortedKeys(omitted) {
		fmt.Fprintf(notes, "left out the rows of %s %v, which --topic does not name\n", cli.Printable(topic, ""), omitted[topic])
	}
	return kept, nil
}

// saveOffsets writes the file of --save-offsets. It replaces none, so that a repeated command can't destroy the way back, but accepts the
// one of a preview.
func (q *resetting) saveOffsets(moves []reset.Move) error {
	if q.saveTo == "" {
		return nil
	}
	var offsets []offsetsfile.Offset
	for _, m := range moves {
		o := offsetsfile.Offset{Topic: m.Topic, Partition: m.Partition, At: m.From}
		if m.From < 0 {
			o.At = m.Previous()
		}
		offsets = append(offsets, o)
	}
	text := offsetsfile.Format(offsets)
	f, err := os.OpenFile(q.saveTo, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	switch {
	case err == nil:
		_, err = f.WriteString(text)
		err = errors.Join(err, f.Sync(), f.Close())
	case errors.Is(err, fs.ErrExist) && hasText(q.saveTo, text):
		return nil
	case errors.Is(err, fs.ErrExist):
		err = fmt.Errorf("%s exists with other contents; name a new file", q.saveTo)
	}
	if err != nil {
		return fmt.Errorf("--save-offsets: %w; nothing was changed", err)
	}
	return nil
}

// hasText reports whether a regular file consists of a text. Reading a pipe or a terminal would block.
func hasText(name, text string) bool {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return false
	}
	old, err := os.ReadFile(name)
	return err == nil && string(old) == text
}
