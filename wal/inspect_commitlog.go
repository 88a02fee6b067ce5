package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
)

// PendingReplay is what the next start of a data directory would replay from its commit log. It has only the appends that the segments
// lack, so it is empty unless the machine went down.
type PendingReplay struct {
	// Damage is set if the journal, the commit log or the format file is unusable, and Corrupt if a repair changes that. The logs in
	// Affected may then lack acknowledged entries or votes.
	Damage   *Damage
	Corrupt  bool
	Affected []string
	// Denied is set instead of Damage if this user may not read the journal or the commit log.
	Denied error

	data   string
	known  *journal                // nil if it can't be read
	latest latestJournal           // what a running node has made of known
	disks  map[string]replayedDisk // by log
	points map[string]position     // the recovery points after the replay
}

// DataDirectoryOf returns the data directory that has the log in dir, and the log's name. For any other directory it returns that and "".
func DataDirectoryOf(dir string) (data, log string) {
	abs, err := filepath.Abs(dir)
	if _, missing := os.Stat(filepath.Join(dir, partitionsDir)); missing == nil || err != nil {
		return dir, ""
	}
	if resolved, err := filepath.EvalSymlinks(abs); err == nil && filepath.Base(filepath.Dir(abs)) != partitionsDir {
		abs = resolved
	}
	if parent := filepath.Dir(abs); filepath.Base(parent) == partitionsDir {
		return filepath.Dir(parent), filepath.Base(abs)
	}
	return dir, ""
}

// ReadPendingReplay reads the commit log for a data directory, or for the directory of one log in it. It takes no lock and changes
// nothing, so the node may be running.
func ReadPendingReplay(dir string) *PendingReplay {
	data, only := DataDirectoryOf(dir)
	return readPendingReplay(realDisk{}, data, only)
}

func readPendingReplay(d Disk, data, only string) *PendingReplay {
	p := &PendingReplay{data: data, disks: map[string]replayedDisk{}, points: map[string]position{}}
	known, err := peekJournal(data)
	format, formatErr := readFormat(data)
	switch {
	case errors.Is(err, os.ErrPermission):
		p.Denied = err
	case errors.Is(formatErr, ErrVersion):
		p.Damage = fileDamage(data, formatFile, formatErr)
	case formatErr != nil && lacksJournal(known.path): // no data directory
	case errors.Is(err, ErrJournalCorrupt):
		p.Damage, p.Corrupt = fileDamage(data, journalFile, err), true
		p.known, _ = salvageJournal(data) // the caller gets the error when it lists the logs
		p.Affected = p.known.entries.names()
		_ = p.collect(d, data, only, &p.known.entries) // all logs are affected already
	case err == nil:
		p.known = known
		p.inspectCommitLog(d, only)
		if p.Damage == nil && errors.Is(formatErr, ErrFormatCorrupt) {
			p.Damage, p.Corrupt = fileDamage(data, formatFile, formatErr), true
		}
	case format == commitLogFormatText || format == tieredFormatText || !errors.Is(err, os.ErrNotExist):
		p.Damage = fileDamage(data, journalFile, err)
	}
	return p
}

// inspectCommitLog reads the commit log that the journal refers to, if any.
func (p *PendingReplay) inspectCommitLog(d Disk, only string) {
	before, data := p.known, p.data
	if before.entries.commit.salt == 0 {
		return
	}
	// A running node completes the cycle that was being written, and overwrites others only after it has moved the mark. So the commit
	// log is corrupt only if it fails twice at the same place, with the same mark.
	mark := before.entries.commit
	err := p.collect(d, data, only, &before.entries)
	if errors.Is(err, os.ErrPermission) {
		p.Denied = err
		return
	}
	if err != nil {
		if again := readCommitLog(d, data, mark, func(committed) error { return nil }); again == nil || again.Error() != err.Error() {
			err = nil
		}
	}
	for name := range p.points { // before the journal is read: an installation changes that before it removes its file
		if isBeingInstalled(data, name) {
			p.drop(name)
		}
	}
	after, _ := peekJournal(data)
	now := after.entries.commit
	for name := range p.points {
		if e, _ := after.lookup(name); now.salt != mark.salt || e.generation != before.entries.byName[name].generation {
			p.drop(name)
		}
	}
	if err != nil && now.salt == mark.salt && now.first == mark.first {
		p.Damage, p.Corrupt = fileDamage(data, commitLogFile, err), errors.Is(err, ErrCommitLogCorrupt)
		p.Affected = logsWithGeneration(&before.entries)
	}
}

// peekJournal reads the journal of a data directory, without cutting off a torn end. The result can't be written, and is never nil.
func peekJournal(dir string) (*journal, error) {
	j := &journal{disk: discardingDisk{}, path: filepath.Join(dir, journalFile), magic: journalMagic, entries: newJournalEntries()}
	if err := checkJournalExists(dir); err != nil {
		return j, err
	}
	text, err := readJournalFile(dir)
	if err == nil {
		err = j.load(text)
	}
	if err != nil {
		err = fmt.Errorf("reading the journal %s: %w", j.path, err)
	}
	return j, err
}

