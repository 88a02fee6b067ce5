package wal

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

const sectorBytes = 512

// modelDisk knows what a device would hold of a directory tree, by the assumptions in doc.go. The real files stand for the page cache.
// It compares with these, because tidwall/wal and package os change them without a Disk. It is for a store with a Driver.
type modelDisk struct {
	realDisk
	t    testing.TB
	path string

	root   *inode
	inodes map[uint64]*inode
	seen   []*inode // in the order in which they were found
	// before is called when an operation has reached the page cache, and is not durable yet. Its error fails the operation.
	before   func(op, path string) error
	syncsAll bool
	free     int64
}

// inode is a file or a directory.
type inode struct {
	file   *os.File // stays open, so that its number is not used again
	stored []byte
	// lost has the sectors whose write-back has failed, as the page cache shows them. No sync writes them until they are written again.
	lost map[int][]byte
	// The names in a directory, on the device and at the last scan. They are nil for a file.
	storedNames, names map[string]*inode
}

// entryName is a name in a directory.
type entryName struct {
	dir  *inode
	name string
}

// newModelDisk returns a disk on which everything below path is durable.
func newModelDisk(t testing.TB, path string) *modelDisk {
	d := &modelDisk{t: t, path: path, inodes: map[uint64]*inode{}, before: func(string, string) error { return nil }, free: ballastBytes}
	d.root = d.find(path)
	d.storeAll()
	return d
}

func (d *modelDisk) close() {
	for _, n := range d.seen {
		n.file.Close()
	}
}

func (d *modelDisk) must(err error) {
	if err != nil {
		d.t.Fatalf("model disk: %v", err)
	}
}

func (d *modelDisk) find(path string) *inode {
	var st syscall.Stat_t
	d.must(syscall.Lstat(path, &st))
	if n := d.inodes[st.Ino]; n != nil {
		return n
	}
	n, flag := &inode{lost: map[int][]byte{}}, os.O_RDWR
	if st.Mode&syscall.S_IFMT == syscall.S_IFDIR {
		n.storedNames, n.names, flag = map[string]*inode{}, map[string]*inode{}, os.O_RDONLY
	}
	var err error
	n.file, err = os.OpenFile(path, flag, 0)
	d.must(err)
	d.inodes[st.Ino], d.seen = n, append(d.seen, n)
	return n
}

// inodeOf returns the inode of an open file, or nil if the file was deleted before the model saw it.
func (d *modelDisk) inodeOf(f *os.File) *inode {
	var st syscall.Stat_t
	d.must(syscall.Fstat(int(f.Fd()), &st))
	if d.inodes[st.Ino] == nil {
		d.scan()
	}
	return d.inodes[st.Ino]
}

// scan reads the current names.
func (d *modelDisk) scan() {
	for _, n := range d.seen {
		clear(n.names)
	}
	var walk func(*inode, string)
	walk = func(dir *inode, path string) {
		entries, err := os.ReadDir(path)
		d.must(err)
		for _, e := range entries {
			if e.Name() == ballastFile {
				continue
			}
			child := path + "/" + e.Name()
			if dir.names[e.Name()] = d.find(child); e.IsDir() {
				walk(dir.names[e.Name()], child)
			}
		}
	}
	walk(d.root, d.path)
}

// changedNames returns the names that are not durable. Those of one rename are in one group, since it is atomic.
func (d *modelDisk) changedNames() (groups [][]entryName) {
	d.scan()
	for _, dir := range d.seen {
		if maps.Equal(dir.names, dir.storedNames) {
			continue
		}
		both := maps.Clone(dir.names)
		maps.Copy(both, dir.storedNames)
		for _, name := range slices.Sorted(maps.Keys(both)) {
			if dir.names[name] == dir.storedNames[name] {
				continue
			}
			e := entryName{dir, name}
			group := []entryName{e}
			groups = slices.DeleteFunc(groups, func(other []entryName) bool {
				joins := slices.ContainsFunc(other, func(o entryName) bool { return e.movedTo(o) || o.movedTo(e) })
				if joins {
					group = append(group, other...)
				}
				return joins
			})
			groups = append(groups, group)
		}
	}
	return groups
}

