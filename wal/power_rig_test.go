package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/scratch"
)

// The kinds of events of a queueDriver, which it tells apart by their durations.
const (
	commitEvent = time.Microsecond
	syncEvent   = 2 * time.Microsecond
	pauseEvent  = checkpointPause
	tickEvent   = maxSyncDelay
)

// queueDriver lets a test choose the order of events.
type queueDriver struct {
	events []*queuedEvent
	now    int64
}

type queuedEvent struct {
	kind time.Duration
	f    func()
}

func (d *queueDriver) SyncTakes(int) time.Duration  { return syncEvent }
func (d *queueDriver) WriteTakes(int) time.Duration { return commitEvent }

func (d *queueDriver) After(after time.Duration, f func()) func() {
	e := &queuedEvent{after, f}
	d.events = append(d.events, e)
	return func() { d.events = slices.DeleteFunc(d.events, func(o *queuedEvent) bool { return o == e }) }
}

// run runs the events of these kinds that wait now, and reports whether there were any.
func (d *queueDriver) run(kinds ...time.Duration) (some bool) {
	for _, e := range slices.Clone(d.events) {
		if i := slices.Index(d.events, e); i >= 0 && slices.Contains(kinds, e.kind) {
			d.events, some = slices.Delete(d.events, i, i+1), true
			d.now += int64(e.kind)
			e.f()
		}
	}
	return some
}

// drain runs events of these kinds until there are none.
func (d *queueDriver) drain(kinds ...time.Duration) {
	for d.run(kinds...) {
	}
}

// logPromise is what a log must be like after a crash.
type logPromise struct {
	frames       []Frame     // all that may be there, from index 1 on; only appended to or replaced
	acked        uint64      // entries up to here must be there
	first, drops uint64      // the first index is between these
	hardStates   []HardState // the last acknowledged one, and those requested since
}

func emptyPromise() logPromise { return logPromise{first: 1, drops: 1, hardStates: []HardState{{}}} }

func (p *logPromise) last() uint64 { return uint64(len(p.frames)) }

// check returns how a recovered log breaks the promise.
func (p *logPromise) check(l *Log) error {
	first, last := l.FirstIndex(), l.LastIndex()
	switch {
	case len(l.Damage()) > 0:
		return fmt.Errorf("it has the damage %+v", l.Damage())
	case last < p.acked || last > p.last():
		return fmt.Errorf("it ends with entry %d, want %d to %d", last, p.acked, p.last())
	case first < p.first || first > p.drops:
		return fmt.Errorf("it begins with entry %d, want %d to %d", first, p.first, p.drops)
	case !slices.Contains(p.hardStates, l.HardState()):
		return fmt.Errorf("it has the hard state %+v, want one of %+v", l.HardState(), p.hardStates)
	}
	for i := first; i <= last; {
		frames, err := l.Frames(i, last+1, 1<<20)
		if err != nil {
			return err
		}
		for _, f := range frames {
			if !bytes.Equal(f, p.frames[i-1]) {
				return fmt.Errorf("entry %d is not the one that was appended", i)
			}
			i++
		}
	}
	return nil
}

// rigLog is a log of a rig.
type rigLog struct {
	*Log // nil while it is closed
	logPromise
	name string
	// other is what the log may be instead, while it is replaced. Nothing is promised while undecided is set.
	other     *logPromise
	undecided bool
	ackLimit  uint64 // entries after it are being truncated
	committed uint64 // entries up to here are shared with a fork
	// requests and responses count the calls of Sync and of its callbacks.
	requests, responses int
}

// powerFailure is a disk after a power failure, with what was promised until then.
type powerFailure struct {
	when  string
	image *diskImage
	logs  []rigLog
}

