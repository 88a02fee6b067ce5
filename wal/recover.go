package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// recovery determines the content of a log. What the journal says is durable is trusted unless a file contradicts it.
// Everything after that is read and verified, and cut off at the first invalid entry.
type recovery struct {
	*Log
	files     logFiles
	judge     judge
	hasDamage bool // damage was found, so nothing may be cut any more
	// isAmbiguous is set if only the right manifest could tell which records of the files belong to the log.
	isAmbiguous bool
}

// recoverLog recovers the log with that name, or creates it.
func recoverLog(s *Store, name string) (*Log, error) {
	dir := filepath.Join(s.opts.Dir, partitionsDir, name)
	l := &Log{store: s, name: name, dir: dir, syncs: &logSyncs{name: name}}
	l.writer = tailWriter{store: s, dir: dir}
	l.states.log = l
	l.damage = &damageList{log: func(d Damage) {
		s.log.Error().Str("log", name).Str("file", d.File).Int64("from", d.From).Int64("to", d.To).Uint64("index", d.FirstIndex).
			Str("reason", d.Reason).
			Msg("the log is corrupt: another replica restores it; without one, stop the node and run `troupe log repair` on its " +
				"data directory")
		if s.opts.Damaged != nil {
			s.opts.Damaged(name, d)
		}
	}}
	k := s.journal.open(name)
	l.state, l.owner, l.opening = k.state, k.owner, k.openings
	r := &recovery{Log: l}
	r.judge = judge{dir: dir, point: k.recoveryPoint, file: &l.tail, endsAt: r.cuts, report: r.addFault}
	if err := r.run(); err != nil {
		return nil, err
	}
	return l, nil
}

func (r *recovery) run() (err error) {
	switch _, err := os.Stat(r.dir); {
	case errors.Is(err, os.ErrNotExist) && r.judge.wasDurable(1):
	case errors.Is(err, os.ErrNotExist):
		if err := os.Mkdir(r.dir, 0o750); err != nil {
			return err
		}
		r.dirChanged, r.isNew = true, true
	case err != nil:
		return err
	default:
		if r.files, err = listLog(r.dir); err != nil {
			return err
		}
	}
	m, err := readLogManifest(r.dir, &r.files)
	if errors.Is(err, ErrVersion) {
		return fmt.Errorf("reading the manifest of %s: %w", r.dir, err)
	}
	if err != nil {
		m, r.isAmbiguous = r.judge.withoutManifest(err), len(r.files.rewritten) > 0
	}
	for _, name := range r.files.rest {
		if err := os.Remove(filepath.Join(r.dir, name)); err != nil {
			return err
		}
	}
	r.recoverListed(&m)
	if err := r.recoverUnlisted(); err != nil {
		return err
	}
	if r.isAmbiguous {
		r.hideFiles()
	}
	if err := r.deleteReplaced(); err != nil {
		return err
	}
	r.terms = r.termsFrom(r.Reader().span(0).seg)
	if err := r.recoverAborted(); err != nil {
		return err
	}
	r.recoverStates()
	if r.hasDamage {
		r.failed, r.damage.atRecovery = &DamagedError{r.damage.list()[0]}, true
	}
	return nil
}

// cuts reports whether the log is cut at a fault.
func (r *recovery) cuts(f fault) bool { return f.torn && !r.hasDamage }

// addFault records a fault as damage. A file that overlaps the next one was cut by a truncation or a fork, which the manifest must list.
func (r *recovery) addFault(f fault) {
	r.isAmbiguous = r.isAmbiguous || f.following != 0 && f.following < f.missing
	r.addDamage(f.Damage)
}

// hideFiles leaves the log as if its directory were missing, so that no reader takes a part of it for the whole.
func (r *recovery) hideFiles() {
	last := r.tail.last
	r.head, r.terms = logHead{first: 1}, nil
	r.setSealed(nil)
	r.tail = newSpanBuilder(newSegment(r.dir, 1, 1, 0, r.store.opts.Now()), 0)
	r.tail.last = max(last, 1)
}

// addDamage records damage. Nothing is cut after that.
func (r *recovery) addDamage(d Damage) {
	r.hasDamage = true
	r.damage.add(d)
}

// recoverListed takes the sealed segments from the manifest. They were durable when it was written.
func (r *recovery) recoverListed(m *logManifest) {
	r.head, r.terms, r.unlisted = m.head, m.terms, m.unlisted
	r.manifest.stored = m.stored
	r.setSealed(m.files)
	for i := range m.files {
		sp := &m.files[i]
		info, err := os.Stat(sp.seg.path())
		if err != nil {
			r.addDamage(damageAt(sp.seg, 0, sp.end, sp.seg.first, err))
			continue
		}
		r.judge.checkSize(sp, info.Size(), func() uint64 {
			sp.points = loadPoints(sp.seg)
			return indexAt(r.store, sp, info.Size())
		})
	}
	r.judge.passListed(m, r.store.opts.Now())
}

// recoverUnlisted recovers the files after the listed ones, and creates a tail if there are none.
func (r *recovery) recoverUnlisted() error {
	list, err := r.deleteRemoved()
	if err != nil {
		return err
	}
	leftOver, err := r.judge.checkUnlisted(list, func(number, first, next uint64) (bool, error) {
		if number != list[0] {
			r.sealScanned()
		}
		return r.recoverSegment(number, first, next)
	})
	if err != nil {
		return err
	}
	if len(list) > 0 || r.hasDamage {
		return r.removeFrom(leftOver)
	}
	seg, err := r.createSegment(r.unlisted, r.tail.last+1, r.tail.next)
	if err != nil {
		return err
	}
	r.setTail(seg)
	return nil
}

