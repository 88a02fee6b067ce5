package brokersim

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions"
)

// disk is a node's data directory, which outlives the node's processes. Its logs are in memory (log.go).
type disk struct {
	cluster *Cluster
	// directory is the id of the data directory, and raftID that of its replica of the metadata log, 0 while it belongs
	// to no cluster. wiped counts the directories that were lost.
	directory string
	raftID    uint64
	wiped     int
	// had is how far its logs went when it was set back to an older copy.
	had map[string]reach

	random *rand.Rand
	bytes  io.Reader // random bytes for the node's processes
	logs   map[string]*memLog
	// ledger and real are set if the disk holds real log files. boots counts the machine's starts.
	ledger *ledger
	real   *realStore
	boots  int
	// promised is up to which index the store has reported each open log as durable (check_durable.go).
	promised map[string]uint64
	// life is the process that has the disk open.
	life *life
	// slow is added to the duration of each sync and direct write.
	slow time.Duration
	// full means that there is no space for producers, failing that all writes fail.
	full, failing bool
	// low means that there is still space, but so little that uploaded files have to go.
	low bool
	// readOnly means that besides, nothing can be opened for writing, renamed, truncated or removed.
	readOnly bool
	// hangs means that syncs do not end any more, and that nothing they cover reaches the disk.
	hangs bool
	// treacherous means that the next sync fails. broken means that one has failed, and so do all later ones.
	treacherous, broken bool
	// free is when the disk has finished all pending work.
	free time.Duration
	// opensFrom is the time before which no log can be opened.
	opensFrom time.Duration
	// blockedUntil is when the last blocked write continues, or has continued.
	blockedUntil time.Duration
	freezer
}

var _ partitions.Store = (*disk)(nil)

// errIO is the error of a failing disk.
var errIO = errors.New("input/output error (simulated)")

// errReadOnly is that of a disk which the kernel has remounted after such an error.
var errReadOnly = fmt.Errorf("%w after an %w", syscall.EROFS, errIO)

// newDisk returns the disk with which a node founds the cluster.
func newDisk(c *Cluster, of msg.NodeID) *disk {
	stream := streamDisks + uint64(of) - 1
	return &disk{
		cluster: c, directory: directory(of, 0), raftID: uint64(of), random: c.Stream(stream), bytes: &lockedReader{from: c.bytes(stream)},
		logs: map[string]*memLog{}, promised: map[string]uint64{},
	}
}

// Open implements partitions.Store.
func (d *disk) Open(name string) (partitions.Log, error) {
	if d.cluster.Now() < d.opensFrom {
		return nil, errIO
	}
	l := d.logs[name]
	if l == nil {
		l = newMemLog(d, name)
		d.logs[name] = l
	}
	return l, nil
}

// Remove implements partitions.Store.
func (d *disk) Remove(name string) error {
	if l := d.logs[name]; l != nil {
		l.gone = true
		delete(d.logs, name)
	}
	return nil
}

// Room implements partitions.Store. There is always space unless the disk is full.
func (d *disk) Room(int) error {
	if d.full {
		return errors.New("the simulated disk is full")
	}
	return nil
}

// OutOfSpaceFor implements partitions.Store.
func (d *disk) OutOfSpaceFor(string) bool { return d.full }

// Files implements partitions.Store.
func (d *disk) Files() partitions.StoreFiles { return nil }

// Logs returns the names of the logs.
func (d *disk) Logs() ([]string, error) { return d.names(), nil }

func (d *disk) names() []string {
	names := make([]string, 0, len(d.logs))
	for name := range d.logs {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// never is the duration of a sync on a disk that hangs.
const never = 1000 * time.Hour

// writeTakes returns how long a direct write takes from now. It does not wait for syncs, so either may end first.
func (d *disk) writeTakes() time.Duration {
	if d.hangs {
		return never
	}
	return 200*time.Microsecond + time.Duration(d.random.ExpFloat64()*float64(800*time.Microsecond)) + d.slow
}

// syncTakes returns how long the next sync takes from now. It waits for earlier ones.
func (d *disk) syncTakes() time.Duration {
	if d.hangs {
		return never
	}
	took := d.writeTakes()
	now := d.cluster.Now()
	busy := d.free - now
	if busy < 2*took {
		// Syncs of different logs share a pass of the syncer, so each occupies the disk for only a part of its
		// duration. All syncs that wait for a pass share the next one, however many there are.
		busy += took / 8
	}
	done := now + max(busy, took)
	d.free = done
	return done - now
}

// crash applies the end of the process to the disk. After a power loss, what was not synced is lost, completely or in
// part. Otherwise the page cache keeps everything written.
func (d *disk) crash(power bool) {
	if d.real != nil {
		d.crashReal(power)
	}
	for _, name := range d.names() {
		d.logs[name].crash(power)
	}
	d.free, d.hangs, d.treacherous, d.broken = 0, false, false, false
}

// syncFails reports whether the sync that has just ended has failed. The first failure ends the process, as the store
// tells the node to stop, and what the kernel had not written yet is lost. With real files the machine may keep running, so that
// the page cache hides the loss.
func (d *disk) syncFails() bool {
	if d.treacherous && !d.broken {
		d.broken = true
		life, power := d.life, d.ledger == nil || d.random.IntN(2) == 0
		d.cluster.trace.line(d.cluster.Now(), "node %d: a sync fails", life.node.id)
		d.cluster.clock.AfterFunc(time.Millisecond, func() {
			if life == life.node.life {
				d.cluster.end(int(life.node.id), power)
			}
		})
	}
	return d.broken
}