// rig is a store on a modelDisk, with the promises that it has made.
type rig struct {
	*queueDriver
	t     *testing.T
	rng   *rand.Rand
	pick  survival
	base  string // holds the data directories
	disk  *modelDisk
	store *Store
	logs  []*rigLog
	limit int64 // Options.CommitLogBytes
	boot  int

	fatal error
	ops   []string // of the disk, such as "sync journal"
	fault func(op string) error
	// crashEvery is the average number of disk operations between two power failures that are tried. 0 means none.
	crashEvery int
	failures   []powerFailure // not checked yet
	latest     *powerFailure
	doing      string
	votes      uint64
}

func newRig(t *testing.T, seed uint64, limit int64) *rig {
	r := &rig{t: t, rng: rand.New(rand.NewPCG(seed, 1)), pick: rand.New(rand.NewPCG(seed, 2)).IntN, base: scratch.Dir(t), limit: limit}
	r.disk = newModelDisk(t, r.restore(&diskImage{}))
	t.Cleanup(func() {
		r.kill()
		r.disk.close()
	})
	return r
}

// startedRig returns a rig whose commit log has its first blocks, and logs that may use it.
func startedRig(t *testing.T, limit int64, logs int) *rig {
	r := newRig(t, 1, limit)
	r.start()
	for i := range logs {
		r.open(r.addLog(fmt.Sprint("log-", i)))
		r.write(r.logs[i], 100)
	}
	r.settle()
	r.write(r.logs[0], 100)
	r.rest()
	r.ops = nil
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%s: %v", r.doing, err)
	}
}

func (r *rig) restore(im *diskImage) string {
	dir, err := os.MkdirTemp(r.base, "")
	r.must(err)
	im.restore(r.t, dir, map[*diskImage]string{})
	return dir
}

func (r *rig) path(names ...string) string {
	return filepath.Join(r.disk.path, filepath.Join(names...))
}

func (r *rig) tryStart() (err error) {
	r.queueDriver, r.fatal, r.disk.before = &queueDriver{now: 1e18}, nil, r.beforeOperation
	r.store, err = OpenStore(Options{Dir: r.disk.path, Disk: r.disk, Driver: r.queueDriver, Now: clockAt(&r.now), Reserve: 1,
		CommitLogBytes: r.limit, Boot: fmt.Sprint(r.boot), Fatal: func(err error) { r.fatal = err }})
	if err == nil {
		r.store.syncer.plan.syncFileCost = 1000 * time.Hour // so that the machine's speed decides nothing
	}
	return err
}

// start starts the store, and opens and checks all logs.
func (r *rig) start() {
	r.t.Helper()
	r.must(r.tryStart())
	for _, l := range r.logs {
		r.open(l)
	}
}

func (r *rig) beforeOperation(op, path string) error {
	op += " " + strings.TrimPrefix(strings.TrimPrefix(path, r.disk.path+"/"), partitionsDir+"/")
	r.ops = append(r.ops, op)
	r.mayCrash(op)
	if r.fault == nil {
		return nil
	}
	return r.fault(op)
}

// failOn makes the operations fail that begin with prefix.
func (r *rig) failOn(prefix string, err error) {
	r.fault = func(op string) error {
		if strings.HasPrefix(op, prefix) {
			return err
		}
		return nil
	}
}

// count returns the number of operations that began with prefix.
func (r *rig) count(prefix string) (n int) {
	for _, op := range r.ops {
		if strings.HasPrefix(op, prefix) {
			n++
		}
	}
	return n
}

func (r *rig) mayCrash(op string) {
	if r.crashEvery > 0 && r.pick(r.crashEvery) == 0 {
		r.failures = append(r.failures, r.powerFailure(op, []survival{nothingSurvives, allSurvives, r.pick, r.pick, r.pick}[r.pick(5)]))
	}
}

func (r *rig) powerFailure(op string, pick survival) powerFailure {
	f := powerFailure{when: fmt.Sprintf("%s, at operation %d (%s)", r.doing, len(r.ops), op), image: r.disk.image(pick)}
	for _, l := range r.logs {
		f.logs = append(f.logs, *l)
	}
	return f
}

