package log

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// shownEntry is a log entry in the output of log dump.
type shownEntry struct {
	Log    string `json:"log"`
	File   string `json:"file"`
	From   int64  `json:"from"`
	To     int64  `json:"to"` // exclusive
	Index  uint64 `json:"index"`
	Term   uint64 `json:"term"`
	Kind   string `json:"kind"`
	Offset int64  `json:"offset"` // of the first record; if there is none, the next offset to be assigned
	Next   int64  `json:"next_offset"`
	// LogStart is the new log start, in entries that advance it.
	LogStart *int64       `json:"log_start,omitempty"`
	Batches  []shownBatch `json:"batches,omitempty"`
	// Replay is set if the entry is only in the commit log. The next start writes it to File.
	Replay bool `json:"replay,omitempty"`
}

// shownBatch is a record batch in an entry.
type shownBatch struct {
	Offset        int64  `json:"offset"`
	Last          int64  `json:"last_offset"`
	Records       int32  `json:"records"`
	Bytes         int    `json:"bytes"`
	Compression   string `json:"compression"`
	LeaderEpoch   int32  `json:"leader_epoch"`
	Producer      int64  `json:"producer_id"`
	Epoch         int16  `json:"producer_epoch"`
	Sequence      int32  `json:"base_sequence"`
	MaxTimestamp  string `json:"max_timestamp"`
	Transactional bool   `json:"transactional,omitempty"`
	Control       bool   `json:"control,omitempty"`
	// Marker is the outcome of the transaction that a control batch ends: commit or abort.
	Marker   string        `json:"marker,omitempty"`
	Damage   string        `json:"damage,omitempty"`
	Contents []shownChange `json:"contents,omitempty"`
}

// shownChange is a record. In the metadata log its key is the kind of a change, and its value the change. Both may be
// null.
type shownChange struct {
	Offset int64           `json:"offset"`
	Key    *string         `json:"key"`
	Value  json.RawMessage `json:"value"`
}

func dumpCommand() *cobra.Command {
	var asJSON, records bool
	c := &cobra.Command{
		Use:   "dump DIR",
		Short: "Show the entries of logs, with their positions in the files",
		Long: "dump shows every entry of a log, or of every log in a data directory, with its byte range, kind, raft term, offsets and\n" +
			"batches, and reports corruption. The records of the cluster's metadata are shown as JSON, other records only with\n" +
			"--records.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		d := dumper{out: bufio.NewWriter(c.OutOrStdout()), asJSON: asJSON, pending: wal.ReadPendingReplay(args[0])}
		dirs, err := logDirs(args[0], d.pending)
		if err != nil {
			return err
		}
		for _, dir := range dirs {
			d.log = filepath.Base(dir)
			d.records = records || strings.HasPrefix(d.log, msg.MetadataTopicID.String())
			if err := d.dump(dir); err != nil {
				return adviseOnPermission(fmt.Errorf("dumping %s: %w", dir, err))
			}
		}
		if damage := d.pending.Damage; damage != nil {
			if err := d.printDamage(*damage); err != nil {
				return err
			}
		}
		if !asJSON {
			printCommitLogAdvice(d.out, d.pending, args[0])
		}
		if err := d.out.Flush(); err != nil {
			return err
		}
		if d.damaged {
			return damaged
		}
		return nil
	}
	cli.JSONFlag(c, &asJSON)
	c.Flags().BoolVar(&records, "records", false, "show the records of every log")
	return c
}

// dumper prints logs.
type dumper struct {
	out     *bufio.Writer // keeps its first error, so errors are not checked
	pending *wal.PendingReplay
	log     string
	asJSON  bool
	records bool
	damaged bool
}

func (d *dumper) dump(dir string) error {
	if !d.asJSON {
		fmt.Fprintf(d.out, "log %s\n", d.log)
	}
	damages, err := d.pending.Inspect(dir, func(e wal.Entry) error {
		shown := d.show(e)
		if d.asJSON {
			return json.NewEncoder(d.out).Encode(shown)
		}
		shown.print(d.out)
		return nil
	})
	for _, damage := range damages {
		if err := d.printDamage(damage); err != nil {
			return err
		}
	}
	return err
}

func (d *dumper) printDamage(damage wal.Damage) error {
	d.damaged = true
	if d.asJSON {
		return json.NewEncoder(d.out).Encode(showDamage(damage))
	}
	_, err := fmt.Fprintln(d.out, showDamage(damage))
	return err
}

var kindNames = map[wal.Kind]string{
	wal.KindEmpty: "empty", wal.KindRecords: "records", wal.KindMembers: "members", wal.KindLogStart: "log-start",
	wal.KindRemote: "manifest",
}

