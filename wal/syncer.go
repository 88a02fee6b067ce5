package wal

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// maxSyncDelay is the maximum delay of SyncLater.
const maxSyncDelay = time.Second

// syncer makes the logs of a store durable, in two ways that don't wait for each other:
//
//   - Small appends are written to the commit log (commit.go). A checkpoint syncs their files later (checkpoint.go).
//   - Everything else syncs files, directories and the journal (sync_files.go).
//
// Each way works in cycles. A request that arrives during a cycle joins the next one, so under load many requests of many logs
// share a write or a sync, while a single request doesn't wait for others. The first failed sync is permanent, because data that
// the kernel has dropped can't be synced again.
type syncer struct {
	store   *Store
	root    *os.File // the data directory, to sync the whole file system
	plan    syncPlan
	syncs   *cycleRunner[syncCycle]
	commits *cycleRunner[commitCycle]
	group   groupCommit

	mu      sync.Mutex
	failed  error
	stopped bool
	// urgent are the logs of the next cycle of file syncs, and tickets their waiters. delayed ones wait for the next tick.
	urgent, delayed []*logSyncs
	tickets         []ticket
	journalDue      bool   // sync the journal even without requests
	stopTick        func() // nil unless a tick is scheduled

	commitLog  *commitLog // nil if it is not used
	nextCommit commitCycle
	committed  []*logSyncs // the logs that have used the commit log since the last checkpoint began
	checkpoint checkpoint

	waitingBytes int  // of all logs
	dirtyLogs    int  // that have a dirty tail
	hasLargeTail bool // the next cycle of file syncs has a tail with maxDirtyBytes
	largeTails   int  // how many such tails there were since the last checkpoint began
}

func startSyncer(s *Store, c *commitLog) error {
	root, err := os.Open(s.opts.Dir)
	if err != nil {
		return err
	}
	y := &syncer{store: s, root: root, commitLog: c,
		plan: syncPlan{syncAllUnsupported: !sameFileSystem(root, filepath.Join(s.opts.Dir, partitionsDir))}}
	d := s.opts.Driver
	y.plan.inOrder = d != nil
	y.group.isEnabled = d == nil && isOnExt4(root) // a write-back takes none of a driver's time
	y.syncs = startCycles(d, y.takeSyncs, y.runSyncs, func() {}, func(c *syncCycle) time.Duration { return d.SyncTakes(c.countFiles()) })
	y.commits = startCycles(d, y.takeCommits, y.runCommits, s.opts.AwaitRound,
		func(c *commitCycle) time.Duration { return d.WriteTakes(len(c.buf)) })
	s.syncer = y
	if c != nil && c.ring.size > 0 { // it has the records of the last process
		y.mu.Lock()
		defer y.mu.Unlock()
		y.scheduleTick()
	}
	return nil
}

// request merges more into the log's next request and queues it for the next cycle of file syncs, or for a later one if later is
// set. done may be nil. If request returns false, it has called done with the error, and the caller still owns the files in more.
func (y *syncer) request(g *logSyncs, more syncRequest, later bool, done func(error)) bool {
	y.mu.Lock()
	if err := y.refusal(); err != nil {
		y.mu.Unlock()
		if done != nil {
			done(err)
		}
		return false
	}
	if more.hasPos { // a recovery point follows only bytes that are in synced files
		y.moveDirty(g)
	}
	g.next.merge(more)
	if done != nil {
		y.tickets = append(y.tickets, y.addWaiter(g, done, more.appended))
	}
	y.enqueue(g, later)
	y.mu.Unlock()
	if !later {
		y.syncs.trigger()
	}
	return true
}

// refusal returns why no request is accepted any more, or nil. The caller must hold y.mu.
func (y *syncer) refusal() error {
	if y.stopped && y.failed == nil {
		return ErrClosed
	}
	return y.failed
}

// syncDirty has the log's tail synced, if a part of it is durable only in the commit log.
func (y *syncer) syncDirty(g *logSyncs, later bool) {
	y.mu.Lock()
	dirty := y.moveDirty(g)
	if dirty {
		y.enqueue(g, later)
	}
	y.mu.Unlock()
	if dirty && !later {
		y.syncs.trigger()
	}
}

