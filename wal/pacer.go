package wal

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// These bound the window. A piece is half of it, so one is queued while the other completes.
	leastWindow    = 512 << 10
	greatestWindow = 16 << 20
	// leastPieceCost is what a smaller piece counts as, since disks also limit their requests per second.
	leastPieceCost = 32 << 10
	// queueAllowance is how long a write of the commit log may wait at the disk, beyond twice its usual duration.
	queueAllowance = 3 * time.Millisecond
	// After a write in time, the window grows by this part of itself. Probes are fewer, and no client pays for a step too far.
	growthPerWrite = 16
	growthPerProbe = 4
	// The pacer stays active for pacedFor after a light client's append. If the one before was at most slowestRhythm ago, it stays until
	// the next one is due: consumers commit their offsets every 5 s by default.
	pacedFor      = time.Second
	slowestRhythm = 6 * time.Second
)

// pacer limits the bulk I/O that is in flight at a disk, so that the small writes of light clients never wait behind a deep queue. Bulk
// I/O is the write-back of large appends (write_back.go), and large reads and syncs of other files (paced_disk.go). It is done in pieces,
// which take turns to enter a window.
//
// The window follows the disk as a delay-based congestion window does. It shrinks when a small write of the commit log takes much longer
// than on the idle disk, and otherwise grows if pieces had to wait. Where such writes are rare, probes take their place (pacer_probe.go).
// Without a light client the pacer is inactive, and the kernel decides.
type pacer struct {
	now func() time.Time
	// isOff is set for a store with a Driver, which must start no goroutines.
	isOff bool
	// activeUntil is nil before the first light client. lightAt, the time of its last append, belongs to the caller of activate.
	activeUntil atomic.Pointer[time.Time]
	lightAt     time.Time
	paced       atomic.Int64 // bytes of all pieces
	// isSyncing is set while the syncer syncs files, which also keeps the disk busy.
	isSyncing atomic.Bool
	probe     diskProbe

	mu               sync.Mutex
	window, inFlight int64
	// The lanes are for write-backs, for the reads of logs' owners, which must also vote, and for all other reads.
	writes, owners, readers pacerLane
	// wasFull is set if a piece has had to wait since the window last changed.
	wasFull bool
	// idleLatency is the usual duration of a small write without bulk I/O, or 0 before the first. Until then, leastLatency of all
	// writes stands in for it: a disk may have been busy since before its first light client.
	idleLatency, leastLatency time.Duration
	observations              int
}

// pacerLane is a kind of bulk I/O. Its pieces wait only for each other, so that reads which take seconds hold up no sync.
type pacerLane struct {
	inFlight int64
	waiting  []pacerTurn
}

// pacerTurn is a piece that waits for room in the window.
type pacerTurn struct {
	cost     int64
	admitted chan struct{}
}

func newPacer(o *Options) *pacer {
	return &pacer{now: o.Now, isOff: o.Driver != nil, window: leastWindow, probe: diskProbe{disk: o.Disk, dir: o.Dir}}
}

// activate notes the append of a light client. Calls must not overlap.
func (p *pacer) activate() {
	now, lasts := p.now(), pacedFor
	if pause := now.Sub(p.lightAt); pause <= slowestRhythm {
		lasts += pause
	}
	p.lightAt = now
	if until := p.activeUntil.Load(); !p.isOff && (until == nil || now.Add(lasts).Sub(*until) >= pacedFor/16) {
		p.activeUntil.Store(new(now.Add(lasts)))
	}
}

func (p *pacer) isActive() bool {
	until := p.activeUntil.Load()
	return until != nil && p.now().Before(*until)
}

// state returns the size of the window, and whether bulk I/O is in flight.
func (p *pacer) state() (window int64, isBusy bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.window, p.inFlight > 0 || p.isSyncing.Load()
}

