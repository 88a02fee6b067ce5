package brokersim

import (
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/partitions"
)

// rot is a byte on a disk that differs from what was written and synced. It exists only in real files, as logs in
// memory are not encoded.
type rot struct {
	path string
	// inode is that of the file. A file that was fetched again from another node has a new one.
	inode uint64
	// at is the position of the byte, and is its wrong value.
	at int64
	is byte
}

// segments matches the log files that contain entries.
var segments = lazyregexp.New(`/[0-9]{20}$`)

// Rot ends a node's process and flips a bit in the synced part of its logs. It has no effect on logs in memory.
func (c *Cluster) Rot(id int) {
	c.Kill(id)
	d := c.node(id).disk
	if d.ledger == nil {
		return
	}
	r, err := d.ledger.flip(d.random.Float64())
	if err != nil {
		c.violated("scratch", "flipping a bit: %v", err)
	}
	if r != nil {
		clear(d.promised)
		c.rotten = append(c.rotten, *r)
		c.sometimes(rotted)
	}
}

// rotFaults strike old segments of a node that runs. rot-wipe replaces the disk of node B at the moment at which that of A rots.
var rotFaults = []faultKind{
	{"rot-old", 1, func(c *Cluster, f Fault) { c.harm(f, bearable{least: 2}, func() { c.rotOld(f.A) }) }, nil},
	{"rot-wipe", 2, func(c *Cluster, f Fault) {
		c.harm(Fault{A: f.B, For: f.For}, bearable{least: 3}, func() {
			c.rotOld(f.A)
			c.Wipe(f.B)
		})
	}, nil},
}

// rotOld flips a bit in the oldest segment of each log, while the node runs. Scrubbers then pass every five seconds.
func (c *Cluster) rotOld(id int) {
	n := c.node(id)
	if n.disk.real == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(n.disk.real.open)) {
		if r, err := n.disk.real.open[name].flipOld(); err != nil {
			c.violated("scratch", "flipping a bit: %v", err)
		} else if r != nil {
			c.rotten = append(c.rotten, *r)
			c.sometimes(rotted)
		}
	}
	c.static["log.scrubber.interval.ms"] = "5000" // takes effect only with the next image
	n.inside.Host().ConfigureScrubber(partitions.ScrubberOptions{BytesPerSecond: 8 << 20, Interval: 5 * time.Second})
}

// flipOld damages the last byte of an entry in the first half of the oldest segment, so the end of the log can still be found. It returns
// nil if there is no such segment.
func (l *realLog) flipOld() (*rot, error) {
	o, err := l.Offer(l.LastIndex(), nil) // the directory also has files that compaction has replaced
	if err != nil {
		return nil, nil
	}
	defer o.Close()
	for _, f := range o.Files {
		path := filepath.Join(l.disk.ledger.dir, "partitions", l.name, fmt.Sprintf("%020d", f.First))
		if f.Rewritten {
			path += fmt.Sprintf("-%08x", f.Sum)
		}
		content, _ := os.ReadFile(path) // after a truncation, it has another name
		if len(content) == 0 {
			continue
		}
		end := 0
		for within := l.disk.random.IntN(len(content)) / 2; end <= within; {
			size, n := binary.Uvarint(content[end:])
			end += n + int(size)
		}
		return l.disk.ledger.flipAt(path, int64(end-1))
	}
	return nil, nil
}

// flip damages the byte at the relative position part of all synced log data. It returns nil if there is none.
func (l *ledger) flip(part float64) (*rot, error) {
	files, err := filepath.Glob(filepath.Join(l.dir, "*", "*", "*"))
	if err != nil {
		return nil, err
	}
	var all int64
	for _, path := range files {
		all += l.synced(path)
	}
	at := int64(part * float64(all))
	for _, path := range files {
		if size := l.synced(path); at >= size {
			at -= size
			continue
		}
		return l.flipAt(path, at)
	}
	return nil, nil
}

// synced returns how many bytes of a log file would remain after a power loss.
func (l *ledger) synced(path string) int64 {
	info, err := os.Stat(path)
	if err != nil || !segments.MatchString(path) {
		return 0
	}
	return min(l.durable[inode(info)], info.Size())
}

func (l *ledger) flipAt(path string, at int64) (*rot, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, at); err != nil {
		return nil, err
	}
	b[0] ^= 1 << (at % 8)
	if _, err := f.WriteAt(b, at); err != nil {
		return nil, err
	}
	name, err := filepath.Rel(l.dir, path)
	if err != nil {
		return nil, err
	}
	l.disk.cluster.trace.line(l.disk.cluster.Now(), "node %d: a bit flips in byte %d of %s", l.disk.life.node.id, at, name)
	return &rot{path, inode(info), at, b[0]}, nil
}

// overwritten reports whether the byte has changed again: by a patch, or by a replay of what is beyond the recovery point.
func (r rot) overwritten() bool {
	f, err := os.Open(r.path)
	if err != nil {
		return false
	}
	defer f.Close()
	var b [1]byte
	_, err = f.ReadAt(b[:], r.at)
	return err == nil && b[0] != r.is
}

// lasts reports whether the file still exists.
func (r rot) lasts() bool {
	info, err := os.Stat(r.path)
	return err == nil && inode(info) == r.inode
}
