package wal

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// syncCycle is a set of requests whose files are synced together:
//
//  1. Gather the urgent requests (group_commit.go) and take them, except for those whose write-back goes on (write_back.go).
//  2. Write their buffered entries to the files, and their hard states to the journal.
//  3. Sync the written files, the changed directories and, if it has new hard states, the journal, all together.
//  4. Write the new recovery points to the journal. They become durable with a later cycle.
//  5. Respond to the requests.
type syncCycle struct {
	logs    []takenRequest
	tickets []ticket
	files   []*os.File
	// withJournal is set if the journal is synced in any case, with mark in it.
	withJournal bool
	mark        commitMark
	leftDirty   int  // how many other files have bytes that are not synced
	isGroup     bool // the requests are a complete group, so their files are written back
	gatherTime  time.Duration
}

// takenRequest is the request of a log in a cycle.
type takenRequest struct {
	syncRequest
	log *logSyncs
	// generation is the log's new generation, if this is its first change.
	generation uint64
}

// takeSyncs moves urgent requests into c, and reports whether there is anything to do.
func (y *syncer) takeSyncs(c *syncCycle) bool {
	allowance := y.writeBack(c)
	y.mu.Lock()
	defer y.mu.Unlock()
	clear(c.logs) // the entries belong to logs that may be closed and freed
	clear(c.tickets)
	c.logs, c.files = c.logs[:0], c.files[:0]
	later, postponed := postponement{isLimited: allowance > 0 && y.refusal() == nil, allowance: allowance}, y.urgent[:0]
	for _, g := range y.urgent {
		if later.postpones(g) {
			postponed = append(postponed, g)
			continue
		}
		for _, h := range g.next.files {
			h.writtenBack = h.written.Load()
		}
		u := takenRequest{syncRequest: g.next, log: g}
		if y.commitLog != nil && g.generation == 0 && u.changesLog() {
			g.generation = y.commitLog.newGeneration()
			u.generation = g.generation
		}
		c.logs = append(c.logs, u)
		g.next, g.isUrgent = syncRequest{}, false
	}
	clear(y.urgent[len(postponed):])
	y.urgent = postponed
	c.tickets, y.tickets = y.tickets, c.tickets[:0]
	c.tickets = slices.DeleteFunc(c.tickets, func(t ticket) bool {
		if t.log.isUrgent {
			y.tickets = append(y.tickets, t)
		}
		return t.log.isUrgent
	})
	c.withJournal, y.journalDue = y.journalDue, false
	if c.leftDirty = y.dirtyLogs; y.stopped {
		c.leftDirty = 0
	}
	if len(postponed) > 0 { // syncing the file system would write them back at once
		c.leftDirty = math.MaxInt
	}
	y.hasLargeTail = false
	if y.commitLog != nil {
		c.mark = y.commitLog.mark
	}
	return c.withJournal || len(c.logs)+len(postponed) > 0
}

// countFiles returns about how many files and directories the cycle syncs.
func (c *syncCycle) countFiles() (n int) {
	journal := c.withJournal
	for i := range c.logs {
		u := &c.logs[i]
		for k, h := range u.files {
			if k == 0 || h != u.files[k-1] {
				n++
			}
		}
		if u.dir != "" {
			n += 2
		}
		journal = journal || u.hasState || u.hasOwner || u.generation != 0
	}
	if journal {
		n++
	}
	return n
}

// runSyncs runs one cycle.
func (y *syncer) runSyncs(c *syncCycle) {
	err := y.failure()
	if err == nil {
		err = y.makeDurable(c)
	}
	for i := range c.logs {
		for _, h := range c.logs[i].files {
			h.release()
		}
	}
	if err == nil {
		y.mu.Lock()
		for i := range c.logs {
			g := c.logs[i].log
			g.admitted = g.generation != 0 && (g.admitted || len(c.logs[i].files) > 0)
		}
		if y.commitLog != nil {
			y.commitLog.isAnnounced = true
		}
		if y.store.journal.hasUnsynced() { // the last recovery points become durable even if no request follows
			y.scheduleTick()
		}
		y.mu.Unlock()
	}
	y.store.journalWritten.Store(err == nil)
	y.settle(c.tickets, err)
}

func (y *syncer) makeDurable(c *syncCycle) error {
	j := y.store.journal
	for i := range c.logs {
		u := &c.logs[i]
		if u.tail != nil {
			if err := u.tail.flush(); err != nil {
				return err
			}
		}
		y.beforeSync(u)
	}
	if c.withJournal {
		j.setCommitMark(c.mark)
		j.syncWithNextCycle()
	}
	werr := j.write()
	if err := y.sync(c); err != nil {
		y.fail(err)
		return err
	}
	if err := y.failure(); err != nil { // another sync of one of the directories may have got the error
		return err
	}
	for i := range c.logs {
		u := &c.logs[i]
		if u.hasPos && !u.replaced {
			j.addRecoveryPoint(u.log.name, u.pos)
		}
		if u.closed != nil && werr == nil {
			j.addClosed(u.log.name, u.closed, u.opening)
		}
	}
	if werr != nil { // the files were synced, so a later write has their recovery points
		return werr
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
func (y *syncer) beforeSync(u *takenRequest) {
	j, name := y.store.journal, u.log.name
	if u.changesLog() {
		j.dropClosed(name)
	}
	if u.generation != 0 {
		j.addGeneration(name, u.generation)
	}
	switch {
	case u.forget:
		j.forget(name)
	case u.truncating:
		j.moveBackRecoveryPoint(name, u.pos)
	case u.replaced:
		j.replaceRecoveryPoint(name, u.pos)
	}
	if u.hasState {
		j.addState(name, u.state)
	}
	if u.hasOwner {
		j.addOwner(name, u.owner)
	}
}

// sync syncs the cycle's files and directories, and the journal if necessary.
func (y *syncer) sync(c *syncCycle) error {
	var dirs []*os.File
	defer func() {
		for _, d := range dirs {
			d.Close()
		}
	}()
	for i := range c.logs {
		u := &c.logs[i]
		for k, h := range u.files {
			if k == 0 || h != u.files[k-1] {
				c.files = append(c.files, h.File)
			}
		}
		if u.dir == "" {
			continue
		}
		paths := []string{u.dir}
		if len(dirs) == 0 { // all logs have the same parent
			paths = append(paths, filepath.Dir(u.dir))
		}
		for _, path := range paths {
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
	y.store.pacer.isSyncing.Store(true)
	whole, err := y.syncFiles(c)
	y.store.pacer.isSyncing.Store(false)
	y.store.stats.countSync(c.gatherTime+time.Since(began), len(c.logs))
	if err != nil {
		return fmt.Errorf("making the log durable: %w", err)
	}
	if whole || withJournal {
		j.markSynced()
	}
	return nil
}

// syncFiles syncs c.files, and reports whether it has synced the whole file system.
func (y *syncer) syncFiles(c *syncCycle) (whole bool, err error) {
	if c.isGroup && len(c.files) <= maxGroupFiles {
		y.store.stats.syncCalls.Add(int64(len(c.files)))
		return false, concurrently(maxGroupFiles, c.files, y.store.disk.Sync)
	}
	return y.plan.sync(y.store.disk, y.root, c.files, c.leftDirty, &y.store.stats)
}
