package directories

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/troupe/troupe/wal"
)

// placementFile is a file in the first directory. Each line holds the records that were synced together:
//
//	checksum log directory log directory ...
//
// The checksum is the CRC-32C of the rest of the line, as eight hexadecimal digits. A directory is an id, or "-" if the log
// was removed or is in the first directory. The last record of a log counts. Only the last line can be torn. It is cut off.
const placementFile = "placement"

const removed = "-"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// placement records which logs are in other directories than the first one. It is safe for concurrent use.
type placement struct {
	disk  wal.Disk
	path  string
	fatal func(error) // is called when a sync fails

	mu     sync.Mutex
	synced *sync.Cond
	dirs   map[string]string // by log
	file   *os.File          // nil until the first record
	size   int64

	// next collects records while the previous ones are being written.
	next    *batch
	writing bool
	failed  error // of a sync: from then on, nobody knows what the file says
}

// batch holds records that are written and synced together.
type batch struct {
	fields []string // logs and their directories in turn
	done   bool
	err    error
}

func openPlacement(d wal.Disk, dir string, fatal func(error)) (*placement, error) {
	p := &placement{disk: d, path: filepath.Join(dir, placementFile), fatal: fatal, dirs: map[string]string{}, next: &batch{}}
	p.synced = sync.NewCond(&p.mu)
	text, err := os.ReadFile(p.path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		err = p.load(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("reading which logs are in which directory from %s: %w", p.path, err)
	}
	return p, nil
}

// load replays the records, and writes them to another file. So they are on the device even if a sync has failed before.
func (p *placement) load(text string) error {
	for rest := text; rest != ""; {
		line, after, whole := strings.Cut(rest, "\n")
		fields, ok := parseLine(line)
		if !ok || !whole {
			for l := range strings.Lines(after) {
				if _, ok := parseLine(strings.TrimSuffix(l, "\n")); ok {
					return fmt.Errorf("byte %d is corrupt: delete %s and start the node with all its data directories, in which "+
						"it then finds the logs", len(text)-len(rest), p.path)
				}
			}
			break
		}
		for i := 0; i < len(fields); i += 2 {
			p.set(fields[i], fields[i+1])
		}
		rest = after
	}
	return p.rewrite()
}

func (p *placement) set(log, dir string) {
	if dir == removed {
		delete(p.dirs, log)
	} else {
		p.dirs[log] = dir
	}
}

// formatLine returns a line with the given fields, which are logs and their directories in turn.
func formatLine(fields []string) string {
	text := strings.Join(fields, " ")
	return fmt.Sprintf("%08x %s\n", crc32.Checksum([]byte(text), castagnoli), text)
}

func parseLine(line string) (fields []string, ok bool) {
	sum, text, _ := strings.Cut(line, " ")
	fields = strings.Split(text, " ")
	return fields, len(fields)%2 == 0 && sum == fmt.Sprintf("%08x", crc32.Checksum([]byte(text), castagnoli))
}

// rewrite replaces the file by another one, without outdated records.
func (p *placement) rewrite() error {
	var b strings.Builder
	for log, dir := range p.dirs {
		b.WriteString(formatLine([]string{log, dir}))
	}
	next := p.path + ".new"
	if err := errors.Join(os.RemoveAll(next), os.WriteFile(next, []byte(b.String()), 0o640)); err != nil {
		return err
	}
	f, err := os.Open(next)
	if err != nil {
		return err
	}
	if err := errors.Join(p.disk.Sync(f), f.Close()); err != nil {
		return err
	}
	if err := p.disk.Rename(next, p.path); err != nil {
		return err
	}
	p.size = int64(b.Len())
	return p.open()
}

// open opens the file for writing, and creates it if necessary.
func (p *placement) open() (err error) {
	if p.file, err = os.OpenFile(p.path, os.O_CREATE|os.O_RDWR, 0o640); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(p.path))
	if err != nil {
		return err
	}
	return errors.Join(p.disk.Sync(dir), dir.Close())
}

// find returns the id of the directory in which a log is. ok is false for logs that are in the first directory, and for
// those that don't exist.
func (p *placement) find(log string) (dir string, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir, ok = p.dirs[log]
	return dir, ok
}

func (p *placement) empty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.dirs) == 0
}

// count returns the number of logs by directory.
func (p *placement) count() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	logs := map[string]int{}
	for _, dir := range p.dirs {
		logs[dir]++
	}
	return logs
}

// in returns the logs in a directory.
func (p *placement) in(dir string) (logs []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for log, at := range p.dirs {
		if at == dir {
			logs = append(logs, log)
		}
	}
	return logs
}

// record records the directory of a log, durably. After an error, the log is where it was.
func (p *placement) record(log, dir string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.next
	own.fields = append(own.fields, log, dir)
	for !own.done {
		if p.writing {
			p.synced.Wait()
			continue
		}
		p.next, p.writing = &batch{}, true
		p.mu.Unlock()
		err := p.write(own)
		p.mu.Lock()
		own.done, own.err, p.writing = true, err, false
		for i := 0; i < len(own.fields) && err == nil; i += 2 {
			p.set(own.fields[i], own.fields[i+1])
		}
		p.synced.Broadcast()
	}
	return own.err
}

// write writes and syncs a batch.
func (p *placement) write(b *batch) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("writing to %s which logs are in which directory: %w", p.path, err)
		}
	}()
	if p.failed != nil {
		return p.failed
	}
	if p.file == nil {
		if err := p.open(); err != nil {
			return err
		}
	}
	text := []byte(formatLine(b.fields))
	if _, err := p.disk.WriteAt(p.file, text, p.size); err != nil {
		return errors.Join(err, p.disk.Truncate(p.file, p.size))
	}
	if p.failed = p.disk.Sync(p.file); p.failed != nil {
		p.fatal(p.failed)
		return p.failed
	}
	p.size += int64(len(text))
	return nil
}

func (p *placement) close() {
	if p.file != nil {
		p.file.Close()
	}
}
