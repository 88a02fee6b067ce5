package objects

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// Directory is a Store in the directory of that path, which must exist. Each object is a file.
//
// A crash during Put can leave a file whose name is the key followed by "-partial" and random letters. It is listed as an object, so
// that it is collected like any other upload that was never committed.
type Directory string

// file returns the path of a key, unless the key is invalid or the context is done.
func (d Directory) file(ctx context.Context, key string) (string, error) {
	if !fs.ValidPath(key) || strings.Contains("/"+key, "/.") {
		return "", fmt.Errorf("invalid object key %q", key)
	}
	return filepath.Join(string(d), key), ctx.Err()
}

// Put implements Store.
func (d Directory) Put(ctx context.Context, key string, parts ...[]byte) error {
	name, err := d.file(ctx, key)
	if err != nil {
		return err
	}
	file, err := d.create(key + "-partial" + rand.Text())
	if err != nil {
		return err
	}
	err = errors.Join(writeAndSync(file, parts), file.Close())
	if err == nil {
		err = os.Rename(file.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	// Another node may have made a parent and not synced it yet.
	for dir := key; dir != "." && err == nil; {
		dir = path.Dir(dir)
		err = d.sync(dir)
	}
	return err
}

// create makes a file and its parents, but never the store's own directory, whose absence means that a volume is not mounted.
func (d Directory) create(key string) (*os.File, error) {
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if err := root.MkdirAll(path.Dir(key), 0o750); err != nil {
		return nil, err
	}
	return os.OpenFile(filepath.Join(string(d), key), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
}

func writeAndSync(file *os.File, parts [][]byte) error {
	for _, part := range parts {
		if _, err := file.Write(part); err != nil {
			return err
		}
	}
	return file.Sync()
}

func (d Directory) sync(dir string) error {
	file, err := os.Open(filepath.Join(string(d), dir))
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// missing reports whether err means that a file is absent from a store that is itself present.
func (d Directory) missing(err error) bool {
	if !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, err = os.Stat(string(d))
	return err == nil
}

// Get implements Store.
func (d Directory) Get(ctx context.Context, key string, offset int64, into []byte) error {
	name, err := d.file(ctx, key)
	if err != nil {
		return err
	}
	file, err := os.Open(name)
	if d.missing(err) {
		return fmt.Errorf("get %s: %w", key, ErrNotFound)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.ReadAt(into, offset)
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("get %d bytes at %d of %s: %w", len(into), offset, key, ErrShort)
	}
	return err
}

// List implements Store.
func (d Directory) List(ctx context.Context, prefix string, visit func(Info) error) error {
	return fs.WalkDir(os.DirFS(string(d)), path.Dir(prefix), func(key string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case d.missing(err):
			return nil
		case err != nil:
			return fmt.Errorf("list %s: %w", d, err)
		case !info.Mode().IsRegular() || !strings.HasPrefix(key, prefix) || strings.Contains("/"+key, "/."):
			return nil
		}
		return visit(Info{Key: key, Size: info.Size()})
	})
}

// Delete implements Store. It leaves empty directories, since another node may be about to write into them.
func (d Directory) Delete(ctx context.Context, key string) error {
	name, err := d.file(ctx, key)
	if err != nil {
		return err
	}
	err = os.Remove(name)
	if d.missing(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return d.sync(path.Dir(key))
}
