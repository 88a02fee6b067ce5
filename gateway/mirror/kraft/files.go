package kraft

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

const logDirectory = "__cluster_metadata-0"

// maxItemBytes limits a batch, and a line of a dump. Kafka writes batches of at most 8 MiB.
const maxItemBytes = 64 << 20

var (
	segmentName  = lazyregexp.New(`^(0\d{19})\.log$`)
	snapshotName = lazyregexp.New(`^(0\d{19})-\d{10}\.checkpoint$`)
)

// AddPath reads the metadata log's directory, the directory above it, one of its files, or a dump.
func (l *Log) AddPath(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return l.addFile(path)
	}
	if _, err := os.Stat(filepath.Join(path, logDirectory)); err == nil {
		path = filepath.Join(path, logDirectory)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	before, hasSnapshot := len(l.parts), false
	for _, e := range slices.Backward(entries) { // the newest first
		isSnapshot := snapshotName.MatchString(e.Name())
		if segmentName.MatchString(e.Name()) || isSnapshot && !hasSnapshot {
			if err := l.addFile(filepath.Join(path, e.Name())); err != nil {
				return err
			}
		}
		hasSnapshot = hasSnapshot || isSnapshot
	}
	if len(l.parts) == before {
		return fmt.Errorf("%s has no metadata log: want the directory %s, which a node in KRaft mode has in metadata.log.dir or in the "+
			"first of its log.dirs", path, logDirectory)
	}
	return nil
}

func (l *Log) addFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	p := &part{name: path}
	if m := segmentName.FindStringSubmatch(filepath.Base(path)); m != nil {
		p.start, p.end = number(m[1]), number(m[1])
	} else if m := snapshotName.FindStringSubmatch(filepath.Base(path)); m != nil {
		p.snapshot, p.end = true, number(m[1])
	} else {
		return l.AddDump(path, f)
	}
	err = p.readBatches(f)
	if errors.Is(err, record.ErrIncomplete) { // history notices if more is missing than the end of the log
		l.warn("%s ends inside a batch, as when it is copied during a write; that batch and any later ones are missing", path)
	} else if err != nil {
		return fmt.Errorf("reading %s as Kafka's metadata log: %w; copy %s again, or from another node", path, err, logDirectory)
	}
	l.parts = append(l.parts, p)
	return nil
}

// number parses digits. Too many yield the largest offset.
func number(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n
}

func (p *part) readBatches(from io.Reader) error {
	batches := bufio.NewScanner(from)
	batches.Buffer(nil, maxItemBytes)
	batches.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		b, _, err := record.Next(data)
		if len(data) == 0 || errors.Is(err, record.ErrIncomplete) && !atEOF {
			return 0, nil, nil
		}
		return len(b), b, err
	})
	for batches.Scan() {
		b := record.Batch(batches.Bytes())
		if err := p.addBatch(b); err != nil {
			return fmt.Errorf("the batch at offset %d: %w", b.BaseOffset(), err)
		}
	}
	return batches.Err()
}

// footerKey is the key of the control record that ends a snapshot: version 0 and type 4.
var footerKey = []byte{0, 0, 0, 4}

func (p *part) addBatch(b record.Batch) error {
	if err := errors.Join(b.CheckSum(), p.advance(b.BaseOffset(), b.LastOffset())); err != nil {
		return err
	}
	for r, err := range b.Records() {
		if err == nil && !b.Control() {
			err = p.addRecord(r.Offset, r.Value)
		}
		if err != nil {
			return err
		}
		p.sealed = b.Control() && bytes.Equal(r.Key, footerKey)
	}
	return nil
}

// advance notes the next batch. The offsets inside a snapshot are not those of the log.
func (p *part) advance(first, last int64) error {
	if p.snapshot || p.excerpt {
		return nil
	}
	if first != p.end {
		return fmt.Errorf("got offset %d, want %d", first, p.end)
	}
	p.end = last + 1
	return nil
}

// addRecord decodes a value: the version of its frame, its type and its version as varints, and then its fields in the flexible encoding.
func (p *part) addRecord(offset int64, value []byte) error {
	r := kbin.Reader{Src: value}
	frame, kind, version := r.Uvarint(), recordType(r.Uvarint()), r.Uvarint()
	if frame != 1 {
		return errors.New("it has a record that is no metadata record")
	}
	c := change{kind: kind, offset: offset}
	switch k := &c.credential; kind {
	case credentialSet, credentialRemoved:
		k.User, k.Mechanism = r.CompactString(), msg.ScramMechanism(r.Int8())
		if kind == credentialSet {
			k.Salt, k.StoredKey, k.ServerKey = bytes.Clone(r.CompactBytes()), bytes.Clone(r.CompactBytes()), bytes.Clone(r.CompactBytes())
			k.Iterations = r.Int32()
		}
	case transactionBegun, transactionEnded, transactionAborted:
	default:
		return nil
	}
	if !r.Ok() || version != 0 {
		return fmt.Errorf("a record of type %d is malformed or too new: got version %d, want 0", kind, version)
	}
	p.changes = append(p.changes, c)
	return nil
}
