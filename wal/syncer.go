package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// maxSyncDelay is the maximum delay of SyncLater.
const maxSyncDelay = time.Second

// syncer makes the logs of a node durable, on one goroutine. It works in cycles:
//
//  1. Take all requests since the previous cycle started.
//  2. Write their hard states to the journal.
//  3. Sync the written files, the changed directories and, if it has new hard states, the journal, all together.
//  4. Write the new recovery points to the journal. They become durable with a later cycle.
//  5. Answer the requests in order.
//
// A request that arrives during a cycle joins the next one, which may wait briefly for more (group_commit.go). So under
// load, many requests of many logs share a sync, while a single request doesn't wait for others. The first failed sync is
// permanent, because data that the kernel has dropped can't be synced again.
type syncer struct {
	store *Store
	root  *os.File // the data directory, to sync the whole file system
	plan  syncPlan

	mu         sync.Mutex
	urgent     []*syncRequest
	delayed    []*syncRequest
	callbacks  []func(error)
	failed     error
	stopped    bool
	journalDue bool        // sync the journal even without other requests
	timer      *time.Timer // runs while later isn't empty
	group      groupCommit
	pausing    bool // the next cycle waits for the requests that group expects

	pauseEnd *time.Timer
	wake     chan struct{}
	done     chan struct{}

	// These fields are used with a Driver, where there is no goroutine: the current cycle, and the function that stops
	// the timer.
	driver    Driver
	current   *cycle
	stopTimer func()
}

// syncRequest holds a log's requests since the last cycle. The syncer's mutex guards it.
type syncRequest struct {
	name             string
	files            []*handle
	dir              string // directory to sync, because names in it have changed
	state            HardState
	pos              position
	owner            Owner
	hasState, hasPos bool
	hasOwner         bool
	truncating       bool // the log is about to be cut to pos: no recovery point on disk may be beyond it
	replaced         bool // the log's files were replaced by others that are synced up to pos, so only pos is valid
	forget           bool
	closed           *ClosedLog // the log was closed in this state
	opening          uint32     // the opening that closed refers to
	isUrgent         bool       // it is in urgent
	isDelayed        bool       // it is in later
}

// merge adds later requests. They replace earlier values where there can be only one.
func (u *syncRequest) merge(more syncRequest) {
	u.files = append(u.files, more.files...)
	if more.dir != "" {
		u.dir = more.dir
	}
	if more.hasState {
		u.state, u.hasState = more.state, true
	}
	if more.hasOwner {
		u.owner, u.hasOwner = more.owner, true
	}
	if more.hasPos {
		u.pos, u.hasPos, u.truncating, u.replaced = more.pos, true, more.truncating, more.replaced
	}
	if more.closed != nil {
		u.closed, u.opening = more.closed, more.opening
	}
	u.forget = u.forget || more.forget
}

func startSyncer(s *Store) (*syncer, error) {
	root, err := os.Open(s.opts.Dir)
	if err != nil {
		return nil, err
	}
	y := &syncer{store: s, root: root, plan: syncPlan{syncAllUnsupported: !sameFileSystem(root, filepath.Join(s.opts.Dir, partitionsDir))},
		wake: make(chan struct{}, 1), done: make(chan struct{})}
	if y.driver = s.opts.Driver; y.driver != nil {
		y.stopTimer = func() {}
		close(y.done)
		return y, nil
	}
	y.timer = time.AfterFunc(time.Hour, y.promoteDelayed)
	y.timer.Stop()
	y.pauseEnd = time.NewTimer(time.Hour)
	y.pauseEnd.Stop()
	go y.run()
	return y, nil
}

// request merges more into u and queues it for the next cycle, or for a later one if later is set. done may be nil. If
// request returns false, it has called done with the error, and the caller still owns the files in more.
func (y *syncer) request(u *syncRequest, more syncRequest, later bool, done func(error)) bool {
	y.mu.Lock()
	err := y.failed
	if y.stopped && err == nil {
		err = ErrClosed
	}
	if err != nil {
		y.mu.Unlock()
		if done != nil {
			done(err)
		}
		return false
	}
	u.merge(more)
	if done != nil {
		y.callbacks = append(y.callbacks, done)
	}
	y.enqueue(u, later)
	due := !later && (!y.pausing || len(y.callbacks) >= y.group.expected)
	y.mu.Unlock()
	if due {
		y.triggerCycle()
	}
	return true
}

