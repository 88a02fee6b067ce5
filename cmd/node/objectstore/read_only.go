package objectstore

import (
	"context"
	"fmt"
	"io/fs"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/objects"
)

var errReadOnly = fmt.Errorf("the node runs with --restore-read-only: %w", fs.ErrPermission)

// isReadOnly reports whether the node must not change the store. The flag has no effect on a cluster that has adopted its store.
func (o *Options) isReadOnly() bool {
	if !o.RestoreReadOnly {
		return false
	}
	state := o.Image().Collector()
	return state.Restoring || state.RestoredFrom != ""
}

// guardedStore fails changes as a store with read-only credentials does, while isReadOnly holds.
type guardedStore struct {
	objects.Store
	isReadOnly func() bool
}

func (s guardedStore) Put(ctx context.Context, key string, parts ...[]byte) error {
	if s.isReadOnly() {
		return errReadOnly
	}
	return s.Store.Put(ctx, key, parts...)
}

func (s guardedStore) Delete(ctx context.Context, key string) error {
	if s.isReadOnly() {
		return errReadOnly
	}
	return s.Store.Delete(ctx, key)
}

// CheckAdoption rejects the adoption of the store in a rehearsal, which would then expire the original's points.
func (a *Access) CheckAdoption() error {
	if a.o.isReadOnly() {
		return msg.Errorf(kerr.PolicyViolation, "this node runs with --restore-read-only, so nothing was changed: if the original is gone "+
			"for good, restart all nodes without that flag, and try again")
	}
	return nil
}
