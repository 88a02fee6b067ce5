package restore

import (
	"context"
	"fmt"
	"hash/maphash"
	"sync"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// Damage is the first missing or corrupt part of a partition in a point.
type Damage struct {
	Topic     string
	Partition int32
	Reason    string
	// Restorable is set if only objects of a tiered topic are lost. Its other records can be read after a restore.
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
		for _, err := range o.Frames(readAhead(remote.From(ctx, store), o), o.Start, o.End) {
			if err != nil {
				return err
			}
		}
		intact.Store(o, true)
		return nil
	}
}

// Check reads the manifests of some topics, and checks their objects. An error means that the store is unavailable.
func (p *Point) Check(ctx context.Context, store objects.Store, topics []*metadata.Topic, check ObjectCheck) (all []Damage, _ error) {
	var parts []msg.PointPartition
	for _, t := range topics {
		parts = append(parts, p.partitions[t.ID]...)
	}
	found := make([]*Damage, len(parts))
	err := inParallel(ctx, len(parts), func(ctx context.Context, i int) error {
		t, _ := p.image.TopicByID(parts[i].ID.Topic)
		for o, err := range objectsOf(remote.From(ctx, store), &parts[i]) {
			listed := err == nil
			if listed && found[i] == nil {
				err = check(o)
			}
			if listed && err != nil {
				err = fmt.Errorf("offsets %d to %d: %w", o.Start, o.End-1, err)
			}
			if remote.IsLost(err) {
				found[i] = &Damage{t.Name, parts[i].ID.Partition, err.Error(), listed && p.isTiered(t)}
			} else if err != nil {
				return err
			}
		}
		return nil
	})
	for _, d := range found {
		if d != nil {
			all = append(all, *d)
		}
	}
	return all, err
}

// checkListed is Check with a new listing.
func (p *Point) checkListed(ctx context.Context, store objects.Store, topics ...*metadata.Topic) ([]Damage, error) {
	check, err := ByListing(ctx, store)
	if err != nil {
		return nil, err
	}
	return p.Check(ctx, store, topics, check)
}
