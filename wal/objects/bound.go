package objects

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
)

// ErrUnverified means that a node has not found its cluster's marker in its store, which may therefore be the wrong one.
var ErrUnverified = errors.New("this node has not found the cluster's marker in its object store")

// markerName is the key of the marker below the storage id. The marker's content is that id.
const markerName = "marker"

// Operation is a method of Store.
type Operation int

// The operations, and their number.
const (
	Put Operation = iota
	Get
	List
	Delete
	Operations
)

func (o Operation) String() string { return [...]string{"put", "get", "list", "delete"}[o] }

// Counters count the calls of one operation. Bytes are those of successful calls.
type Counters struct{ Requests, Errors, Bytes atomic.Int64 }

// Bound is the part of a Store that belongs to one cluster: its keys are relative to the storage id. Every call fails with
// ErrUnverified until Verify has found the marker, and again once the marker is found missing.
type Bound struct {
	Counters [Operations]Counters

	store Store
	id    atomic.Pointer[string] // nil while unverified
}

// Bind returns a Bound that is not verified yet.
func Bind(store Store) *Bound { return &Bound{store: store} }

// Verified reports whether the store is known to be the cluster's. An outage does not change that. b may be nil.
func (b *Bound) Verified() bool { return b != nil && b.id.Load() != nil }

// WriteMarker writes the marker of a new storage id, and reads it back. It must not be called for an id that a cluster has already:
// that would make any store pass for the cluster's.
func (b *Bound) WriteMarker(ctx context.Context, id string) error {
	if err := b.count(Put, len(id), b.store.Put(ctx, id+"/"+markerName, []byte(id))); err != nil {
		return err
	}
	return b.readMarker(ctx, id)
}

// DeleteMarker removes the marker of a storage id that the cluster has not taken.
func (b *Bound) DeleteMarker(ctx context.Context, id string) error {
	return b.count(Delete, 0, b.store.Delete(ctx, id+"/"+markerName))
}

// Verify reads the marker of the cluster's storage id.
func (b *Bound) Verify(ctx context.Context, id string) error {
	err := b.readMarker(ctx, id)
	if err == nil {
		b.id.Store(&id)
	} else if errors.Is(err, ErrUnverified) {
		b.id.Store(nil)
	}
	return err
}

func (b *Bound) readMarker(ctx context.Context, id string) error {
	content := make([]byte, len(id))
	err := b.count(Get, len(id), b.store.Get(ctx, id+"/"+markerName, 0, content))
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrShort) || err == nil && string(content) != id {
		return fmt.Errorf("%w (%s/%s): give all nodes the same store, and copy all objects if it has moved", ErrUnverified, id, markerName)
	}
	return err
}

func (b *Bound) count(op Operation, bytes int, err error) error {
	c := &b.Counters[op]
	c.Requests.Add(1)
	if err == nil {
		c.Bytes.Add(int64(bytes))
	} else if !errors.Is(err, context.Canceled) {
		c.Errors.Add(1)
	}
	return err
}

// Put implements Store. It then reads the marker again: if a volume was unmounted, the object has gone to the directory below it.
func (b *Bound) Put(ctx context.Context, key string, parts ...[]byte) error {
	id, size := b.id.Load(), 0
	if id == nil {
		return ErrUnverified
	}
	for _, part := range parts {
		size += len(part)
	}
	if err := b.count(Put, size, b.store.Put(ctx, *id+"/"+key, parts...)); err != nil {
		return err
	}
	return b.Verify(ctx, *id)
}

// Get implements Store.
func (b *Bound) Get(ctx context.Context, key string, offset int64, into []byte) error {
	id := b.id.Load()
	if id == nil {
		return ErrUnverified
	}
	return b.count(Get, len(into), b.store.Get(ctx, *id+"/"+key, offset, into))
}

// List implements Store. It leaves out the marker.
func (b *Bound) List(ctx context.Context, prefix string, visit func(Info) error) error {
	id := b.id.Load()
	if id == nil {
		return ErrUnverified
	}
	return b.count(List, 0, b.store.List(ctx, *id+"/"+prefix, func(object Info) error {
		key, ours := strings.CutPrefix(object.Key, *id+"/")
		if !ours || key == markerName {
			return nil
		}
		return visit(Info{Key: key, Size: object.Size})
	}))
}

// Delete implements Store.
func (b *Bound) Delete(ctx context.Context, key string) error {
	id := b.id.Load()
	if id == nil {
		return ErrUnverified
	}
	return b.count(Delete, 0, b.store.Delete(ctx, *id+"/"+key))
}
