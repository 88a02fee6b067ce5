package compaction

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal"
)

// killableDisk is the real disk, without syncs, until the process is killed after a number of steps.
type killableDisk struct {
	wal.Disk
	left    atomic.Int64 // remaining steps; below 0: unlimited
	written atomic.Int64 // bytes
}

var errKilled = errors.New("the process was killed")

func (d *killableDisk) step() error {
	for {
		n := d.left.Load()
		if n == 0 {
			return errKilled
		}
		if n < 0 || d.left.CompareAndSwap(n, n-1) {
			return nil
		}
	}
}

func (d *killableDisk) Sync(*os.File) error    { return d.step() }
func (d *killableDisk) SyncAll(*os.File) error { return d.step() }

func (d *killableDisk) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	if err := d.step(); err != nil {
		return 0, err
	}
	d.written.Add(int64(len(p)))
	return d.Disk.WriteAt(f, p, off)
}

func (d *killableDisk) WriteDirect(f *os.File, p []byte, off int64) error {
	if err := d.step(); err != nil {
		return err
	}
	return d.Disk.WriteDirect(f, p, off)
}

func (d *killableDisk) Rename(from, to string) error {
	if err := d.step(); err != nil {
		return err
	}
	return d.Disk.Rename(from, to)
}

const reserve = 8 << 20

// Space leaves room for the commit log, but none for the ballast, which would cost time.
func (d *killableDisk) Space(string) (free, total int64, err error) {
	return reserve + 2<<20, 1 << 30, nil
}

// node is a store with one log. It can be killed and started again.
type node struct {
	t     testing.TB
	dir   string
	disk  *killableDisk
	store *wal.Store
	log   *wal.Log
	// skips, if set, reports whether a pass gives up the current group at the next frame.
	skips func() bool
}

func startNode(t testing.TB) *node {
	n := &node{t: t, dir: scratch.Dir(t)}
	n.open()
	t.Cleanup(func() { n.store.Close() })
	return n
}

func (n *node) open() {
	n.disk = &killableDisk{Disk: wal.RealDisk()}
	n.disk.left.Store(-1)
	s, err := wal.OpenStore(wal.Options{Dir: n.dir, Disk: n.disk, Log: zerolog.Nop(), Reserve: reserve,
		CommitLogBytes: wal.MinCommitLogBytes, Now: func() time.Time { return time.UnixMilli(1) }})
	if err == nil {
		n.store = s
		n.log, err = s.Open("p")
	}
	if err != nil {
		n.t.Fatal(err)
	}
	if d := n.log.Damage(); len(d) > 0 {
		n.t.Fatalf("the log is damaged: %v", d)
	}
}

// restart starts another process with the files that the killed one has left.
func (n *node) restart() {
	n.disk.left.Store(0)
	to := scratch.Dir(n.t)
	err := filepath.WalkDir(n.dir, func(path string, e os.DirEntry, err error) error {
		if errors.Is(err, os.ErrNotExist) {
			return nil // deleted in the meantime
		}
		if err != nil {
			return err
		}
		target := filepath.Join(to, strings.TrimPrefix(path, n.dir))
		if e.IsDir() {
			return os.MkdirAll(target, 0o750)
		}
		b, err := os.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) {
			return nil
		}
		if err == nil {
			err = os.WriteFile(target, b, 0o640)
		}
		return err
	})
	if err != nil {
		n.t.Fatal(err)
	}
	n.store.Close()
	os.RemoveAll(n.dir)
	n.dir = to
	n.open()
}

// save makes the log durable, and saves a state as of its end.
func (n *node) save() {
	done := make(chan error, 1)
	n.log.Sync(nil, func(err error) { done <- err })
	if err := <-done; err != nil {
		n.t.Fatal(err)
	}
	saved := make(chan struct{})
	n.log.SaveState(n.log.LastIndex(), nil, func(err error) {
		if err == nil {
			close(saved)
		}
	})
	<-saved
}

// compact makes one pass over the log, as the package comment shows.
func (n *node) compact(p Plan, o Options, covered func(end int64)) error {
	reader := n.log.Reader()
	o.Aborted = reader.Aborted(0, p.To)
	pass := NewPass(p, o)
	for f, err := range reader.Frames(p.From, p.To) {
		if err != nil {
			return err
		}
		if full, err := pass.Index(f); err != nil {
			return err
		} else if full {
			break
		}
	}
	groups := pass.Groups()
	covered(pass.End())
	n.log.StartCompacting(pass.End())
groups:
	for _, g := range groups {
		r, err := n.log.NewReplacement(g.First, g.Last)
		if err != nil {
			return err
		}
		for f, err := range r.Frames() {
			if n.skips != nil && n.skips() {
				r.Discard()
				pass.Skip()
				continue groups
			}
			if err == nil {
				f, err = pass.Rewrite(f)
			}
			if err == nil && f != nil {
				err = r.Append(f)
			}
			if err != nil {
				r.Discard()
				return err
			}
		}
		r.SetAborted(pass.Aborted())
		if err := r.Finish(); err != nil {
			return err
		}
		if err := n.log.Replace(r); err != nil {
			return err
		}
	}
	if pass.Partial() {
		return nil
	}
	return n.log.SetCompacted(pass.End())
}
