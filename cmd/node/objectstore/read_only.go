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

// readOnlyStore fails changes as a store with read-only credentials does.
type readOnlyStore struct{ objects.Store }

func (readOnlyStore) Put(context.Context, string, ...[]byte) error { return errReadOnly }

func (readOnlyStore) Delete(context.Context, string) error { return errReadOnly }

// CheckAdoption rejects the adoption of the store in a rehearsal, which would then expire the original's points.
func (a *Access) CheckAdoption() error {
	if a.o.RestoreReadOnly {
		return msg.Errorf(kerr.PolicyViolation, "this node runs with --restore-read-only, so nothing was changed: if the original is gone "+
			"for good, restart all nodes without that flag, and try again")
	}
	return nil
}
