package restore

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// Damage is a missing or corrupt part of a partition in a point.
type Damage struct {
	Topic     string
	Partition int32
	Reason    string
	// Restorable is set for objects of a tiered topic, which can be restored with them. Its consumers then stop there.
	Restorable bool
}

func (d Damage) String() string {
	return fmt.Sprintf("partition %d of topic %s: %s", d.Partition, d.Topic, d.Reason)
}

// ObjectCheck returns an error for which remote.IsLost holds if an object is missing or corrupt. Calls are concurrent.
type ObjectCheck func(remote.Object) error

// ByListing checks objects against one listing, and reads only the footers of those that it lacks.
func ByListing(ctx context.Context, store objects.Store) (ObjectCheck, error) {
	seed, listed := maphash.MakeSeed(), map[uint64]bool{}
	err := store.List(ctx, "", func(object objects.Info) error {
		listed[maphash.Comparable(seed, object)] = true
		return nil
	})
	return func(o remote.Object) (err error) {
		if !listed[maphash.Comparable(seed, objects.Info{Key: o.Key, Size: o.Size})] {
			_, err = remote.ReadFooter(remote.From(ctx, store), o)
		}
		return err
	}, err
}

// ByReading checks all bytes of objects, once however many points share them.
func ByReading(ctx context.Context, store objects.Store) ObjectCheck {
	var intact sync.Map
	return func(o remote.Object) error {
		if _, known := intact.Load(o); known {
			return nil
		}
		for _, err := range o.Frames(o.ReadAhead(remote.From(ctx, store)), o.Start, o.End) {
			if err != nil {
				return err
			}
		}
		intact.Store(o, true)
		return nil
	}
}

// Check reads the manifests of some topics, and checks their objects. An error means that the store is unavailable.
func (p *Point) Check(ctx context.Context, store objects.Store, topics []*metadata.Topic, check ObjectCheck) ([]Damage, error) {
	var parts []msg.PointPartition
	for _, t := range topics {
		parts = append(parts, p.partitions[t.ID]...)
	}
	found := make([][]Damage, len(parts))
	err := inParallel(ctx, len(parts), func(ctx context.Context, i int) (err error) {
		found[i], err = p.checkPartition(remote.From(ctx, store), &parts[i], check)
		return err
	})
	return slices.Concat(found...), err
}

// checkPartition returns one Damage for consecutive lost objects, with the error of the first.
func (p *Point) checkPartition(get remote.Get, part *msg.PointPartition, check ObjectCheck) (found []Damage, _ error) {
	t, _ := p.image.TopicByID(part.ID.Topic)
	var cause error
	var from int64
	for o, err := range objectsOf(get, part) {
		listed := err == nil
		if listed {
			err = check(o)
		}
		switch {
		case err == nil:
			cause = nil
			continue
		case !remote.IsLost(err):
			return nil, err
		case !listed:
			return append(found, Damage{t.Name, part.ID.Partition, err.Error(), false}), nil
		case cause == nil:
			cause, from, found = err, o.Start, append(found, Damage{t.Name, part.ID.Partition, "", p.isTiered(t)})
		}
		found[len(found)-1].Reason = fmt.Sprintf("offsets %d to %d: %v", from, o.End-1, cause)
	}
	return found, nil
}

// checkListed is Check with a new listing.
func (p *Point) checkListed(ctx context.Context, store objects.Store, topics ...*metadata.Topic) ([]Damage, error) {
	check, err := ByListing(ctx, store)
	if err != nil {
		return nil, err
	}
	return p.Check(ctx, store, topics, check)
}
