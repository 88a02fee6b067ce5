package wal

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Repairer repairs the logs of a data directory that no process uses. A repair drops the damaged entries: entries without
// records take their places, so that the other ones keep their indexes and offsets. The files that are intact are linked
// into a new directory, which then takes the log's place (repair_swap.go). So a crash leaves the log as it was, or repaired.
//
// Offsets are used again only if the end of the log is missing, and with it any trace of them.
//
// Other replicas have what is dropped. So the journal notes that the log may lack acknowledged entries, and if there are
// other replicas, this one fetches the log from them.
type Repairer struct {
	// DecodeState, if it is set, returns what a state of a log's owner says: the term of its last entry, and the offset before which
	// records were deleted. A manifest is rebuilt with these.
	DecodeState func(state []byte) (term uint64, logStart int64)

	dir     string
	store   *Store // without a syncer, and without a journal until something is changed
	journal *journal
	// journalErr is set if the journal was corrupt, and journal is what was salvaged of it.
	journalErr error
	// pending is what Examine sees beside the files. It is empty once replayed is set.
	pending  *PendingReplay
	replayed bool
	exchange func(a, b string) error // exchangeDirs, except in tests
}

// Repair is what is wrong with a log, and what a repair drops.
type Repair struct {
	Damage []Damage
	Lost   []LostEntries
	// Copy is the directory that has the log as it was before the repair, or "" if it was not repaired.
	Copy string
}

// LostEntries are consecutive entries that can't be read. Their records had the offsets from FirstOffset up to but not
// including NextOffset.
type LostEntries struct {
	FirstIndex, LastIndex   uint64
	FirstOffset, NextOffset int64
	// EndMissing is set if they were the end of the log, and may have had further records.
	EndMissing bool
	// Compacted is set if they were in a compacted segment. The indexes are then those of the segment, and some offsets had no record.
	Compacted bool
}

// NewRepairer locks the data directory. It changes nothing else.
func NewRepairer(dir string) (*Repairer, error) {
	switch _, err := os.Stat(filepath.Join(dir, journalFile)); {
	case errors.Is(err, os.ErrPermission):
		return nil, err
	case err != nil && !IsDataDirectory(dir):
		return nil, fmt.Errorf("%s is not a data directory: %w", dir, err)
	}
	lock, err := lockDir(dir, os.O_CREATE|os.O_RDWR)
	if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS) { // that is enough to examine it
		lock, err = lockDir(dir, os.O_RDONLY)
	}
	if err != nil {
		return nil, err
	}
	s := &Store{opts: Options{Dir: dir}, disk: realDisk{}, lock: lock}
	s.opts.setDefaults()
	r := &Repairer{dir: dir, store: s, exchange: exchangeDirs}
	if r.journal, err = peekJournal(dir); errors.Is(err, ErrJournalCorrupt) {
		r.journalErr = err
		r.journal, err = salvageJournal(dir)
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	return r, nil
}

// Close unlocks the data directory.
func (r *Repairer) Close() error {
	if r.store.journal != nil {
		r.store.journal.close()
	}
	return r.store.lock.Close()
}

// Examine returns what is wrong with a log once the commit log is replayed. It changes nothing.
func (r *Repairer) Examine(name string) (Repair, error) {
	if isBeingInstalled(r.dir, name) { // the journal may describe either of the two logs, and the new one was verified on arrival
		return Repair{}, nil
	}
	if waiting := interruptedSwaps(r.dir)[name]; waiting != "" { // the repaired log was checked before the swap began
		reason := fmt.Sprintf("a repair was interrupted, and the log is in %s; don't delete that: the next start or repair moves it back",
			waiting)
		return Repair{Damage: []Damage{{File: filepath.Join(r.dir, partitionsDir, name), FirstIndex: 1, Reason: reason}}}, nil
	}
	s, err := r.salvage(name, "")
	if err != nil {
		return Repair{}, err
	}
	return Repair{Damage: s.damage, Lost: s.lost}, nil
}

// Repair drops the damaged entries of a log, and keeps a copy of the log in the directory damaged. It calls Replay first.
func (r *Repairer) Repair(name string) (Repair, error) {
	if _, _, err := r.Replay(); err != nil {
		return Repair{}, err
	}
	found, err := r.Examine(name)
	if err != nil || len(found.Damage) == 0 {
		return found, err
	}
	found.Copy = r.copyPath(name)
	repaired := found.Copy + tempSuffix
	if err := os.MkdirAll(repaired, 0o750); err != nil {
		return found, err
	}
	if err := r.writeRepaired(name, repaired); err != nil {
		return found, errors.Join(fmt.Errorf("repairing %s: %w", name, err), os.RemoveAll(repaired))
	}
	r.markForgot(name)
	if err := r.journal.rewrite(r.dir); err != nil {
		return found, err
	}
	dir := filepath.Join(r.dir, partitionsDir, name)
	if err := os.MkdirAll(dir, 0o750); err != nil { // it may be what is missing
		return found, err
	}
	if err := r.swap(dir, found.Copy); err != nil {
		return found, fmt.Errorf("putting the repaired log in the place of %s: %w", dir, err)
	}
	return found, nil
}

// copyPath returns the directory that keeps what a repair replaces.
func (r *Repairer) copyPath(name string) string {
	return filepath.Join(r.dir, damagedDir, name+"-"+r.store.opts.Now().UTC().Format("20060102T150405.000"))
}

