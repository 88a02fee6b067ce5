package streams

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
)

// The alias of a stored key is what its Serde makes of it by decoding and encoding, if that differs. Such a key does no harm until its
// alias is looked up, so only that fails. The entry can't stand in for the result, since the key may have been deleted under its alias.

// aliasedStore is the store of a step in which some keys have an alias.
type aliasedStore struct {
	Store
	spec *storeSpec
	// entries has those of each alias. They may have been deleted since.
	entries map[string][]string
}

func errAlias(spec *storeSpec, alias string) error {
	return fmt.Errorf("the key %q of step %s is encoded otherwise than in its state, so that would be missed: %s", shorten(alias),
		spec.name, keysRemedy)
}

// checkAlias stops the task if a step has state for a key under other bytes. A table that is about to change the key moves its row instead.
func (t *task) checkAlias(step string, key []byte, isChange bool) {
	aliased := t.aliased[step]
	if aliased == nil {
		return
	}
	s := t.states[aliased.spec.index]
	for _, entry := range aliased.entries[string(key)] {
		switch row := s.get(entry); {
		case row == nil:
		case !isChange || s.spec.kind != tableKind:
			t.stop(errAlias(s.spec, string(key)))
		default:
			s.put(entry, nil)
			if s.get(tagData+string(key)) == nil {
				s.put(tagData+string(key), row)
			}
		}
	}
}

// checkMiss returns an error if a store has a key, which was not found, under other bytes.
func checkMiss(ctx context.Context, spec *storeSpec, store Store, key string) error {
	if spec.source == nil {
		return checkGlobalMiss(ctx, spec, store, key)
	}
	if aliased, has := store.(*aliasedStore); has {
		for _, entry := range aliased.entries[key] {
			if row, err := store.Get(entry); row != nil || err != nil {
				return errors.Join(err, errAlias(spec, key))
			}
		}
	}
	return nil
}

func checkGlobalMiss(ctx context.Context, spec *storeSpec, store Store, key string) error {
	stored, err := store.Get(tagAlias + key)
	if stored == nil || err != nil {
		return err
	}
	if row, err := store.Get(tagData + string(stored)); row == nil || err != nil {
		return err
	}
	if alias, err := spec.keys.recode(ctx, string(stored)); alias != key || err != nil { // the entry may be that of a former Serde
		return err
	}
	return fmt.Errorf("topic %s has the key %q encoded otherwise, as %q, so lookups would miss its row: use the Serde and schema of its "+
		"producers, or write the row again with those of the table, or delete it with those of its producers",
		spec.topic, shorten(key), shorten(string(stored)))
}

// aliasIndex keeps an entry for each alias in the store of a global table, whose producers may choose other bytes at any time.
type aliasIndex struct {
	spec *storeSpec
	// err is a failure of the Serde that says nothing about a key. The index is incomplete from then on, and the next session repeats it.
	err error
}

// appendChange appends what a record of the table changes in the index.
func (x *aliasIndex) appendChange(ctx context.Context, entries []Entry, m *client.Message) []Entry {
	if m.Key == nil || x.err != nil {
		return entries
	}
	switch alias, err := x.spec.keys.recode(ctx, string(m.Key)); {
	case errors.Is(err, serde.ErrInvalid):
	case err != nil:
		x.err = err
		return append(entries, Entry{Key: tagIndexed})
	case m.Value == nil:
		return append(entries, Entry{Key: tagAlias + alias})
	case alias != string(m.Key):
		return append(entries, Entry{tagAlias + alias, slices.Clone(m.Key)})
	}
	return entries
}

// complete indexes the rows of a store that an earlier release or another Serde has written.
func (x *aliasIndex) complete(ctx context.Context, store Store) error {
	const page = 1000
	fingerprint := x.spec.keys.fingerprint(ctx)
	if indexed, err := store.Get(tagIndexed); err != nil || indexed != nil && string(indexed) == fingerprint {
		return err
	}
	for from, to := tagData, string(tagData[0]+1); from < to && x.err == nil; {
		rows, err := store.Scan(from, to, page)
		var entries []Entry
		for _, row := range rows {
			entries = x.appendChange(ctx, entries, &client.Message{Key: []byte(row.Key[len(tagData):]), Value: row.Value})
		}
		if from = pageEnd(rows, page, to); from == to && x.err == nil {
			entries = append(entries, Entry{tagIndexed, []byte(fingerprint)})
		}
		if err == nil {
			err = store.Write(entries)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