// deleteRemoved deletes files that were removed from the log and those that belong to no segment, and returns the
// segments that the manifest doesn't list.
func (r *recovery) deleteRemoved() (list []uint64, err error) {
	have := map[uint64]bool{}
	for i := range r.sealed {
		if seg := r.sealed[i].seg; !seg.rewritten {
			have[seg.number] = true
		}
	}
	older, list := r.files.splitAt(r.unlisted)
	for _, number := range list {
		have[number] = true
	}
	for _, number := range older {
		if !have[number] {
			if err := os.Remove(segmentPath(r.dir, number)); err != nil {
				return nil, err
			}
		}
	}
	for _, number := range r.files.indexes {
		if !have[number] {
			if err := os.Remove(segmentPath(r.dir, number) + indexSuffix); err != nil {
				return nil, err
			}
		}
	}
	if r.files.hasManifest && r.files.hasHead { // left over from format 1
		return list, os.Remove(filepath.Join(r.dir, headFile))
	}
	return list, nil
}

// deleteReplaced deletes rewritten segments that the manifest doesn't list.
func (r *recovery) deleteReplaced() error {
	if len(r.files.rewritten) == 0 || r.hasDamage {
		return nil
	}
	have := map[string]bool{}
	for i := range r.sealed {
		have[r.sealed[i].seg.name()] = true
	}
	for _, name := range r.files.rewritten {
		if !have[strings.TrimSuffix(name, indexSuffix)] {
			if err := os.Remove(filepath.Join(r.dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeFrom removes files after the end of the valid entries, beyond the recovery point. It starts with the last one,
// so that a crash leaves no gap.
func (r *recovery) removeFrom(list []uint64) error {
	for i := len(list) - 1; i >= 0; i-- {
		path := segmentPath(r.dir, list[i])
		err := errors.Join(ignoreMissing(os.Remove(path+indexSuffix)), removeAborted(path), os.Remove(path))
		if err != nil {
			return err
		}
		r.dirChanged = true
	}
	return nil
}

// sealScanned adds the segment that was just recovered to the sealed ones. It isn't the last one.
func (r *recovery) sealScanned() {
	sp := r.tail.span
	sp.seg.sum.Store(r.tail.checksum())
	sp.recent = nil
	r.addSealed(sp)
}

// recoverSegment recovers one file, which begins with the entry at first, into r.tail. next is the number of the next
// file, or 0 for the last one. It reports whether the file was cut, which makes the files after it invalid.
func (r *recovery) recoverSegment(number, first, next uint64) (cut bool, err error) {
	f, err := os.OpenFile(segmentPath(r.dir, number), os.O_RDWR, 0)
	if err != nil {
		return false, err
	}
	info, err := f.Stat()
	var size, durable int64
	if err == nil {
		durable = r.judge.durableEnd(number, info.Size())
		size = endOfData(f, min(durable, info.Size()), info.Size())
	}
	if err == nil && size > durable {
		f, err = r.uncacheSegment(f, durable, size)
	}
	h := newHandle(f)
	defer h.release()
	if err != nil {
		return false, err
	}
	r.dirChanged = r.dirChanged || durable == 0 && !r.store.clean // the file's name may not have been synced
	seg := newSegment(r.dir, number, first, r.tail.next, info.ModTime())
	r.tail = newSpanBuilder(seg, r.tail.lastTerm)
	r.sidecar = sidecar{disk: r.store.disk, seg: seg}
	if durable < size || !r.recoverFromSummary(size, next) {
		cut, err = r.recoverByScan(f, size, durable, next)
		if err == nil && !cut && r.judge.checkEmptied(next) {
			cut, err = true, r.cutTornEnd(f, 0, 0)
		}
		if err == nil && (cut || size > durable) && !r.hasDamage {
			r.unsyncedFiles = append(r.unsyncedFiles, h.acquire())
		}
	}
	if err == nil && !cut && next == 0 && !r.hasDamage && info.Size() > r.tail.end { // space that was allocated in advance
		err = r.store.disk.Truncate(f, r.tail.end)
	}
	r.freeLeftReservation(f)
	return cut, err
}

// recoverFromSummary uses the sidecar of a file that was completely durable, if it agrees with the file and its
// neighbours.
func (r *recovery) recoverFromSummary(size int64, next uint64) bool {
	g := &r.tail
	sum, ok := readSummary(g.seg)
	if !ok || sum.end != size || size == 0 || sum.last < g.seg.first || !r.judge.offsetUnknown && sum.base != g.next {
		return false
	}
	whole := span{seg: g.seg, end: sum.end, last: sum.last, next: sum.next, maxTS: sum.maxTS}
	if next != 0 && nextNumber(&whole) != next {
		return false
	}
	g.seg.base, g.seg.created = sum.base, sum.created.UnixMilli()
	if next == 0 {
		if whole.points, ok = readPoints(&whole); !ok {
			return false
		}
		last := whole.points[len(whole.points)-1]
		g.sincePoint = size - last.pos
		r.sidecar.keepPoints(len(whole.points))
	}
	g.span, g.sum, g.hasSum = whole, sum.sum, sum.sum != 0
	for _, t := range sum.terms {
		r.addTerm(t)
	}
	if len(r.terms) > 0 {
		g.lastTerm = r.terms[len(r.terms)-1].term
	}
	r.judge.offsetUnknown = false
	return true
}

// recoverStates keeps the states up to the end of the log and removes later ones, because their indexes will be used
// again for different entries.
func (r *recovery) recoverStates() {
	r.states.kept, r.states.marked = r.files.states, r.files.stateMark
	if !r.hasDamage {
		r.states.dropAfter(r.tail.last)
		r.states.markNewest()
	}
}
