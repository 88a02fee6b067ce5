package loss

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
)

const sector = 512

// powerLoss takes from a data directory what its ledger doesn't have.
type powerLoss struct {
	images images
	// choose returns a number below n. If that is always 0, everything is lost that can be.
	choose func(n int) int
}

// losePower does to a data directory what a power loss may do. What is left is durable.
func losePower(dir, ledger string, choose func(n int) int) error {
	p := powerLoss{imagesOf(ledger), choose}
	if err := p.loseNames(dir); err != nil {
		return err
	}
	files := openFiles{}
	defer files.close()
	inodes, err := files.openAll(dir)
	if err != nil {
		return err
	}
	return p.images.store(files, inodes, func() error { return nil })
}

// loseNames visits everything below dir. A name that was not synced may be gone, or still be that of the file that it has replaced.
func (p powerLoss) loseNames(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	durable, err := p.images.names(inodeOf(info))
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !isExempt(e.Name()) {
			err = errors.Join(err, p.loseEntry(filepath.Join(dir, e.Name()), durable[e.Name()]))
		}
	}
	return err
}

// loseEntry handles one name, which durably belongs to that inode, or to none.
func (p powerLoss) loseEntry(path, durable string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	inode := inodeOf(info)
	lost := inode != durable && p.choose(2) == 0
	switch {
	case lost && durable == "":
		return os.RemoveAll(path)
	case info.IsDir():
		return p.loseNames(path)
	case lost:
		old, err := p.images.read(durable)
		return errors.Join(err, os.WriteFile(path, old, 0o600))
	}
	old, err := p.images.read(inode)
	if err != nil {
		return err
	}
	written, err := os.ReadFile(path)
	if err != nil || bytes.Equal(old, written) {
		return err
	}
	return os.WriteFile(path, p.tear(old, written), 0o600)
}

// tear returns what is left of a file whose durable content is old: any length between the two, and each sector old or new.
func (p powerLoss) tear(old, written []byte) []byte {
	lengths := []int{len(old), len(written), len(written), len(old) + p.choose(max(len(written)-len(old), 0)+1)}
	left := make([]byte, lengths[p.choose(len(lengths))])
	copy(left, old)
	odds := []int{1, 2, 16}[p.choose(3)] // one in so many sectors is lost
	for at := 0; at < min(len(left), len(written)); at += sector {
		if p.choose(odds) != 0 {
			copy(left[at:], written[at:min(at+sector, len(written))])
		}
	}
	return left
}