// checkFailures starts a store on each image that was taken, and checks the promises.
func (r *rig) checkFailures() {
	r.t.Helper()
	for _, f := range r.failures {
		dir := r.restore(f.image)
		if err := checkRecovery(dir, f.logs); err != nil {
			r.t.Fatalf("after a power failure %s: %v\nlast operations: %q", f.when, err, r.ops[max(0, len(r.ops)-30):])
		}
		r.must(os.RemoveAll(dir))
		r.latest = &f
	}
	r.failures = nil
}

// checkPowerFailures checks several power failures that could happen now.
func (r *rig) checkPowerFailures() {
	r.t.Helper()
	for _, pick := range []survival{nothingSurvives, allSurvives, r.pick, r.pick, r.pick} {
		r.failures = append(r.failures, r.powerFailure("at rest", pick))
	}
	r.checkFailures()
}

// noBallastDisk is too small for a ballast, which takes long to create.
type noBallastDisk struct{ noSyncDisk }

func (noBallastDisk) Space(string) (free, total int64, err error) { return ballastBytes, 1 << 40, nil }
func (noBallastDisk) Uncache(*os.File, int64) error               { return nil }

func openScratchStore(dir string) (*Store, error) {
	return OpenStore(Options{Dir: dir, Disk: noBallastDisk{}, Driver: &queueDriver{}, Reserve: 1, Boot: "0"})
}

func checkRecovery(dir string, logs []rigLog) error {
	s, err := openScratchStore(dir)
	if err != nil {
		return err
	}
	defer s.Abandon()
	for _, want := range logs {
		if want.undecided {
			continue
		}
		l, err := s.Open(want.name)
		if err == nil {
			_, err = want.keptPromise(l)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", want.name, err)
		}
	}
	return nil
}

func (l *rigLog) keptPromise(found *Log) (logPromise, error) {
	err := l.check(found)
	if err == nil || l.other == nil {
		return l.logPromise, err
	}
	if other := l.other.check(found); other != nil {
		return logPromise{}, errors.Join(err, other)
	}
	return *l.other, nil
}

func (r *rig) addLog(name string) *rigLog {
	l := &rigLog{name: name, logPromise: emptyPromise()}
	r.logs = append(r.logs, l)
	return l
}

// open opens and checks a log. What it has then counts as acknowledged, as it does for raft.
func (r *rig) open(l *rigLog) {
	r.t.Helper()
	if l.undecided {
		r.must(r.store.Remove(l.name))
		l.logPromise, l.other, l.undecided = emptyPromise(), nil, false
	}
	found, err := r.store.Open(l.name)
	r.must(err)
	p, err := l.keptPromise(found)
	if err != nil {
		r.t.Fatalf("%s: %s: %v", r.doing, l.name, err)
	}
	last, first := found.LastIndex(), found.FirstIndex()
	l.Log, l.other, l.ackLimit, l.responses = found, nil, math.MaxUint64, l.requests
	l.logPromise = logPromise{slices.Clip(p.frames[:last]), last, first, first, []HardState{found.HardState()}}
}

func (r *rig) close(l *rigLog) {
	if l.Log != nil {
		r.must(l.Close())
		l.Log = nil
	}
}

func (r *rig) frameFor(l *Log, size int) Frame {
	payload := make([]byte, size+8)
	for i := 0; i < size; i += 8 {
		binary.LittleEndian.PutUint64(payload[i:], r.rng.Uint64())
	}
	return recordsFrame(1, l.NextOffset(), 1, 1, payload[:size])
}

func (r *rig) appendFrame(l *rigLog, f Frame) {
	l.frames = append(l.frames, f)
	r.must(l.Append(l.last(), []Frame{f}))
}

func (r *rig) append(l *rigLog, size int) { r.appendFrame(l, r.frameFor(l.Log, size)) }

// errNoResponse is the result of a request until it has one.
var errNoResponse = errors.New("no response")

