package loss

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// images is a directory with the durable content of files and directories, each under the number of its inode, so that renaming changes
// nothing. The image of a directory has a line "INODE NAME" for each entry. Images are in the page cache, which a killed process leaves
// behind.
type images string

func imagesOf(ledger string) images { return images(filepath.Join(ledger, "images")) }

func inodeOf(info fs.FileInfo) string {
	return strconv.FormatUint(info.Sys().(*syscall.Stat_t).Ino, 10)
}

// isExempt reports whether a power loss leaves the file alone: its content means nothing, or it is synced without the Disk.
func isExempt(name string) bool {
	return name == "LOCK" || name == "ballast" || filepath.Ext(name) == ".json"
}

func (m images) path(inode string) string { return filepath.Join(string(m), inode) }

// read returns an image, which is empty if nothing is durable.
func (m images) read(inode string) ([]byte, error) {
	content, err := os.ReadFile(m.path(inode))
	return content, ignoreMissing(err)
}

// write replaces an image. If the process is killed meanwhile, each sector is old or new, as after an interrupted sync.
func (m images) write(inode string, content []byte) error {
	if err := m.patch(inode, content, 0); err != nil {
		return err
	}
	return os.Truncate(m.path(inode), int64(len(content)))
}

// writeListing replaces the image of a directory, atomically.
func (m images) writeListing(inode string, listing []byte) error {
	if err := os.WriteFile(m.path("next"), listing, 0o600); err != nil {
		return err
	}
	return os.Rename(m.path("next"), m.path(inode))
}

// store makes the present content of open files and directories their images. It calls sync in between, because what is written during a
// sync may not be covered by it.
func (m images) store(o openFiles, inodes []string, sync func() error) error {
	contents, writers := make([][]byte, len(inodes)), make([]func(string, []byte) error, len(inodes))
	for i, inode := range inodes {
		info, err := o[inode].Stat()
		if err != nil {
			return err
		}
		if info.IsDir() {
			writers[i] = m.writeListing
			contents[i], err = o.list(o[inode].Name())
		} else {
			writers[i] = m.write
			contents[i], err = readUpTo(o[inode], info.Size())
		}
		if err != nil {
			return err
		}
	}
	err := sync()
	for i := 0; i < len(inodes) && err == nil; i++ {
		err = writers[i](inodes[i], contents[i])
	}
	return err
}

func readUpTo(f *os.File, size int64) ([]byte, error) {
	content := make([]byte, size)
	n, err := f.ReadAt(content, 0)
	if errors.Is(err, io.EOF) { // it was truncated meanwhile
		err = nil
	}
	return content[:n], err
}

// patch changes a part of an image.
func (m images) patch(inode string, p []byte, off int64) error {
	f, err := os.OpenFile(m.path(inode), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(p, off)
	return errors.Join(err, f.Close())
}

// names returns the inodes of a directory's durable names.
func (m images) names(inode string) (map[string]string, error) {
	listing, err := m.read(inode)
	names := map[string]string{}
	for line := range strings.Lines(string(listing)) {
		inode, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		names[name] = inode
	}
	return names, err
}

// openFiles holds files and directories by their inodes. While they are open, no new file gets the inode, and with it the image, of one
// that was deleted.
type openFiles map[string]*os.File

// open opens a file unless it is open, and returns its inode.
func (o openFiles) open(path string) (inode string, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	info, err := f.Stat()
	if err != nil {
		return "", errors.Join(err, f.Close())
	}
	if inode = inodeOf(info); o[inode] != nil {
		return inode, f.Close()
	}
	o[inode] = f
	return inode, nil
}

// openAll opens dir and everything below it, and returns the inodes.
func (o openFiles) openAll(dir string) (inodes []string, err error) {
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || isExempt(e.Name()) {
			return ignoreMissing(err)
		}
		inode, err := o.open(path)
		if err == nil {
			inodes = append(inodes, inode)
		}
		return ignoreMissing(err)
	})
	return inodes, err
}

// list returns the image that a directory would have if it were synced now.
func (o openFiles) list(dir string) ([]byte, error) {
	entries, err := os.ReadDir(dir)
	var listing []byte
	for _, e := range entries {
		if isExempt(e.Name()) {
			continue
		}
		inode, err := o.open(filepath.Join(dir, e.Name()))
		if err == nil {
			listing = fmt.Appendf(listing, "%s %s\n", inode, e.Name())
		} else if ignoreMissing(err) != nil {
			return nil, err
		}
	}
	return listing, ignoreMissing(err)
}

func (o openFiles) close() {
	for _, f := range o {
		f.Close()
	}
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
