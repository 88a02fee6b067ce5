package kraft

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
)

// The patterns are not anchored, since docker and kubectl may prefix each line.
var (
	segmentLine  = lazyregexp.New(`(?:Log s|S)tarting offset: (\d+)`)
	snapshotLine = lazyregexp.New(`Snapshot end offset: (\d+)|KRaft bootstrap snapshot`)
	batchLine    = lazyregexp.New(`baseOffset: (\d+) lastOffset: (\d+)`)
	recordLine   = lazyregexp.New(`\| offset: (\d+)`)
)

var dumpedTypes = map[string]recordType{
	"USER_SCRAM_CREDENTIAL_RECORD": credentialSet, "REMOVE_USER_SCRAM_CREDENTIAL_RECORD": credentialRemoved,
	"BEGIN_TRANSACTION_RECORD": transactionBegun, "END_TRANSACTION_RECORD": transactionEnded,
	"ABORT_TRANSACTION_RECORD": transactionAborted,
}

// dump is the state while the output of kafka-dump-log is read.
type dump struct {
	log  *Log
	name string
	part *part
	// offset is that of the next record. With --skip-record-metadata, only batches have theirs.
	offset int64
	// inBatch is set once the part has had the line of a batch, and decoded once any has had a record.
	inBatch, decoded bool
}

// AddDump reads the output of kafka-dump-log --cluster-metadata-decoder for any number of files, in UTF-8 or, as PowerShell saves it, in
// UTF-16. Other lines, such as the JVM's warnings, are skipped.
func (l *Log) AddDump(name string, from io.Reader) error {
	d := dump{log: l, name: name}
	lines := bufio.NewScanner(transform.NewReader(from, unicode.BOMOverride(transform.Nop)))
	lines.Buffer(nil, maxItemBytes)
	for n := 1; lines.Scan(); n++ {
		if err := d.readLine(lines.Text()); err != nil {
			return fmt.Errorf("%s, line %d: %w; save the whole output of kafka-dump-log again", name, n, err)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	if !d.decoded {
		return fmt.Errorf("%s has no metadata records: want the output of kafka-dump-log with --cluster-metadata-decoder, or the "+
			"directory %s with its files under their own names", name, logDirectory)
	}
	return nil
}

func (d *dump) begin(p part) {
	p.name = d.name
	d.part, d.inBatch = &p, false
	d.log.parts = append(d.log.parts, d.part)
}

func (d *dump) readLine(line string) error {
	if at := strings.Index(line, `{"type":"`); at >= 0 { // first, as a record may contain any text
		return d.readRecord(line[:at], line[at:])
	}
	if strings.Contains(line, "isvalid: false") || strings.Contains(line, "payload: Error at") {
		return errors.New("the tool has found a corrupt batch, or is too old for a record")
	}
	if m := segmentLine.FindStringSubmatch(line); m != nil {
		d.begin(part{start: number(m[1]), end: number(m[1])})
	} else if m := snapshotLine.FindStringSubmatch(line); m != nil {
		d.begin(part{snapshot: true, end: number(m[1])})
	} else if m := batchLine.FindStringSubmatch(line); m != nil && d.part != nil {
		// The footer is the only control batch after a snapshot's records. Its own line is missing with --skip-record-metadata.
		d.part.sealed = d.inBatch && strings.Contains(line, "isControl: true")
		d.offset, d.inBatch = number(m[1]), true
		return d.part.advance(d.offset, number(m[2]))
	}
	return nil
}

func (d *dump) readRecord(head, payload string) error {
	if d.part == nil {
		d.begin(part{})
	}
	d.part.excerpt = d.part.excerpt || !d.inBatch
	if m := recordLine.FindStringSubmatch(head); m != nil {
		d.offset = number(m[1])
	}
	c := change{offset: d.offset}
	d.offset, d.decoded = d.offset+1, true
	name, _, _ := strings.Cut(strings.TrimPrefix(payload, `{"type":"`), `"`)
	c.kind = dumpedTypes[name]
	var r struct {
		Data struct {
			Name string `json:"name"`
			msg.ScramCredential
		} `json:"data"`
	}
	// A wrapped line may end inside the type, so all records must be whole. The decoder's error could quote a key.
	if !json.Valid([]byte(payload)) || c.kind != 0 && json.Unmarshal([]byte(payload), &r) != nil {
		return errors.New("the record is cut off, wrapped or edited")
	}
	if c.kind == 0 {
		return nil
	}
	c.credential = r.Data.ScramCredential
	c.credential.User = r.Data.Name
	if c.kind == credentialSet && strings.ContainsAny(r.Data.Name, "?\uFFFD") {
		d.log.warn("the name of user %q may have lost characters in the dump: run kafka-dump-log with LC_ALL=C.UTF-8", r.Data.Name)
	}
	d.part.changes = append(d.part.changes, c)
	return nil
}