// enqueue must be called with y.mu held.
func (y *syncer) enqueue(u *syncRequest, later bool) {
	switch {
	case u.isUrgent:
	case !later:
		u.isUrgent = true
		y.urgent = append(y.urgent, u)
	case !u.isDelayed:
		u.isDelayed = true
		if len(y.delayed) == 0 {
			y.setTimer(maxSyncDelay)
		}
		y.delayed = append(y.delayed, u)
	}
}

func (y *syncer) triggerCycle() {
	if y.driver != nil {
		y.startCycle()
		return
	}
	select {
	case y.wake <- struct{}{}:
	default:
	}
}

// promoteDelayed makes all delayed requests urgent.
func (y *syncer) promoteDelayed() {
	y.mu.Lock()
	for _, u := range y.delayed {
		u.isDelayed = false
		if !u.isUrgent {
			u.isUrgent = true
			y.urgent = append(y.urgent, u)
		}
	}
	clear(y.delayed)
	y.delayed = y.delayed[:0]
	y.journalDue = true
	y.mu.Unlock()
	y.triggerCycle()
}

// forget removes a log from the journal, durably.
func (y *syncer) forget(name string) error {
	return y.requestAndWait(&syncRequest{name: name}, syncRequest{forget: true})
}

// requestAndWait makes an urgent request and blocks until it is answered.
func (y *syncer) requestAndWait(u *syncRequest, more syncRequest) error {
	answer := make(chan error, 1)
	y.request(u, more, false, func(err error) { answer <- err })
	if y.driver != nil {
		y.finishAllCycles()
	}
	return <-answer
}

// stop completes all requests and ends the goroutine.
func (y *syncer) stop() error {
	y.promoteDelayed()
	y.mu.Lock()
	y.stopped = true
	y.setTimer(0)
	y.mu.Unlock()
	y.triggerCycle()
	if y.driver != nil {
		y.finishAllCycles()
	}
	<-y.done
	y.root.Close()
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.failed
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
		y.store.opts.Fatal(err)
	}
}

// stopOnSyncError passes on the result of a sync outside the syncer. A failure there also stops the node.
func (s *Store) stopOnSyncError(err error) error {
	if err != nil {
		s.syncer.fail(err)
	}
	return err
}

func (y *syncer) run() {
	defer close(y.done)
	var c cycle
	for {
		<-y.wake
		for y.awaitGroup(); y.takeRequests(&c); y.awaitGroup() {
			y.runCycle(&c)
		}
		y.mu.Lock()
		end := y.stopped && len(y.urgent) == 0 && len(y.callbacks) == 0
		y.mu.Unlock()
		if end {
			return
		}
	}
}

// cycle is a set of requests that are synced together.
type cycle struct {
	logs      []syncRequest
	callbacks []func(error)
	files     []*os.File
}

// takeRequests moves all urgent requests into c, and reports whether there is anything to do.
func (y *syncer) takeRequests(c *cycle) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	c.logs, c.files = c.logs[:0], c.files[:0]
	for _, u := range y.urgent {
		c.logs = append(c.logs, *u)
		*u = syncRequest{name: u.name, isDelayed: u.isDelayed}
	}
	clear(y.urgent) // the entries belong to logs that may be closed and freed
	y.urgent = y.urgent[:0]
	c.callbacks, y.callbacks = y.callbacks, c.callbacks[:0]
	due := y.journalDue
	y.journalDue = false
	return due || len(c.logs) > 0 || len(c.callbacks) > 0
}

// runCycle runs one cycle.
func (y *syncer) runCycle(c *cycle) {
	err := y.failure()
	if err == nil {
		err = y.makeDurable(c)
	}
	for i := range c.logs {
		for _, h := range c.logs[i].files {
			h.release()
		}
	}
	y.expectGroup(c)
	for i, done := range c.callbacks {
		done(err)
		c.callbacks[i] = nil
	}
	if y.store.journal.hasUnsynced() && err == nil {
		y.scheduleJournalSync()
	}
}