// enqueue must be called with y.mu held.
func (y *syncer) enqueue(g *logSyncs, later bool) {
	switch {
	case g.isUrgent:
	case !later:
		g.isUrgent = true
		y.urgent = append(y.urgent, g)
	case !g.isDelayed:
		g.isDelayed = true
		y.delayed = append(y.delayed, g)
		y.scheduleTick()
	}
}

// promoteDelayed makes all delayed requests urgent.
func (y *syncer) promoteDelayed() {
	y.mu.Lock()
	for _, g := range y.delayed {
		g.isDelayed = false
		y.enqueue(g, false)
	}
	clear(y.delayed)
	y.delayed = y.delayed[:0]
	y.mu.Unlock()
	y.syncs.trigger()
}

// scheduleTick has tick called within maxSyncDelay. The caller must hold y.mu.
func (y *syncer) scheduleTick() {
	if y.stopTick == nil && y.refusal() == nil {
		y.stopTick = y.after(maxSyncDelay, y.tick)
	}
}

// tick does what needs no request: it syncs delayed requests and the journal, and begins a checkpoint or empties the commit log
// when that is due. It also flushes write buffers. After that, an idle store has no ticks.
func (y *syncer) tick() {
	y.mu.Lock()
	y.stopTick, y.journalDue = nil, true
	erase := y.countLapTick()
	due := y.countTick()
	y.nextCommit.erase = erase
	y.mu.Unlock()
	y.promoteDelayed()
	if erase {
		y.commits.trigger()
	}
	if due {
		y.beginCheckpoint()
	}
	y.flushBuffers()
}

// after runs f after the duration d, unless stop is called before.
func (y *syncer) after(d time.Duration, f func()) (stop func()) {
	if driver := y.store.opts.Driver; driver != nil {
		return driver.After(d, f)
	}
	t := time.AfterFunc(d, f)
	return func() { t.Stop() }
}

// forget removes a log from the journal, durably.
func (y *syncer) forget(name string) error {
	return y.requestAndWait(&logSyncs{name: name}, syncRequest{forget: true})
}

// requestAndWait makes an urgent request and blocks until it is answered.
func (y *syncer) requestAndWait(g *logSyncs, more syncRequest) error {
	answer := make(chan error, 1)
	y.request(g, more, false, func(err error) { answer <- err })
	y.finishDriven()
	return <-answer
}

// finishDriven completes all requested cycles immediately if a Driver runs them, because a caller is about to wait.
func (y *syncer) finishDriven() {
	for y.commits.finish() || y.syncs.finish() {
	}
}

// stop completes all requests, syncs all files, and ends the goroutines.
func (y *syncer) stop() error {
	y.mu.Lock()
	y.stopped = true
	if y.stopTick != nil {
		y.stopTick()
	}
	y.mu.Unlock()
	y.commits.stop()
	y.syncEverything()
	y.syncs.stop()
	y.closeFiles()
	return y.failure()
}

// abandon closes the syncer's descriptors without a sync.
func (y *syncer) abandon() {
	for _, g := range slices.Concat(y.checkpoint.logs, y.committed) {
		if g.dirty != nil {
			g.dirty.release()
			g.dirty = nil
		}
	}
	y.closeFiles()
}

func (y *syncer) closeFiles() {
	y.root.Close()
	if y.commitLog != nil {
		y.commitLog.file.Close()
	}
}

// fail records a failed sync. All requests fail from now on.
func (y *syncer) fail(err error) {
	y.mu.Lock()
	first := y.failed == nil
	if first {
		y.failed = err
	}
	y.mu.Unlock()
	if first {
		y.store.log.Error().Err(err).Str("data", y.store.opts.Dir).
			Msg("a sync failed: data written since the last one may be lost, so this data directory must not be used any more")
		y.store.forgetBoot()
		y.store.opts.Fatal(err)
	}
}

func (y *syncer) failure() error {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.failed
}

// stopOnSyncError passes on the result of a sync outside the syncer. A failure there also stops the node.
func (s *Store) stopOnSyncError(err error) error {
	if err != nil {
		s.syncer.fail(err)
	}
	return err
}