func (d *dumper) show(e wal.Entry) shownEntry {
	f := e.Frame
	s := shownEntry{
		Log: d.log, File: filepath.Base(e.File), From: e.From, To: e.To, Index: e.Index, Term: f.Term(),
		Kind: kindNames[f.Kind()], Offset: f.BaseOffset(), Next: f.NextOffset(), Replay: e.Replayed,
	}
	switch f.Kind() {
	case wal.KindRecords:
		s.Batches = d.batches(f.Payload())
	case wal.KindLogStart, wal.KindRemote:
		if p := f.Payload(); len(p) >= 8 {
			start := int64(binary.BigEndian.Uint64(p))
			s.LogStart = &start
		}
	}
	return s
}

// batches decodes the batches of an entry. If one can't be read, it is the last of the list and contains the reason.
func (d *dumper) batches(p []byte) []shownBatch {
	var all []shownBatch
	for len(p) > 0 {
		b, rest, err := record.Next(p)
		if err != nil {
			return append(all, shownBatch{Bytes: len(p), Damage: err.Error()})
		}
		shown := shownBatch{
			Offset: b.BaseOffset(), Last: b.LastOffset(), Records: b.Count(), Bytes: len(b), Compression: b.Compression().String(),
			LeaderEpoch: b.LeaderEpoch(), Producer: b.ProducerID(), Epoch: b.ProducerEpoch(), Sequence: b.BaseSequence(),
			MaxTimestamp: cli.RFC3339(time.UnixMilli(b.MaxTimestamp())), Transactional: b.Transactional(),
			Control: b.Control(),
		}
		switch {
		case b.Control():
			shown.addMarker(b)
		case d.records:
			shown.addContents(b)
		}
		all = append(all, shown)
		p = rest
	}
	return all
}

func (s *shownBatch) addMarker(b record.Batch) {
	m, err := b.Marker()
	switch {
	case err != nil:
		s.Damage = err.Error()
	case m.Commit:
		s.Marker = "commit"
	default:
		s.Marker = "abort"
	}
}

func (s *shownBatch) addContents(b record.Batch) {
	for r, err := range b.Records() {
		if err != nil {
			s.Damage = err.Error()
			return
		}
		one := shownChange{Offset: r.Offset, Value: asJSON(metadata.WithoutCredentials(r))}
		if r.Key != nil {
			key := string(r.Key)
			one.Key = &key
		}
		s.Contents = append(s.Contents, one)
	}
}

// AsJSON returns a value unchanged if it is JSON, and as a JSON string otherwise. The result does not share memory
// with value.
func asJSON(value []byte) json.RawMessage {
	switch {
	case value == nil:
		return json.RawMessage("null")
	case json.Valid(value):
		return bytes.Clone(value)
	}
	text, _ := json.Marshal(string(value)) // encoding a string can't fail
	return text
}

func (s shownEntry) print(w io.Writer) {
	fmt.Fprintf(w, "%s  bytes %d to %d  index %d  term %d  %s", s.File, s.From, s.To, s.Index, s.Term, s.Kind)
	switch {
	case s.LogStart != nil:
		fmt.Fprintf(w, "  to %d", *s.LogStart)
	case s.Next > s.Offset:
		fmt.Fprintf(w, "  offsets %d to %d", s.Offset, s.Next-1)
	}
	if s.Replay {
		fmt.Fprint(w, "  in the commit log: the next start replays it")
	}
	fmt.Fprintln(w)
	for _, b := range s.Batches {
		b.print(w)
	}
}

func (s shownBatch) print(w io.Writer) {
	if s.Records > 0 {
		fmt.Fprintf(w, "    batch  offsets %d to %d  %s  %d bytes  %s  leader epoch %d  to %s", s.Offset, s.Last,
			wording.Counted(s.Records, "record"), s.Bytes, s.Compression, s.LeaderEpoch, s.MaxTimestamp)
		if s.Producer >= 0 {
			fmt.Fprintf(w, "  producer %d epoch %d", s.Producer, s.Epoch)
		}
		if s.Sequence >= 0 {
			fmt.Fprintf(w, " from sequence %d", s.Sequence)
		}
		if s.Transactional && !s.Control {
			fmt.Fprint(w, "  transactional")
		}
		if s.Control {
			fmt.Fprintf(w, "  control  %s", s.Marker)
		}
		fmt.Fprintln(w)
	}
	for _, r := range s.Contents {
		key := "null"
		if r.Key != nil {
			key = *r.Key
		}
		fmt.Fprintf(w, "        %d  %s  %s\n", r.Offset, cli.Printable(key, ""), r.Value)
	}
	if s.Damage != "" {
		fmt.Fprintf(w, "    batch that can't be read: %s\n", s.Damage)
	}
}
