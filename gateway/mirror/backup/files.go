package backup

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/troupe/troupe/wal/record"
)

// backupFile describes the other files of a backup, and is written last.
const backupFile = "backup.json"

// backupVersion is the version of this format.
const backupVersion = 1

// maxBackupFile is the size at which the next file is begun.
const maxBackupFile = 256 << 20

// backupIndex is the content of backup.json. Sum is the CRC-32C of Backup as it is written.
type backupIndex struct {
	Version int             `json:"version"`
	Sum     uint32          `json:"crc32c"`
	Backup  json.RawMessage `json:"backup"`
}

// Backup describes a backup.
type Backup struct {
	Topic      string            `json:"topic"`
	Created    time.Time         `json:"created"`
	Configs    map[string]string `json:"configs"`
	Partitions []Partition       `json:"partitions"`
	// Inherited has the configs that were in effect without being set for the topic. It and Cluster, which is the id of the topic's
	// cluster, are missing in backups of earlier releases.
	Inherited map[string]string `json:"inherited_configs,omitempty"`
	Cluster   string            `json:"cluster,omitempty"`
	// Groups is missing in backups of earlier releases.
	Groups []Group `json:"groups,omitempty"`
	// ShareGroups are apart from them, as earlier releases would restore them as consumer groups.
	ShareGroups []ShareGroup `json:"share_groups,omitempty"`
	// Schemas is nil in backups of earlier releases, which also ignore it.
	Schemas *Schemas `json:"schemas,omitempty"`
}

// Partition describes the records of a partition, which have the offsets from Start up to but not including End.
type Partition struct {
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
	Records   int64  `json:"records"`
	Files     []File `json:"files"`
}

func (p *Partition) clone() Partition {
	c := *p
	c.Files = slices.Clone(p.Files)
	return c
}

// File describes a file with record batches.
type File struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	Sum   uint32 `json:"crc32c"`
}

// Bytes returns the size of the files with records.
func (b *Backup) Bytes() (n int64) {
	for _, p := range b.Partitions {
		n += p.bytes()
	}
	return n
}

func (p *Partition) bytes() (n int64) {
	for _, f := range p.Files {
		n += f.Bytes
	}
	return n
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// write writes backup.json, durably.
func (b *Backup) write(dir string) error {
	text, err := json.Marshal(b)
	if err != nil {
		return err
	}
	text, err = json.Marshal(backupIndex{backupVersion, crc32.Checksum(text, castagnoli), text})
	if err != nil {
		return err
	}
	path := filepath.Join(dir, backupFile)
	f, err := os.OpenFile(path+".tmp", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Open reads the description of a backup, and verifies the checksums of all its files.
func Open(dir string) (*Backup, error) {
	b, err := readBackup(dir)
	if err != nil {
		return nil, err
	}
	for _, p := range b.Partitions {
		for _, f := range p.Files {
			if err := f.check(dir); err != nil {
				return nil, err
			}
		}
	}
	return b, nil
}

// readBackup reads backup.json.
func readBackup(dir string) (*Backup, error) {
	path := filepath.Join(dir, backupFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s has no %s: it is no backup, or one that was not completed", dir, backupFile)
	}
	if err != nil {
		return nil, err
	}
	var index backupIndex
	if err := json.Unmarshal(text, &index); err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	if index.Version != backupVersion {
		return nil, fmt.Errorf("%s has version %d, and this release knows version %d: use a newer one", path, index.Version, backupVersion)
	}
	if crc32.Checksum(index.Backup, castagnoli) != index.Sum {
		return nil, fmt.Errorf("%s is corrupt: its checksum does not match", path)
	}
	var b Backup
	if err := json.Unmarshal(index.Backup, &b); err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	return &b, nil
}

// check reads a file and compares it with what the backup says of it.
func (f *File) check(dir string) error {
	path := filepath.Join(dir, filepath.Base(f.Name))
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the backup is incomplete: %s is missing", path)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	sum := crc32.New(castagnoli)
	n, err := io.Copy(sum, file)
	switch {
	case err != nil:
		return fmt.Errorf("reading %s: %w", path, err)
	case n != f.Bytes:
		return fmt.Errorf("the backup is corrupt: %s has %d bytes instead of %d", path, n, f.Bytes)
	case sum.Sum32() != f.Sum:
		return fmt.Errorf("the backup is corrupt: the checksum of %s does not match", path)
	}
	return nil
}

// eachBatchOfFile calls visit for the batches of a backup's file. A batch is valid until visit returns.
func eachBatchOfFile(path string, visit func(record.Batch) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	window := make([]byte, 0, 4<<20)
	for {
		n, err := io.ReadFull(f, window[len(window):cap(window)])
		window = window[:len(window)+n]
		end := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !end {
			return err
		}
		rest := window
		for len(rest) > 0 {
			b, after, err := record.Next(rest)
			if err != nil && end {
				return fmt.Errorf("%s has something else than record batches: %w", path, err)
			}
			if err != nil {
				break
			}
			if err := visit(b); err != nil {
				return err
			}
			rest = after
		}
		if end {
			return nil
		}
		if len(rest) == cap(window) { // the batch is larger than the window
			window = append(make([]byte, 0, 2*cap(window)), rest...)
			continue
		}
		window = window[:copy(window[:cap(window)], rest)]
	}
}

// backupWriter writes the files of one partition. p describes them after each write.
type backupWriter struct {
	dir  string
	p    *Partition
	file *os.File // the last one, or nil after finish
	out  *bufio.Writer
}

// write appends a batch, and begins the next file if the last one is full.
func (w *backupWriter) write(batch []byte) (err error) {
	flags := os.O_WRONLY | os.O_APPEND
	if n := len(w.p.Files); n == 0 || w.p.Files[n-1].Bytes+int64(len(batch)) > maxBackupFile {
		if err := w.finish(); err != nil {
			return err
		}
		w.p.Files = append(w.p.Files, File{Name: fmt.Sprintf("%d-%05d.batches", w.p.Partition, n)})
		flags |= os.O_CREATE | os.O_EXCL
	}
	last := &w.p.Files[len(w.p.Files)-1]
	if w.file == nil {
		if w.file, err = os.OpenFile(filepath.Join(w.dir, last.Name), flags, 0o640); err != nil {
			return err
		}
		w.out = bufio.NewWriterSize(w.file, 256<<10)
	}
	last.Bytes, last.Sum = last.Bytes+int64(len(batch)), crc32.Update(last.Sum, castagnoli, batch)
	_, err = w.out.Write(batch)
	return err
}

// finish makes the last file durable, and closes it.
func (w *backupWriter) finish() error {
	if w.file == nil {
		return nil
	}
	err := errors.Join(w.out.Flush(), w.file.Sync(), w.file.Close())
	w.file, w.out = nil, nil
	return err
}

// revert removes what was written since the partition was like to. The last file must be closed.
func (w *backupWriter) revert(to Partition) error {
	written, n := w.p.Files, len(to.Files)
	*w.p = to.clone()
	for _, f := range written[n:] {
		if err := os.Remove(filepath.Join(w.dir, f.Name)); err != nil {
			return err
		}
	}
	if n == 0 || written[n-1] == to.Files[n-1] {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(w.dir, to.Files[n-1].Name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(to.Files[n-1].Bytes), f.Sync(), f.Close())
}