// RepairCopy returns a directory that keeps a log as it was before a repair, or "" if there is none.
func (s *Store) RepairCopy(name string) string {
	copies, _ := listDirs(filepath.Join(s.opts.Dir, damagedDir))
	for _, dir := range copies {
		if strings.HasPrefix(dir, name+"-") {
			return filepath.Join(s.opts.Dir, damagedDir, dir)
		}
	}
	return ""
}

// writeRepaired writes the repaired log into the directory to, and checks it.
func (r *Repairer) writeRepaired(name, to string) error {
	s, err := r.salvage(name, to)
	if err != nil {
		return err
	}
	for _, state := range s.found.states {
		if _, err := readState(s.dir, state); errors.Is(err, errBadState) {
			continue
		}
		if err := s.link(segmentName(state) + stateSuffix); err != nil {
			return err
		}
	}
	for _, segment := range s.found.withAborted() {
		if err := errors.Join(s.link(segment+abortedSuffix), s.link(segment+abortedMarkSuffix)); err != nil {
			return err
		}
	}
	m := &logManifest{head: s.manifest.head, unlisted: s.manifest.unlisted, files: s.files, terms: s.terms}
	if n := len(s.files); n > 0 {
		m.unlisted = nextNumber(&s.files[n-1])
	}
	if err := m.check(); err != nil {
		return err
	}
	if err := replaceFile(r.store.disk, filepath.Join(to, manifestFileName), m.encode(), to); err != nil {
		return err
	}
	left, err := Inspect(to, func(Entry) error { return nil })
	if err == nil && len(left) > 0 {
		err = &DamagedError{left[0]}
	}
	return err
}

// salvage reads a log, and writes what is intact into the directory to, unless that is "".
func (r *Repairer) salvage(name, to string) (*salvage, error) {
	dir := filepath.Join(r.dir, partitionsDir, name)
	known, _ := r.journal.lookup(name)
	found, err := listLog(dir)
	if err != nil && (!errors.Is(err, os.ErrNotExist) || known.recoveryPoint.last == 0) {
		return nil, err
	}
	s, err := r.surveyLog(dir, &found)
	if err != nil {
		return nil, err
	}
	s.to, s.damage = to, append(s.damage, s.checkStates(&s.manifest, &found)...)
	if len(s.damage) == 0 {
		return s, nil
	}
	for i, p := range s.parts {
		if err := s.addFile(p, s.parts[i+1:]); err != nil {
			return nil, fmt.Errorf("reading %s: %w", p.seg.path(), err)
		}
	}
	return s, nil
}

// surveyLog judges a log by its manifest, or by a rebuilt one if that is unreadable or outdated.
func (r *Repairer) surveyLog(dir string, found *logFiles) (*salvage, error) {
	m, cause := readLogManifest(dir, found)
	if errors.Is(cause, os.ErrPermission) || errors.Is(cause, ErrVersion) {
		return nil, fmt.Errorf("reading the manifest of %s: %w", dir, cause)
	}
	if cause != nil {
		rebuilt, err := r.surveyRebuilt(dir, found)
		if err != nil {
			return nil, fmt.Errorf("reading the manifest of %s: %v; it can't be rebuilt, as %v: restore the directory from a copy", dir,
				cause, err)
		}
		rebuilt.damage = slices.Insert(rebuilt.damage, 0, manifestDamage(dir, cause))
		return rebuilt, nil
	}
	s, err := r.surveyWith(dir, found, m)
	if err != nil || !slices.ContainsFunc(s.damage, func(d Damage) bool { return isMissing(d.File) }) {
		return s, err
	}
	// If the log is whole without the missing files, they were removed on purpose.
	rebuilt, err := r.surveyRebuilt(dir, found)
	if err != nil || len(rebuilt.damage)+len(rebuilt.lost) > 0 || rebuilt.file.last < s.file.last {
		return s, nil
	}
	rebuilt.damage = s.damage
	return rebuilt, nil
}

// surveyRebuilt judges a log by a rebuilt manifest. What lies before its first file counts as lost, unless the owner has deleted it.
func (r *Repairer) surveyRebuilt(dir string, found *logFiles) (*salvage, error) {
	state := r.newestState(dir, found)
	m, err := rebuildManifest(r.Pending().newSurvey(dir, filepath.Base(dir)), found, state)
	if err != nil {
		return nil, err
	}
	s, err := r.surveyWith(dir, found, m)
	if first := m.firstFile(); m.head.offset > state.logStart || first > state.index+1 {
		s.lost = []LostEntries{{FirstIndex: 1, LastIndex: first - 1, FirstOffset: min(state.logStart, m.head.offset),
			NextOffset: m.head.offset}}
	}
	return s, err
}

// savedState is what the newest readable state of a log's owner tells about the log.
type savedState struct {
	index, term uint64
	logStart    int64
}

func (r *Repairer) newestState(dir string, found *logFiles) (state savedState) {
	if newest, _ := findState(dir, found.states, 0, math.MaxUint64); newest.index > 0 && r.DecodeState != nil {
		state.index = newest.index
		state.term, state.logStart = r.DecodeState(newest.state)
	}
	return state
}

func (r *Repairer) surveyWith(dir string, found *logFiles, m logManifest) (*salvage, error) {
	s := &salvage{survey: r.Pending().newSurvey(dir, filepath.Base(dir)), manifest: m, found: *found, terms: m.terms,
		faulty: map[*part]int64{}}
	s.endsAt, s.report = func(f fault) bool { return f.torn }, s.addFault
	return s, s.run(&m, found)
}

// link adds a file of the log to the repaired one, unchanged.
func (s *salvage) link(name string) error {
	return ignoreMissing(os.Link(filepath.Join(s.dir, name), filepath.Join(s.to, name)))
}
