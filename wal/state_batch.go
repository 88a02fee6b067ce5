package wal

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"sync"
)

// stateBatchSize is how many states share their syncs, if the process may open that many files.
const stateBatchSize = 512

// stateWriter saves the states of a store's logs, on the background goroutine. Those that wait share two syncs, one before they are
// renamed and one after. A node that stops saves one for each of its replicas.
type stateWriter struct {
	store *Store
	plan  syncPlan

	mu      sync.Mutex
	waiting []*pendingState
}

// pendingState is a call of SaveState.
type pendingState struct {
	of      *stateFiles
	index   uint64
	state   []byte
	aborted unsavedAborted
	done    func(error)

	taken bool
	err   error
}

// errSuperseded means that a newer state is waiting, or that the log has been cut below this one.
var errSuperseded = errors.New("the state is not needed any more")

// add has a state saved before any background work that is requested later.
func (w *stateWriter) add(p *pendingState) {
	w.mu.Lock()
	w.waiting = append(w.waiting, p)
	w.mu.Unlock()
	w.store.runInBackground(func() {
		for batch := w.take(p); len(batch) > 0; batch = w.take(p) {
			w.save(batch)
			w.report(batch)
		}
	})
}

// take returns the next states, of different logs, or none once due has been taken. Files of aborted transactions belong to segments,
// which earlier background work may replace. So a state that has some waits for its turn.
func (w *stateWriter) take(due *pendingState) (batch []*pendingState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if due.taken {
		return nil
	}
	logs := map[*stateFiles]bool{}
	for _, p := range w.waiting[:min(len(w.waiting), stateBatchSize, max(1, w.store.tails.limit/4))] {
		if logs[p.of] || due.taken && len(p.aborted.files) > 0 {
			break
		}
		logs[p.of], p.taken = true, true
		batch = append(batch, p)
	}
	clear(w.waiting[:len(batch)])
	w.waiting = w.waiting[len(batch):]
	return batch
}

// save writes states, and sets the errors of those that are not durable afterwards.
func (w *stateWriter) save(batch []*pendingState) {
	for _, p := range batch {
		p.of.mu.Lock()
		defer p.of.mu.Unlock()
	}
	w.syncAfter(batch, (*pendingState).write)
	w.syncAfter(batch, (*pendingState).rename)
	for _, p := range batch {
		if p.err == nil {
			p.of.keep(p.index)
		} else if p.err != errSuperseded {
			os.Remove(p.of.path(p.index) + tempSuffix)
		}
	}
}

// syncAfter does a step for each state that has not failed, and then syncs and closes the files that the steps have returned.
func (w *stateWriter) syncAfter(batch []*pendingState, step func(*pendingState) (*os.File, error)) {
	// It is opened first, since a sync of the file system reports the errors since then.
	root, err := openWithRetry(filepath.Join(w.store.opts.Dir, partitionsDir), os.O_RDONLY)
	if err == nil {
		defer root.Close()
	}
	var files []*os.File
	for _, p := range batch {
		if p.err != nil || err != nil {
			continue
		}
		var f *os.File
		f, p.err = step(p)
		if p.err == nil {
			defer f.Close()
			files = append(files, f)
		}
	}
	if len(files) > 0 {
		err = w.sync(root, files)
	}
	for _, p := range batch {
		p.err = cmp.Or(p.err, err)
	}
}

func (w *stateWriter) sync(root *os.File, files []*os.File) error {
	y := w.store.syncer
	y.mu.Lock()
	dirty := y.dirtyLogs
	y.mu.Unlock()
	if len(files) >= min(stateBatchSize, w.store.tails.limit/4) { // more are waiting, which also gain from writing these back once
		dirty = 0
	}
	_, err := w.plan.sync(w.store.disk, root, files, dirty, &w.store.stats)
	return w.store.stopOnSyncError(err)
}

// write writes the aborted transactions, and the state to a temporary file, which it returns.
func (p *pendingState) write() (*os.File, error) {
	s, disk := p.of, p.of.log.store.disk
	if s.queued != p.index {
		return nil, errSuperseded
	}
	s.queued = 0
	for _, f := range p.aborted.files {
		if err := f.write(disk); err != nil {
			return nil, err
		}
	}
	s.abortedTo.CompareAndSwap(p.aborted.from, p.aborted.to)
	f, err := os.OpenFile(s.path(p.index)+tempSuffix, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return nil, err
	}
	if _, err := disk.WriteAt(f, encodeState(p.index, p.state), 0); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// rename gives the state its name, and returns its directory.
func (p *pendingState) rename() (*os.File, error) {
	path := p.of.path(p.index)
	if err := p.of.log.store.disk.Rename(path+tempSuffix, path); err != nil {
		return nil, err
	}
	return openWithRetry(p.of.log.dir, os.O_RDONLY)
}

func (w *stateWriter) report(batch []*pendingState) {
	for _, p := range batch {
		if p.err == errSuperseded || errors.Is(p.err, os.ErrNotExist) { // or the log was removed in the meantime
			continue
		}
		if p.err != nil {
			w.store.log.Warn().Err(p.err).Str("log", p.of.log.name).
				Msg("could not save a snapshot of the state; the next start reads more of the log")
		}
		if p.done != nil {
			p.done(p.err)
		}
	}
}