func (e entryName) movedTo(to entryName) bool {
	n := e.dir.storedNames[e.name]
	return n != nil && n == to.dir.names[to.name]
}

func (e entryName) store() {
	if e.dir.storedNames[e.name] = e.dir.names[e.name]; e.dir.names[e.name] == nil {
		delete(e.dir.storedNames, e.name)
	}
}

// sectorOf returns the part of b in a sector.
func sectorOf(b []byte, i int) []byte {
	return b[min(len(b), i*sectorBytes):min(len(b), (i+1)*sectorBytes)]
}

// setSector gives a sector of b the content that it has in from, which reads as zeros after its end.
func setSector(b []byte, i int, from []byte) {
	clear(sectorOf(b, i))
	copy(sectorOf(b, i), sectorOf(from, i))
}

// written returns what a successful sync of a file would leave on the device.
func (d *modelDisk) written(n *inode) []byte {
	info, err := n.file.Stat()
	d.must(err)
	b := make([]byte, info.Size())
	_, err = n.file.ReadAt(b, 0)
	d.must(err)
	for i, shown := range n.lost {
		if bytes.Equal(sectorOf(b, i), shown) {
			setSector(b, i, n.stored)
		} else {
			delete(n.lost, i)
		}
	}
	return b
}

func (d *modelDisk) storeAll() {
	d.scan()
	for _, n := range d.seen {
		if n.storedNames = maps.Clone(n.names); n.names == nil {
			n.stored = d.written(n)
		}
	}
}

func (d *modelDisk) loseWriteBacks(n *inode) {
	b := d.written(n)
	for i := 0; i*sectorBytes < len(b); i++ {
		if n.lost[i] == nil && !bytes.Equal(sectorOf(b, i), sectorOf(n.stored, i)) {
			n.lost[i] = sectorOf(b, i)
		}
	}
}

func (d *modelDisk) Sync(f *os.File) error {
	n, err := d.inodeOf(f), d.before("sync", f.Name())
	switch {
	case n == nil:
	case n.names == nil && err == nil:
		n.stored = d.written(n)
	case n.names == nil:
		d.loseWriteBacks(n)
	case err == nil:
		for _, group := range d.changedNames() {
			if slices.ContainsFunc(group, func(e entryName) bool { return e.dir == n }) {
				for _, e := range group {
					e.store()
				}
			}
		}
	}
	return err
}

func (d *modelDisk) SyncAll(dir *os.File) error {
	if !d.syncsAll {
		return ErrNoSyncAll
	}
	err := d.before("sync all", dir.Name())
	if err == nil {
		d.storeAll()
	}
	return err
}

func (d *modelDisk) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	if err := d.before("write", f.Name()); err != nil {
		n, _ := f.WriteAt(p[:len(p)/2], off)
		return n, err
	}
	if n := d.inodeOf(f); n != nil {
		for i := int(off) / sectorBytes; i*sectorBytes < int(off)+len(p); i++ {
			delete(n.lost, i)
		}
	}
	return f.WriteAt(p, off)
}

// WriteDirect leaves the sectors of a failed write undecided: each crash may find them old or new.
func (d *modelDisk) WriteDirect(f *os.File, p []byte, off int64) error {
	if off%commitBlock != 0 || len(p)%commitBlock != 0 {
		d.t.Errorf("a direct write has %d bytes at byte %d, want whole blocks", len(p), off)
	}
	n, op := d.inodeOf(f), "commit"
	_, err := n.file.WriteAt(p, off)
	d.must(err)
	if int(off) >= len(n.stored) || bytes.Equal(p[:cycleHeader], make([]byte, cycleHeader)) {
		op = "grow"
	}
	if err := d.before(op, f.Name()); err != nil {
		return err
	}
	stored := make([]byte, max(len(n.stored), int(off)+len(p))) // images share the old array
	copy(stored, n.stored)
	copy(stored[off:], p)
	n.stored = stored
	return nil
}

