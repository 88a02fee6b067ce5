package disk

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guardedFS hides the failures of log files from Pebble, and reports them to the Storage. Pebble would panic with its mutex unlocked, which
// ends the process with a fatal error that shows no cause.
//
// After a failure, nothing more is written to any log. So the logs on disk lack only the latest writes, as after a crash.
type guardedFS struct {
	vfs.FS
	storage *Storage
}

func (g guardedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return g.guard(name, func() (vfs.File, error) { return g.FS.Create(name, category) })
}

func (g guardedFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return g.guard(name, func() (vfs.File, error) { return g.FS.ReuseForWrite(old, name, category) })
}

func (g guardedFS) guard(name string, open func() (vfs.File, error)) (vfs.File, error) {
	if !strings.HasSuffix(name, ".log") {
		return open()
	}
	log := guardedLog{vfs.NewMemFile(nil), g.storage}
	log.try(func() error {
		f, err := open()
		if err == nil {
			log.File = f
		}
		return err
	})
	return log, nil
}

type guardedLog struct {
	vfs.File
	storage *Storage
}

func (l guardedLog) try(operation func() error) {
	if l.storage.logFailure.Load() == nil {
		l.storage.noteLogFailure(operation())
	}
}

func (l guardedLog) Write(p []byte) (int, error) {
	l.try(func() error { _, err := l.File.Write(p); return err })
	return len(p), nil
}

func (l guardedLog) Sync() error     { l.try(l.File.Sync); return nil }
func (l guardedLog) SyncData() error { l.try(l.File.SyncData); return nil }
func (l guardedLog) Close() error    { l.storage.noteLogFailure(l.File.Close()); return nil }

func (l guardedLog) SyncTo(length int64) (fullSync bool, _ error) {
	l.try(func() (err error) { fullSync, err = l.File.SyncTo(length); return err })
	return fullSync, nil
}