// sync requests a sync, and returns where its result will be.
func (r *rig) sync(l *rigLog, hs *HardState) *error {
	result, last, number := new(errNoResponse), l.last(), l.requests
	l.requests++
	l.Sync(hs, func(err error) {
		if l.responses != number {
			r.t.Errorf("%s: request %d of %s got response %d", r.doing, number, l.name, l.responses)
		}
		l.responses++
		if *result = err; err != nil {
			return
		}
		l.acked = max(l.acked, min(last, l.ackLimit))
		if hs != nil {
			l.hardStates = l.hardStates[slices.Index(l.hardStates, *hs):]
		}
	})
	return result
}

// write appends an entry and requests a sync.
func (r *rig) write(l *rigLog, size int) *error {
	r.append(l, size)
	return r.sync(l, nil)
}

// vote returns a hard state that no log has had.
func (r *rig) vote(l *rigLog) *HardState {
	r.votes++
	hs := HardState{Term: r.votes, Vote: 1}
	l.hardStates = append(slices.Clip(l.hardStates), hs)
	return &hs
}

func (r *rig) truncate(l *rigLog, index uint64) {
	l.acked, l.ackLimit = min(l.acked, index), index
	r.must(l.TruncateBack(index))
	l.frames, l.acked, l.ackLimit = slices.Clip(l.frames[:index]), index, math.MaxUint64
}

// replace closes a log, and calls do, which turns it into what next describes.
func (r *rig) replace(l *rigLog, next logPromise, do func() error) {
	r.t.Helper()
	r.close(l)
	l.other = &next
	r.must(do())
	l.logPromise, l.other, l.committed = next, nil, 0
}

func (r *rig) remove(l *rigLog) {
	r.replace(l, emptyPromise(), func() error { return r.store.Remove(l.name) })
}

// settle completes all cycles and a running checkpoint.
func (r *rig) settle() { r.drain(commitEvent, syncEvent, pauseEvent) }

// rest lets time pass until the store has nothing left to do, except for erasing the commit log.
func (r *rig) rest() {
	r.t.Helper()
	for range 3 * checkpointTicks {
		r.settle()
		y := r.store.syncer
		free := y.commitLog == nil || y.commitLog.ring.isEmpty() && len(y.committed) == 0
		if free && len(y.delayed) == 0 && !r.store.journal.hasUnsynced() || !r.run(tickEvent) {
			return
		}
	}
	r.t.Fatalf("%s: the store is still busy after %d idle seconds", r.doing, 3*checkpointTicks)
}

// kill ends the process. The page cache stays.
func (r *rig) kill() {
	if r.store != nil {
		r.store.Abandon()
	}
	r.store = nil
}

// stop stops the store cleanly.
func (r *rig) stop() {
	r.t.Helper()
	r.must(r.store.Close())
	r.store = nil
	for _, l := range r.logs {
		l.acked, l.hardStates = l.last(), l.hardStates[len(l.hardStates)-1:]
	}
}

// reboot continues with the disk that a power failure has left.
func (r *rig) reboot(f powerFailure) {
	r.kill()
	r.disk.close()
	r.must(os.RemoveAll(r.disk.path))
	syncsAll := r.disk.syncsAll
	r.disk = newModelDisk(r.t, r.restore(f.image))
	r.disk.syncsAll, r.latest = syncsAll, nil
	r.boot++
	for i, l := range f.logs {
		*r.logs[i] = l
	}
}

// cutPower loses everything that is not durable.
func (r *rig) cutPower() { r.reboot(r.powerFailure("at rest", nothingSurvives)) }

func (r *rig) wantResult(what string, got *error, want error) {
	r.t.Helper()
	if !errors.Is(*got, want) {
		r.t.Fatalf("%s: got %v, want %v; operations: %q", what, *got, want, r.ops)
	}
}

func (r *rig) wantCount(prefix string, want int) {
	r.t.Helper()
	if got := r.count(prefix); got != want {
		r.t.Fatalf("got %d operations %q, want %d; operations: %q", got, prefix, want, r.ops)
	}
}