// observe adapts the window to the duration of a small write. wasBusy tells whether bulk I/O was in flight when it began.
func (p *pacer) observe(took time.Duration, wasBusy bool, growth int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.observations++
	p.leastLatency = min(cmp.Or(p.leastLatency, took), took)
	switch {
	case !wasBusy && took < p.idleLatency:
		p.idleLatency -= (p.idleLatency - took) / 4
	case !wasBusy: // it may still have waited for I/O that is not paced, so it counts for little
		p.idleLatency = cmp.Or(p.idleLatency+min(took-p.idleLatency, p.idleLatency)/32, took)
	case took > 2*p.usualLatency()+queueAllowance:
		p.window, p.wasFull = max(leastWindow, p.window-p.window/8), false
	case p.wasFull:
		p.window, p.wasFull = min(greatestWindow, p.window+p.window/growth), false
	}
	p.admit()
}

func (p *pacer) usualLatency() time.Duration { return cmp.Or(p.idleLatency, p.leastLatency) }

// fastestWrite returns the duration of the fastest small write so far, or 0 before the first.
func (p *pacer) fastestWrite() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leastLatency
}

// enter waits until the window has room for a piece.
func (p *pacer) enter(lane *pacerLane, cost int64) {
	turn := pacerTurn{cost, make(chan struct{})}
	p.mu.Lock()
	lane.waiting = append(lane.waiting, turn)
	p.admit()
	p.mu.Unlock()
	<-turn.admitted
}

func (p *pacer) leave(lane *pacerLane, cost int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inFlight -= cost
	lane.inFlight -= cost
	p.admit()
}

// admit starts the pieces that have room. The caller must hold p.mu.
func (p *pacer) admit() {
	for _, lane := range [...]*pacerLane{&p.writes, &p.owners, &p.readers} {
		for ; len(lane.waiting) > 0 && p.hasRoom(lane, lane.waiting[0].cost); lane.waiting = lane.waiting[1:] {
			p.inFlight += lane.waiting[0].cost
			lane.inFlight += lane.waiting[0].cost
			close(lane.waiting[0].admitted)
		}
		if len(lane.waiting) > 0 {
			p.wasFull = true
			p.scheduleProbe()
		}
	}
}

// hasRoom reports whether a piece may start. An empty lane has room for any, and the other lanes take at most half of the window from it.
func (p *pacer) hasRoom(lane *pacerLane, cost int64) bool {
	others := min(p.inFlight-lane.inFlight, p.window/2)
	return lane.inFlight == 0 || lane.inFlight+others+cost <= p.window
}

// bulkJob is bulk I/O of one goroutine, whose pieces run concurrently.
type bulkJob struct {
	pacer  *pacer
	lane   *pacerLane
	pieces sync.WaitGroup

	mu sync.Mutex
	// err is the error of the piece that has stopped at the lowest position, failedAt.
	err      error
	failedAt int64
}

// start starts do for each piece of the bytes from from to to, as the window has room. do returns how many bytes it has done before an
// error. After an error no further piece starts.
func (j *bulkJob) start(from, to int64, do func(off, n int64) (int64, error)) {
	for from < to && !j.hasFailed() {
		window, _ := j.pacer.state()
		off, end := from, min(to, (from+window/2)/commitBlock*commitBlock)
		cost := max(end-off, leastPieceCost)
		j.pacer.enter(j.lane, cost)
		j.pacer.paced.Add(end - off)
		j.pieces.Go(func() {
			defer j.pacer.leave(j.lane, cost)
			if n, err := do(off, end-off); err != nil {
				j.fail(off+n, err)
			}
		})
		from = end
	}
}

func (j *bulkJob) fail(at int64, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.err == nil || at < j.failedAt {
		j.err, j.failedAt = err, at
	}
}

func (j *bulkJob) hasFailed() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.err != nil
}

// wait returns when all pieces have ended.
func (j *bulkJob) wait() error {
	j.pieces.Wait()
	return j.err
}
