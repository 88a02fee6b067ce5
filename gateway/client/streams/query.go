package streams

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// ErrNotHere is the error of a query for state that this instance does not have now, as another one has it, or its task does not run yet.
var ErrNotHere = errors.New("this instance does not have that state now")

// Instance is an *App or a *Driver. Queries read its committed state, from any goroutine. An instance that is cut off from the cluster
// answers from its last commit until it notices.
type Instance interface {
	// view calls read with the stores of a step, which stay the instance's during the call.
	view(spec *storeSpec, read func(servedStores) error) error
}

// servedStores are the stores of one step that can be queried, by partition.
type servedStores struct {
	partitions int32
	stores     map[int32]Store
	// misplaced is set if a key may be in any of them.
	misplaced bool
}

func (a *App) view(spec *storeSpec, read func(servedStores) error) error {
	a.mu.RLock()
	defer a.mu.RUnlock()
	served := a.stores[spec]
	served.misplaced = a.misplaced[spec.name] && served.partitions > 1
	return read(served)
}

// serve makes a store available to queries, or none if it is nil.
func (a *App) serve(spec *storeSpec, partition, partitions int32, store Store) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stores[spec].stores == nil {
		a.stores[spec] = servedStores{partitions: partitions, stores: map[int32]Store{}}
	}
	if a.stores[spec].stores[partition] = store; store == nil {
		delete(a.stores[spec].stores, partition)
	}
}

func (a *App) serves(spec *storeSpec, partition int32) bool {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return a.stores[spec].stores[partition] != nil
}

func (a *App) unserveAll() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.stores)
}

// Queryable is a Table that has state, or a GlobalTable.
type Queryable[K, V any] interface {
	keyValues() (*keyValues[K, V], error)
}

func (table Table[K, V]) keyValues() (*keyValues[K, V], error) {
	if table.stored == nil {
		return nil, errors.New("the table can't be queried by key: use OpenWindows for windows, and ToTable for the result of a join")
	}
	return table.stored, nil
}

func (g GlobalTable[K, V]) keyValues() (*keyValues[K, V], error) { return g.stored, nil }

func (kv *keyValues[K, V]) encodeKey(ctx context.Context, key K) ([]byte, error) {
	encoded, err := kv.keys.serde.Encode(ctx, kv.keys.field, key)
	if err == nil && encoded == nil {
		err = errors.New("it is null")
	}
	if err != nil {
		return nil, fmt.Errorf("encoding the key of a query for %s: %w", kv.spec.name, err)
	}
	return encoded, nil
}

// withStore calls read with the store that has a key or, if keys are misplaced, with one after the other until it has found it.
func (kv *keyValues[K, V]) withStore(ctx context.Context, in Instance, key K, read func(store Store, key string) (bool, error)) error {
	encoded, err := kv.encodeKey(ctx, key)
	if err != nil {
		return err
	}
	return in.view(kv.spec, func(served servedStores) error {
		home := client.ByKey(&client.Message{Key: encoded}, int(max(served.partitions, 1)))
		candidates := int32(1)
		if served.misplaced {
			candidates = served.partitions
		}
		complete := true
		for n := range candidates {
			store := served.stores[(home+n)%max(served.partitions, 1)]
			if store == nil {
				complete = false
				continue
			}
			if found, err := read(store, string(encoded)); found || err != nil {
				return err
			}
			if err := checkMiss(ctx, kv.spec, store, string(encoded)); err != nil {
				return fmt.Errorf("querying %s: %w", kv.spec.name, err)
			}
		}
		switch {
		case served.stores[home] == nil:
			return fmt.Errorf("querying %s: %w", kv.spec.name, ErrNotHere)
		case !complete:
			return fmt.Errorf("querying %s: %w", kv.spec.name, ErrMisplaced)
		}
		return nil
	})
}

// Get returns the value of a key in a table.
func Get[K, V any](ctx context.Context, in Instance, table Queryable[K, V], key K) (value V, found bool, err error) {
	kv, err := table.keyValues()
	if err != nil {
		return value, false, err
	}
	var data []byte
	err = kv.withStore(ctx, in, key, func(store Store, key string) (_ bool, err error) {
		data, err = store.Get(tagData + key)
		return data != nil, err
	})
	if data == nil || err != nil {
		return value, false, err
	}
	_, data = splitTimed(data)
	value, err = kv.values.decodeState(ctx, data)
	return value, err == nil, err
}

// All yields the rows of a table that this instance has, partition by partition. It is no snapshot: it sees commits that happen meanwhile.
// It ends with ErrNotHere if a partition moves away before it is read.
func All[K, V any](ctx context.Context, in Instance, table Queryable[K, V]) iter.Seq2[Record[K, V], error] {
	return rows(ctx, in, table, nil)
}

// Range is All for the keys from one to another, inclusive. It goes by the bytes of the encoded keys, in whose order each partition is.
func Range[K, V any](ctx context.Context, in Instance, table Queryable[K, V], from, to K) iter.Seq2[Record[K, V], error] {
	return rows(ctx, in, table, []K{from, to})
}