func (d *modelDisk) Uncache(f *os.File, from int64) error {
	n := d.inodeOf(f)
	if err := d.before("uncache", f.Name()); err != nil || len(n.lost) == 0 {
		return err
	}
	b := d.written(n)
	for i := range n.lost {
		if i >= int(from)/sectorBytes {
			_, err := n.file.WriteAt(sectorOf(b, i), int64(i)*sectorBytes)
			d.must(err)
			delete(n.lost, i)
		}
	}
	return nil
}

func (d *modelDisk) Truncate(f *os.File, size int64) error {
	if err := d.before("truncate", f.Name()); err != nil {
		return err
	}
	return f.Truncate(size)
}

func (d *modelDisk) Rename(from, to string) error {
	if err := d.before("rename", to); err != nil {
		return err
	}
	return os.Rename(from, to)
}

func (d *modelDisk) Reserve(*os.File, int64, int64) error { return nil }

func (d *modelDisk) Space(string) (free, total int64, err error) { return d.free, 1 << 40, nil }

// diskImage is a directory tree after a power failure. Names of the same file share one diskImage.
type diskImage struct {
	content []byte
	names   map[string]*diskImage // nil for a file
}

// survival decides what a power failure leaves of changes that were not synced. It returns a number below n: 0 stands for the old state,
// and n-1 for the new one.
type survival func(n int) int

func nothingSurvives(int) int { return 0 }
func allSurvives(n int) int   { return n - 1 }

// image returns what a power failure could leave now.
func (d *modelDisk) image(pick survival) *diskImage {
	isNew := map[entryName]bool{}
	for _, group := range d.changedNames() {
		kept := pick(2) == 1
		for _, e := range group {
			isNew[e] = kept
		}
	}
	made := map[*inode]*diskImage{}
	var build func(*inode) *diskImage
	build = func(n *inode) *diskImage {
		if made[n] != nil {
			return made[n]
		}
		im := &diskImage{}
		if made[n] = im; n.names == nil {
			im.content = mixSectors(n.stored, d.written(n), pick)
			return im
		}
		both := maps.Clone(n.names)
		maps.Copy(both, n.storedNames)
		im.names = map[string]*diskImage{}
		for _, name := range slices.Sorted(maps.Keys(both)) {
			child := n.storedNames[name]
			if isNew[entryName{n, name}] {
				child = n.names[name]
			}
			if child != nil {
				im.names[name] = build(child)
			}
		}
		return im
	}
	return build(d.root)
}

// mixSectors returns a file with a length between those of two versions, and each sector from one of them.
func mixSectors(stored, written []byte, pick survival) []byte {
	if bytes.Equal(stored, written) {
		return stored
	}
	switch pick(4) {
	case 0:
		return stored
	case 3:
		return written
	}
	short, long := min(len(stored), len(written)), max(len(stored), len(written))
	b := make([]byte, []int{len(stored), short + pick(long-short+1), len(written)}[pick(3)])
	copy(b, stored)
	oneIn := 2 + 10*pick(2) // with few losses, whole entries follow a hole
	for i := 0; i*sectorBytes < min(len(b), len(written)); i++ {
		if pick(oneIn) > 0 {
			setSector(b, i, written)
		}
	}
	return b
}

// restore creates the tree in the empty directory path.
func (im *diskImage) restore(t testing.TB, path string, made map[*diskImage]string) {
	for name, child := range im.names {
		at := filepath.Join(path, name)
		var err error
		switch {
		case child.names != nil:
			if err = os.Mkdir(at, 0o750); err == nil {
				child.restore(t, at, made)
			}
		case made[child] != "":
			err = os.Link(made[child], at)
		default:
			made[child], err = at, os.WriteFile(at, child.content, 0o640)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
