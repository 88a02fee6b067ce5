package wal

import "time"

// A sync hands all dirty pages of its files to the disk at once, and everybody else waits behind them. So while the pacer is active, the
// syncer writes large appends back first, a slice at a time. After each slice, a cycle syncs the logs that have little left to write. The
// others are postponed, so votes and the appends of light clients pass them.
//
// Write-back and syncs alternate on one goroutine. If they overlapped, a sync could succeed whose error a write-back has just consumed.

const (
	// sliceWindows is the size of a slice, in windows of the pacer.
	sliceWindows = 8
	// extraWriteBack is how much is written back for a request beyond what its log had to write at first. Then the log is synced with
	// all that it has, since it grows faster than the disk writes.
	extraWriteBack = 32 << 20
)

// dirtyBytes returns about how much a sync of the request's files would write.
func (u *syncRequest) dirtyBytes() (n int64) {
	for k, h := range u.files {
		if k == 0 || h != u.files[k-1] {
			n += h.written.Load() - h.writtenBack
		}
	}
	return n
}

// dirtyRange is a part of a tail that is to be written back.
type dirtyRange struct {
	file     *handle
	from, to int64
}

// writeBack gathers a group or writes the next slice back, and returns what the cycle may leave to its syncs. That is 0 for no limit.
func (y *syncer) writeBack(c *syncCycle) (allowance int64) {
	if p := y.store.pacer; p.isActive() {
		allowance, _ = p.state()
	}
	c.isGroup, c.gatherTime = false, 0
	if y.triesGroup() {
		began := time.Now()
		c.isGroup = y.gatherGroup()
		c.gatherTime = time.Since(began)
	} else if allowance > 0 && y.urgentBytes() > allowance {
		y.writeBackSlice()
	}
	return allowance
}

// writeBackSlice writes the oldest requests back. An error fails the store, and the cycle tells all requests.
func (y *syncer) writeBackSlice() {
	s := y.store
	if !s.pacer.isActive() {
		s.pacer.isSyncing.Store(true)
		defer s.pacer.isSyncing.Store(false)
		_ = concurrently(maxGroupFiles, y.takeSlice(greatestWindow), func(r dirtyRange) error {
			return s.stopOnSyncError(s.disk.WriteBack(r.file.File, r.from, r.to-r.from))
		})
		return
	}
	window, _ := s.pacer.state()
	job := bulkJob{pacer: s.pacer, lane: &s.pacer.writes}
	for _, r := range y.takeSlice(window) {
		s.startWriteBack(&job, r.file.File, r.from, r.to)
	}
	_ = job.wait()
}

// urgentBytes returns about how much the syncs of all urgent requests would write.
func (y *syncer) urgentBytes() (total int64) {
	y.mu.Lock()
	defer y.mu.Unlock()
	for _, g := range y.urgent {
		total += g.next.dirtyBytes()
	}
	return total
}

// takeSlice chooses from the oldest requests. The requests keep the files open.
func (y *syncer) takeSlice(window int64) (slice []dirtyRange) {
	y.mu.Lock()
	defer y.mu.Unlock()
	if y.refusal() != nil {
		return nil
	}
	left := sliceWindows * window
	for _, g := range y.urgent {
		if g.next.writeBackLimit == 0 && left > 0 {
			g.next.writeBackLimit = g.next.dirtyBytes() + extraWriteBack
		}
		for _, h := range g.next.files {
			if n := min(left, h.written.Load()-h.writtenBack); n > 0 {
				slice = append(slice, dirtyRange{h, h.writtenBack, h.writtenBack + n})
				h.writtenBack += n
				g.next.writtenBack += n
				left -= max(n, leastPieceCost)
			}
		}
	}
	return slice
}

// postponement decides which of the urgent logs wait for a later cycle. It must get them in their order.
type postponement struct {
	isLimited bool
	allowance int64 // what the cycle may still leave to its syncs
	names     map[string]bool
}

// postpones reports whether a log waits. A request never passes one of an earlier opening of its log, and a request without a log
// (afterSyncs) passes none.
func (p *postponement) postpones(g *logSyncs) bool {
	if !p.isLimited {
		return false
	}
	dirty := g.next.dirtyBytes()
	waits := p.names[g.name] || g.name == "" && len(p.names) > 0
	isOverdue := g.next.writeBackLimit > 0 && g.next.writtenBack >= g.next.writeBackLimit
	switch {
	case waits:
	case dirty <= p.allowance:
		p.allowance -= dirty
		return false
	case isOverdue, dirty <= commitBlock:
		return false
	}
	if p.names == nil {
		p.names = map[string]bool{}
	}
	p.names[g.name] = true
	return true
}
