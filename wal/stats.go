package wal

import (
	"sync/atomic"
	"time"
)

// Stats are a store's metrics. Totals count from when the store was opened.
type Stats struct {
	Cycles          int64         // sync cycles that have synced something
	SyncCalls       int64         // system calls in these cycles
	SyncedLogs      int64         // logs synced by these cycles; divided by Cycles, the average number of logs per sync
	SyncTime        time.Duration // total duration of these cycles
	SlowestSync     time.Duration
	CommitWrites    int64 // cycles that have written the commit log instead of syncing files
	CommitBytes     int64 // written by these
	CommitFallbacks int64 // cycles that have synced files because the commit log had no room
	Checkpoints     int64
	CommitLogSize   int64
	PacedBytes      int64 // of bulk I/O that has passed the pacer
	PacerWindow     int64 // 0 while the pacer is inactive
	Writes          int64 // system calls that appended to logs
	AppendedBytes   int64
	ReadBytes       int64 // read from files or the page cache
	SentBytes       int64 // returned to readers as sections
	Evictions       int64 // times that a part of a file was dropped from the page cache
	Recoveries      int64
	RecoveryTime    time.Duration
	DirtyLogs       int // logs that wait for the next cycle
	OpenTails       int
	ReadFiles       int // descriptors kept open for readers
	LentBuffers     int
	TailBytes       int64 // of the write buffers of tails
	BallastHeld     bool
}

type counters struct {
	cycles, syncCalls, syncedLogs, syncNanos, slowest       atomic.Int64
	writes, appended, read, sent                            atomic.Int64
	evictions, recoveries, recoveryNanos                    atomic.Int64
	commitWrites, commitBytes, commitFallbacks, checkpoints atomic.Int64
}

func (c *counters) countSync(took time.Duration, logs int) {
	c.cycles.Add(1)
	c.syncedLogs.Add(int64(logs))
	c.syncNanos.Add(int64(took))
	for {
		old := c.slowest.Load()
		if int64(took) <= old || c.slowest.CompareAndSwap(old, int64(took)) {
			return
		}
	}
}

func (c *counters) countCommit(took time.Duration, requests int, bytes int64) {
	c.countSync(took, requests)
	c.syncCalls.Add(1)
	c.commitWrites.Add(1)
	c.commitBytes.Add(bytes)
}

func (c *counters) countRecovery(took time.Duration) {
	c.recoveries.Add(1)
	c.recoveryNanos.Add(int64(took))
}

// Stats returns the current metrics.
func (s *Store) Stats() Stats {
	c := &s.stats
	st := Stats{
		Cycles: c.cycles.Load(), SyncCalls: c.syncCalls.Load(), SyncedLogs: c.syncedLogs.Load(),
		SyncTime: time.Duration(c.syncNanos.Load()), SlowestSync: time.Duration(c.slowest.Load()),
		CommitWrites: c.commitWrites.Load(), CommitBytes: c.commitBytes.Load(), CommitFallbacks: c.commitFallbacks.Load(),
		Checkpoints: c.checkpoints.Load(),
		Writes:      c.writes.Load(), AppendedBytes: c.appended.Load(), ReadBytes: c.read.Load(), SentBytes: c.sent.Load(),
		Evictions: c.evictions.Load(), Recoveries: c.recoveries.Load(), RecoveryTime: time.Duration(c.recoveryNanos.Load()),
		ReadFiles: s.files.count(), LentBuffers: len(s.loans.slots),
	}
	st.PacedBytes = s.pacer.paced.Load()
	if s.pacer.isActive() {
		st.PacerWindow, _ = s.pacer.state()
	}
	s.tails.mu.Lock()
	st.OpenTails, st.TailBytes = len(s.tails.open), s.opts.TailMemory/3-s.tails.bufferBudget.Load()
	s.tails.mu.Unlock()
	s.syncer.mu.Lock()
	st.DirtyLogs = len(s.syncer.urgent) + len(s.syncer.delayed) + len(s.syncer.nextCommit.tickets)
	if log := s.syncer.commitLog; log != nil {
		st.CommitLogSize = log.ring.size
	}
	s.syncer.mu.Unlock()
	s.space.mu.Lock()
	st.BallastHeld = s.space.hasBallast
	s.space.mu.Unlock()
	return st
}

// Add adds the metrics of another store.
func (s *Stats) Add(o Stats) {
	s.Cycles += o.Cycles
	s.SyncCalls += o.SyncCalls
	s.SyncedLogs += o.SyncedLogs
	s.SyncTime += o.SyncTime
	s.SlowestSync = max(s.SlowestSync, o.SlowestSync)
	s.CommitWrites += o.CommitWrites
	s.CommitBytes += o.CommitBytes
	s.CommitFallbacks += o.CommitFallbacks
	s.Checkpoints += o.Checkpoints
	s.CommitLogSize += o.CommitLogSize
	s.PacedBytes += o.PacedBytes
	s.PacerWindow += o.PacerWindow
	s.Writes += o.Writes
	s.AppendedBytes += o.AppendedBytes
	s.ReadBytes += o.ReadBytes
	s.SentBytes += o.SentBytes
	s.Evictions += o.Evictions
	s.Recoveries += o.Recoveries
	s.RecoveryTime += o.RecoveryTime
	s.DirtyLogs += o.DirtyLogs
	s.OpenTails += o.OpenTails
	s.ReadFiles += o.ReadFiles
	s.LentBuffers += o.LentBuffers
	s.TailBytes += o.TailBytes
	s.BallastHeld = s.BallastHeld || o.BallastHeld
}