// scheduleJournalSync schedules a cycle, so that the last recovery points become durable even if no request follows.
func (y *syncer) scheduleJournalSync() {
	y.mu.Lock()
	defer y.mu.Unlock()
	if len(y.delayed) == 0 && len(y.urgent) == 0 && !y.stopped {
		y.setTimer(maxSyncDelay)
	}
}

// setTimer sets the timer to fire after d, or stops it if d is 0.
func (y *syncer) setTimer(d time.Duration) {
	switch {
	case y.driver != nil:
		y.stopTimer()
		if y.stopTimer = func() {}; d > 0 {
			y.stopTimer = y.driver.After(d, y.promoteDelayed)
		}
	case d > 0:
		y.timer.Reset(d)
	default:
		y.timer.Stop()
	}
}

func (y *syncer) failure() error {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.failed
}

func (y *syncer) makeDurable(c *cycle) error {
	j := y.store.journal
	for i := range c.logs {
		y.beforeSync(&c.logs[i])
	}
	werr := j.write()
	if err := y.sync(c); err != nil {
		y.fail(err)
		return err
	}
	if werr != nil {
		return werr
	}
	for i := range c.logs {
		u := &c.logs[i]
		if u.hasPos && !u.replaced {
			j.addRecoveryPoint(u.name, u.pos)
		}
		if u.closed != nil {
			j.addClosed(u.name, u.closed, u.opening)
		}
	}
	if err := j.write(); err != nil {
		y.store.log.Warn().Err(err).Msg("could not write recovery points; the next cycle writes newer ones")
	}
	if j.needsRewrite() {
		err := j.rewrite(y.store.opts.Dir)
		if err != nil && j.replaced() {
			y.fail(err)
			return err
		}
		if err != nil {
			y.store.log.Warn().Err(err).Msg("could not shorten the journal; it is tried again with the next cycle")
		}
	}
	return nil
}

// beforeSync adds to the journal what must be durable with this cycle.
func (y *syncer) beforeSync(u *syncRequest) {
	j := y.store.journal
	if u.hasState || u.hasPos || u.hasOwner {
		j.dropClosed(u.name)
	}
	switch {
	case u.forget:
		j.forget(u.name)
	case u.truncating:
		j.moveBackRecoveryPoint(u.name, u.pos)
	case u.replaced:
		j.replaceRecoveryPoint(u.name, u.pos)
	}
	if u.hasState {
		j.addState(u.name, u.state)
	}
	if u.hasOwner {
		j.addOwner(u.name, u.owner)
	}
}

// sync syncs the cycle's files and directories, and the journal if necessary.
func (y *syncer) sync(c *cycle) error {
	var dirs []*os.File
	defer func() {
		for _, d := range dirs {
			d.Close()
		}
	}()
	for i := range c.logs {
		u := &c.logs[i]
		for _, h := range u.files {
			c.files = append(c.files, h.File)
		}
		if u.dir == "" {
			continue
		}
		for _, path := range []string{u.dir, filepath.Dir(u.dir)} {
			d, err := openWithRetry(path, os.O_RDONLY)
			if errors.Is(err, os.ErrNotExist) { // the log was removed in the meantime, which includes its own syncs
				continue
			}
			if err != nil {
				return fmt.Errorf("opening a directory to sync it: %w", err)
			}
			dirs = append(dirs, d)
			c.files = append(c.files, d)
		}
	}
	j := y.store.journal
	withJournal := j.syncDue()
	if withJournal {
		c.files = append(c.files, j.file)
	}
	if len(c.files) == 0 {
		return nil
	}
	began := time.Now()
	whole, err := y.plan.sync(y.store.disk, y.root, c.files, &y.store.stats)
	y.store.stats.countSync(time.Since(began), len(c.logs))
	if err != nil {
		return fmt.Errorf("making the log durable: %w", err)
	}
	if whole || withJournal {
		j.markSynced()
	}
	return nil
}
