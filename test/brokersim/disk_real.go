package brokersim

import (
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"

	inside "github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/wal"
)

// realStore is the product's own store, in a ledger's directory.
type realStore struct {
	*wal.Store
	disk   *disk
	driver *driver
	open   map[string]*realLog
	// idle are the logs that were closed when the process started, and still are.
	idle map[string]bool
}

var _ inside.Store = (*realStore)(nil)

// realLog is a log of a realStore.
type realLog struct {
	*wal.Log
	disk *disk
	name string
	// durable is how far the log was synced.
	durable reach
	// requests and responses count those of Sync.
	requests, responses int
	closed              bool
}

var _ partitions.Log = (*realLog)(nil)

// mount opens the disk's logs for a process.
func (d *disk) mount(p *process) (inside.Store, partitions.FileLinks, error) {
	if !d.cluster.knobs.files {
		return d, nil, nil
	}
	failed := func(error) {
		d.treacherous = true // a failed direct write ends the process, too
		d.syncFails()
	}
	if err := d.openStore(p.clock.Now, failed); err != nil {
		return nil, nil, err
	}
	if d.cluster.o.compaction { // now that the commit log is replayed
		if err := d.ledger.backdate(p.clock.Now()); err != nil {
			return nil, nil, err
		}
	}
	return d.real, p.relay, nil
}

// openStore opens the product's store for the process d.life.
func (d *disk) openStore(now func() time.Time, failed func(error)) (err error) {
	if d.readOnly {
		return errReadOnly
	}
	if d.ledger == nil {
		if d.ledger, err = newLedger(d); err != nil {
			return err
		}
	}
	driver := &driver{disk: d, life: d.life}
	store, err := wal.OpenStore(wal.Options{
		Dir: d.ledger.dir, TailMemory: 4 << 20, CommitLogBytes: d.cluster.knobs.commitLog, Log: zerolog.Nop(), Now: now,
		Boot: fmt.Sprint("boot ", d.boots), Disk: d.ledger, Driver: driver,
		Fatal: func(err error) {
			if !driver.life.dead {
				failed(err)
			}
		},
	})
	if err == nil {
		d.real = &realStore{Store: store, disk: d, driver: driver, open: map[string]*realLog{}, idle: map[string]bool{}}
	}
	return err
}

// crashReal applies the end of the process, and after a power loss removes what was not synced.
func (d *disk) crashReal(power bool) {
	syncFailed := d.broken
	d.real.driver.interrupt()
	d.markStore()
	d.real.Abandon()
	d.real = nil
	var err error
	if power {
		d.boots++
		err = d.ledger.crash(d.random)
	} else if syncFailed {
		d.cluster.sometimes(writeBackLost)
		err = d.ledger.loseWriteBacks(d.random)
	}
	if err != nil {
		d.cluster.violated("scratch", "%v", err)
	}
}

// unmount closes the store at the end of the simulation.
func (d *disk) unmount() {
	d.thaw()
	if d.real != nil {
		d.real.Abandon()
		d.real = nil
	}
	if d.ledger != nil {
		d.ledger.remove()
	}
}

// Open implements partitions.Store.
func (s *realStore) Open(name string) (partitions.Log, error) {
	if s.disk.cluster.Now() < s.disk.opensFrom {
		return nil, errIO
	}
	if s.disk.readOnly {
		return nil, errReadOnly
	}
	l, err := s.Store.Open(name)
	if err != nil {
		return nil, err
	}
	opened := &realLog{Log: l, disk: s.disk, name: name}
	opened.durable = opened.written()
	opened.checkKept()
	if s.idle[name] {
		delete(s.idle, name)
		s.disk.cluster.checks.logsMatch.resumed(name, l.LastIndex(), l.HardState().Term)
	}
	s.open[name] = opened
	return opened, nil
}

// Files implements partitions.Store.
func (s *realStore) Files() partitions.StoreFiles { return s }

// OutOfSpaceFor implements partitions.Store.
func (s *realStore) OutOfSpaceFor(string) bool { return s.OutOfSpace() }

// ClosedLog implements partitions.StoreFiles.
func (s *realStore) ClosedLog(name string, replica uint64) (*wal.ClosedLog, bool) {
	l, exists := s.Store.ClosedLog(name, replica)
	s.idle[name] = l != nil
	return l, exists
}

// Remove implements partitions.Store.
func (s *realStore) Remove(name string) error {
	if s.disk.readOnly {
		return errReadOnly
	}
	delete(s.open, name)
	delete(s.disk.promised, name)
	return s.Store.Remove(name)
}

// Append implements partitions.Log. tidwall/wal opens its files itself, so write errors are simulated here.
func (l *realLog) Append(first uint64, frames []wal.Frame) error {
	l.disk.awaitThaw()
	if l.disk.readOnly {
		return errReadOnly
	}
	if l.disk.failing {
		return fmt.Errorf("appending entry %d to %s: %w", first, l.name, errIO)
	}
	if err := l.Log.Append(first, frames); err != nil {
		return err
	}
	for i, f := range frames {
		l.disk.cluster.wrote(l.name, first+uint64(i), f)
	}
	return nil
}

// SetOwner implements partitions.Log.
func (l *realLog) SetOwner(o wal.Owner) {
	l.Log.SetOwner(o)
	l.disk.disowned(l.name, o)
}

// Reader implements partitions.Log.
func (l *realLog) Reader() partitions.Reader { return partitions.DiskReader{Reader: l.Log.Reader()} }

// Files implements partitions.Log.
func (l *realLog) Files() partitions.LogFiles { return l }

// driver runs the store's background work on the simulation's goroutine. The store does all of a cycle when its time is over.
type driver struct {
	disk *disk
	life *life
	// syncing and writing finish the last cycle of each kind, unless it is finished. starting points to one of them between the
	// question how long a cycle takes and the call of After for it.
	syncing, writing func()
	starting         *func()
}

var _ wal.Driver = (*driver)(nil)

// After implements wal.Driver.
func (d *driver) After(after time.Duration, f func()) func() {
	if d.starting != nil && after < never {
		*d.starting = f
	}
	d.starting = nil
	t := d.disk.cluster.clock.AfterFunc(after, func() { d.life.do(f) })
	return func() { t.Stop() }
}

// SyncTakes implements wal.Driver.
func (d *driver) SyncTakes(int) time.Duration {
	d.starting = &d.syncing
	return d.disk.watched(d.disk.syncTakes()) + time.Duration(d.disk.random.Float64()*float64(d.disk.cluster.knobs.syncLag))
}

// WriteTakes implements wal.Driver.
func (d *driver) WriteTakes(int) time.Duration {
	d.starting = &d.writing
	return d.disk.watched(max(d.disk.writeTakes(), d.disk.thawsAt-d.disk.cluster.Now()))
}

// interrupt lets the cycles that are in flight at a crash get as far as their direct write or their first sync, which fails. So they
// leave a part of what they write.
func (d *driver) interrupt() {
	d.disk.broken = true
	cycles := []func(){d.writing, d.syncing}
	if d.disk.random.IntN(4) == 0 { // the first failure stops the store
		slices.Reverse(cycles)
	}
	for _, finish := range cycles {
		if finish != nil {
			finish()
		}
	}
}
