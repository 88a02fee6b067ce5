package objects

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
)

// Check tries all that a node needs of a store with one object of its own, and calls passed after each operation that works.
func Check(ctx context.Context, store Store, passed func(Operation)) error {
	key, content := "check-"+rand.Text(), make([]byte, 1<<20)
	rand.Read(content)
	if err := store.Put(ctx, key, content); err != nil {
		return err
	}
	passed(Put)
	var failures []error
	note := func(op Operation, err error) {
		if err == nil {
			passed(op)
		}
		failures = append(failures, err)
	}
	note(Get, checkGet(ctx, store, key, content))
	note(List, checkList(ctx, store, Info{key, int64(len(content))}))
	note(Delete, checkDelete(ctx, store, key))
	return errors.Join(failures...)
}

func checkGet(ctx context.Context, store Store, key string, content []byte) error {
	const offset = 1000
	part := make([]byte, len(content)/2)
	err := store.Get(ctx, key, offset, part)
	if err == nil && !bytes.HasPrefix(content[offset:], part) {
		return fmt.Errorf("get %s: got other bytes than were written: check the endpoint, and any proxy before it", key)
	}
	return err
}

func checkList(ctx context.Context, store Store, want Info) error {
	var got []Info
	err := store.List(ctx, want.Key, func(object Info) error {
		got = append(got, object)
		return nil
	})
	if err == nil && !slices.Contains(got, want) {
		return fmt.Errorf("list %s: the new object is missing: the store must be strongly consistent", want.Key)
	}
	return err
}

func checkDelete(ctx context.Context, store Store, key string) error {
	err := store.Delete(ctx, key)
	if err == nil && store.Get(ctx, key, 0, make([]byte, 1)) == nil {
		return fmt.Errorf("delete %s: the object can still be read: the store must be strongly consistent", key)
	}
	return err
}
