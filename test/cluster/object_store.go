package cluster

import (
	"os"
	"path/filepath"

	"github.com/troupe/troupe/wal/objects"
)

// Tiered gives the nodes a shared directory as their object store, so that topics can have remote.storage.enable.
func Tiered() Option { return func(o *options) { o.tiered = true } }

// ObjectStore returns the directory of the object store, or "" without Tiered. Renaming it causes an outage.
func (c *Cluster) ObjectStore() string {
	if !c.o.tiered {
		return ""
	}
	return filepath.Join(c.dir, "objects")
}

func (c *Cluster) makeObjectStore() {
	c.t.Helper()
	if !c.o.tiered {
		return
	}
	if err := os.Mkdir(c.ObjectStore(), 0o750); err != nil {
		c.t.Fatal(err)
	}
}

func (s *childSpec) objectStore() objects.Store {
	if s.ObjectStore == "" {
		return nil
	}
	return objects.Directory(s.ObjectStore)
}