func rows[K, V any](ctx context.Context, in Instance, table Queryable[K, V], bounds []K) iter.Seq2[Record[K, V], error] {
	return func(yield func(Record[K, V], error) bool) {
		kv, err := table.keyValues()
		from, to := tagData, string(tagData[0]+1)
		if err == nil && bounds != nil {
			first, firstErr := kv.encodeKey(ctx, bounds[0])
			last, lastErr := kv.encodeKey(ctx, bounds[1])
			from, to, err = tagData+string(first), tagData+string(last)+"\x00", errors.Join(firstErr, lastErr)
		}
		if err == nil {
			err = kv.yieldRows(ctx, in, from, to, yield)
		}
		if err != nil {
			yield(Record[K, V]{}, err)
		}
	}
}

func (kv *keyValues[K, V]) yieldRows(ctx context.Context, in Instance, first, to string, yield func(Record[K, V], error) bool) error {
	const pageSize = 256
	var partitions []int32
	_ = in.view(kv.spec, func(served servedStores) error { partitions = slices.Sorted(maps.Keys(served.stores)); return nil })
	for _, partition := range partitions {
		for from := first; from < to; {
			var page []Entry
			if err := in.view(kv.spec, func(served servedStores) (err error) {
				if served.stores[partition] == nil {
					return fmt.Errorf("querying partition %d of %s: %w", partition, kv.spec.name, ErrNotHere)
				}
				page, err = served.stores[partition].Scan(from, to, pageSize)
				return errors.Join(err, ctx.Err())
			}); err != nil {
				return err
			}
			for _, e := range page {
				at, data := splitTimed(e.Value)
				key, keyErr := kv.keys.decodeState(ctx, []byte(e.Key[len(tagData):]))
				value, err := kv.values.decodeState(ctx, data)
				row := Record[K, V]{Key: key, Value: value, Time: time.UnixMilli(at)}
				if err = errors.Join(keyErr, err); err != nil || !yield(row, nil) {
					return err
				}
			}
			from = pageEnd(page, pageSize, to)
		}
	}
	return nil
}

// OpenWindows returns the results that a key has in windows that are not closed, in the order of their times.
func OpenWindows[K, V any](ctx context.Context, in Instance, table WindowTable[K, V], key K) (results []Record[Windowed[K], V], _ error) {
	var open []windowEntry
	err := table.state.withStore(ctx, in, key, func(store Store, key string) (_ bool, err error) {
		open, err = table.open(store, key)
		return open != nil, err
	})
	if err != nil {
		return nil, err
	}
	for _, w := range open {
		at, data := splitTimed(w.data)
		value, err := table.state.values.decodeState(ctx, data)
		if err != nil {
			return nil, err
		}
		results = append(results, Record[Windowed[K], V]{Key: windowed(key, w.start, w.end), Value: value, Time: time.UnixMilli(at)})
	}
	return results, nil
}

// Partitioned is a Table that has state, or a WindowTable, with keys K.
type Partitioned[K any] interface {
	locate(ctx context.Context, key K) (*storeSpec, []byte, error)
}

func (table Table[K, V]) locate(ctx context.Context, key K) (*storeSpec, []byte, error) {
	kv, err := table.keyValues()
	if err != nil {
		return nil, nil, err
	}
	encoded, err := kv.encodeKey(ctx, key)
	return kv.spec, encoded, err
}

func (table WindowTable[K, V]) locate(ctx context.Context, key K) (*storeSpec, []byte, error) {
	encoded, err := table.state.encodeKey(ctx, key)
	return table.state.spec, encoded, err
}

// Locate asks the cluster which instance has a key, and returns its Address. The error is ErrNotHere during a rebalance, and if the
// address is this instance's own but it can't answer yet: its task is restoring, or the group still lists the member from before a crash.
func Locate[K any](ctx context.Context, a *App, table Partitioned[K], key K) (address string, err error) {
	spec, encoded, err := table.locate(ctx, key)
	if err != nil {
		return "", err
	}
	topic, err := a.client.Admin().Topic(ctx, spec.source.topic)
	if err != nil {
		return "", err
	}
	group, err := a.client.Admin().Group(ctx, a.topology.name)
	if err != nil && !errors.Is(err, client.ErrUnknownGroup) {
		return "", err
	}
	tp := client.TopicPartition{Topic: topic.Name, Partition: client.ByKey(&client.Message{Key: encoded}, len(topic.Partitions))}
	for _, m := range group.Members {
		if !slices.Contains(m.Assigned, tp) {
			continue
		}
		address, found := a.topology.addressOf(m)
		if !found {
			return "", fmt.Errorf("the instance that has %v has no address: run it with the option Address", tp)
		}
		if address == a.config.address && !a.serves(spec, tp.Partition) {
			return "", fmt.Errorf("%v is assigned to this instance's address, but does not run here yet: %w", tp, ErrNotHere)
		}
		return address, nil
	}
	return "", fmt.Errorf("no instance has %v: %w", tp, ErrNotHere)
}