// discardingDisk ignores the changes that loading a journal makes.
type discardingDisk struct{ Disk }

func (discardingDisk) WriteAt(_ *os.File, p []byte, _ int64) (int, error) { return len(p), nil }
func (discardingDisk) Truncate(*os.File, int64) error                     { return nil }
func (discardingDisk) Sync(*os.File) error                                { return nil }

// isBeingInstalled reports whether received files are taking the place of a log. Nothing is replayed into it then.
func isBeingInstalled(data, name string) bool {
	_, err := os.Stat(filepath.Join(data, incomingDir, name+installSuffix))
	return err == nil
}

// collect keeps the appends that replay would write and the segments lack, of all logs or only of one.
func (p *PendingReplay) collect(d Disk, data, only string, known *journalEntries) error {
	logs, segments := known.replayedLogs(), segmentComparer{open: map[string]*os.File{}}
	defer segments.close()
	return readCommitLog(d, data, known.commit, func(a committed) error {
		l := logs[a.generation]
		if l == nil || only != "" && l.name != only || !l.needs(data, &a) {
			return nil
		}
		has, err := segments.has(segmentPath(filepath.Join(data, partitionsDir, l.name), a.end.file), &a)
		if err != nil { // replay skips a missing file, and the inspection reports any other error
			return nil
		}
		if l.durable.file == a.end.file && l.durable.pos == a.start() {
			l.durable = a.end
		}
		p.points[l.name] = l.durable
		if !has {
			p.add(l.name, a)
		}
		return nil
	})
}

func (p *PendingReplay) add(name string, a committed) {
	d := p.disks[name]
	if d.lacking == nil {
		d.lacking = map[string][]committed{}
		p.disks[name] = d
	}
	file := segmentName(a.end.file)
	a.entries = bytes.Clone(a.entries)
	d.lacking[file] = append(d.lacking[file], a)
}

func (p *PendingReplay) drop(name string) {
	delete(p.disks, name)
	delete(p.points, name)
}

// fileDamage describes the error about a file that all logs of a data directory share, without its advice.
func fileDamage(data, file string, cause error) *Damage {
	d := &Damage{File: filepath.Join(data, file), Reason: cause.Error()}
	for _, advice := range []error{ErrCommitLogCorrupt, ErrJournalCorrupt, ErrFormatCorrupt} {
		d.Reason = strings.TrimSuffix(d.Reason, ": "+advice.Error())
	}
	if info, err := os.Stat(d.File); err == nil {
		d.To = info.Size()
	}
	return d
}

// logsWithGeneration returns the names of the logs that may have appends in the commit log, in order.
func logsWithGeneration(known *journalEntries) (names []string) {
	for _, l := range known.replayedLogs() {
		names = append(names, l.name)
	}
	slices.Sort(names)
	return names
}

// segmentComparer compares appends with their segments, of which it keeps some open.
type segmentComparer struct {
	open map[string]*os.File
	buf  []byte
}

// has reports whether the segment at path has the bytes of an append.
func (c *segmentComparer) has(path string, a *committed) (bool, error) {
	f := c.open[path]
	if f == nil {
		if len(c.open) >= tailLimit() {
			c.close()
		}
		var err error
		if f, err = os.Open(path); err != nil {
			return false, err
		}
		c.open[path] = f
	}
	c.buf = slices.Grow(c.buf[:0], len(a.entries))[:len(a.entries)]
	n, _ := f.ReadAt(c.buf, a.start())
	return bytes.Equal(c.buf[:n], a.entries), nil
}

func (c *segmentComparer) close() {
	for _, f := range c.open {
		f.Close()
	}
	clear(c.open)
}

// replayedDisk reads the segments of one log as they are after the replay. Its zero value reads them as they are.
type replayedDisk struct {
	realDisk
	lacking map[string][]committed // by the segment's name, in the order of their positions
}

// size returns the length that a segment of n bytes has after the replay.
func (d replayedDisk) size(path string, n int64) int64 {
	if all := d.lacking[filepath.Base(path)]; len(all) > 0 {
		return max(n, all[len(all)-1].end.pos)
	}
	return n
}

// between returns the lacking appends that overlap a range of a segment's bytes.
func (d replayedDisk) between(path string, from, to int64) []committed {
	all := d.lacking[filepath.Base(path)]
	all = all[sort.Search(len(all), func(i int) bool { return all[i].end.pos > from }):]
	return all[:sort.Search(len(all), func(i int) bool { return all[i].start() >= to })]
}

func (d replayedDisk) ReadAt(f *os.File, p []byte, off int64) (int, error) {
	n, err := d.realDisk.ReadAt(f, p, off)
	if errors.Is(err, io.EOF) {
		longer := int(min(int64(len(p)), d.size(f.Name(), off+int64(n))-off))
		clear(p[n:longer])
		if n = longer; n == len(p) {
			err = nil
		}
	}
	for _, a := range d.between(f.Name(), off, off+int64(n)) {
		from := max(a.start(), off)
		copy(p[from-off:n], a.entries[from-a.start():])
	}
	return n, err
}
