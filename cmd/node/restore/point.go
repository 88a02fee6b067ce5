package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

var (
	storageID = lazyregexp.New(`^[0-9a-f]{24}$`)
	pointID   = lazyregexp.New(`^\d{8}-\d{6}\.\d{3}-[0-9a-f]{8}$`)
)

// Source names points in a store.
type Source struct {
	Storage string
	At      At
}

// ParseSource parses ID[@POINT].
func ParseSource(text string) (Source, error) {
	id, at, hasAt := strings.Cut(text, "@")
	if !storageID.MatchString(id) || hasAt && at == "" {
		return Source{}, fmt.Errorf("got %.100q, want a storage id as `troupe storage points` lists it, or ID@POINT", text)
	}
	return Source{id, At(at)}, At(at).Check()
}

// ErrMoved is the error of Open for a cluster that has left the store.
var ErrMoved = msg.Errorf(kerr.ResourceNotFound, "it was moved to another store: give that as --object-store")

// Open returns the part of a store below the storage id.
func (s Source) Open(ctx context.Context, store objects.Store) (*objects.Bound, error) {
	bound := objects.Bind(store)
	switch err := bound.Verify(ctx, s.Storage); {
	case errors.Is(err, objects.ErrMoved):
		return nil, fmt.Errorf("storage id %s: %w", s.Storage, ErrMoved)
	case errors.Is(err, objects.ErrUnverified) && s.hasPoints(ctx, store):
		return nil, msg.Errorf(kerr.ResourceNotFound, "storage id %s has restore points, but no marker: if `troupe storage move` was "+
			"copying to this store, finish that; otherwise put the id, without a newline, into the object %[1]s/marker", s.Storage)
	case errors.Is(err, objects.ErrUnverified):
		return nil, msg.Errorf(kerr.ResourceNotFound, "the store has no storage id %s: `troupe storage points` lists its ids", s.Storage)
	case err != nil:
		return nil, fmt.Errorf("opening storage id %s: %w", s.Storage, err)
	}
	return bound, nil
}

// hasPoints only improves an error, so a listing that fails counts as empty.
func (s Source) hasPoints(ctx context.Context, store objects.Store) (found bool) {
	_ = store.List(ctx, s.Storage+"/"+points.Prefix, func(objects.Info) error {
		found = true
		return nil
	})
	return found
}

// StorageIDs returns the ids that have points. It lists the whole store.
func StorageIDs(ctx context.Context, store objects.Store) ([]string, error) {
	found := map[string]bool{}
	err := store.List(ctx, "", func(object objects.Info) error {
		if id, key, _ := strings.Cut(object.Key, "/"); strings.HasPrefix(key, points.Prefix) && storageID.MatchString(id) {
			found[id] = true
		}
		return nil
	})
	return slices.Sorted(maps.Keys(found)), err
}

// At selects points: one by its id, those up to a time, or all if it is empty.
type At string

// Check returns an error if a is none of these.
func (a At) Check() error {
	if _, err := time.Parse(time.RFC3339, string(a)); err != nil && a != "" && !pointID.MatchString(string(a)) {
		return fmt.Errorf("got %.100q, want the id of a restore point, or a time as 2006-01-02T15:04:05Z", a)
	}
	return nil
}

func (a At) selects(id string, taken time.Time) bool {
	limit, err := time.Parse(time.RFC3339, string(a))
	return a == "" || string(a) == id || err == nil && !taken.After(limit)
}

// List returns the selected points, the oldest first. It fails with RESOURCE_NOT_FOUND if there are none.
func (a At) List(ctx context.Context, store objects.Store) ([]points.Declaration, error) {
	all, err := points.List(ctx, store)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, msg.Errorf(kerr.ResourceNotFound, "the store has no restore points of this cluster")
	}
	found := slices.DeleteFunc(slices.Clone(all), func(d points.Declaration) bool { return !a.selects(d.ID, d.Time) })
	if len(found) == 0 {
		return nil, msg.Errorf(kerr.ResourceNotFound, "there is no restore point for %s, or it has expired: the oldest is %s, and the "+
			"newest %s", a, all[0].ID, all[len(all)-1].ID)
	}
	return found, nil
}

// Point is a restore point that was read. It never changes.
type Point struct {
	msg.RestorePoint
	root       *points.Root
	image      *metadata.Image
	partitions map[msg.TopicID][]msg.PointPartition
}

// Read reads a declared point.
func Read(ctx context.Context, store objects.Store, d points.Declaration) (*Point, error) {
	declared, err := d.Read(remote.From(ctx, store))
	if err != nil {
		return nil, err
	}
	return readRoot(remote.From(ctx, store), declared)
}

func readRoot(get remote.Get, declared msg.RestorePoint) (*Point, error) {
	root, err := points.ReadRoot(get, declared)
	if err != nil {
		return nil, err
	}
	image, err := root.Image()
	if err == nil && image.Level() > metadata.FeatureLevel {
		err = fmt.Errorf("got feature level %d, want at most %d", image.Level(), metadata.FeatureLevel)
	}
	if err != nil {
		return nil, msg.Errorf(kerr.UnsupportedVersion, "restore point %s needs a later release: %v", declared.ID, err)
	}
	p := &Point{declared, root, image, map[msg.TopicID][]msg.PointPartition{}}
	for _, part := range root.Partitions {
		p.partitions[part.ID.Topic] = append(p.partitions[part.ID.Topic], part)
	}
	return p, nil
}

// Topics returns the topics that a restored cluster has, by name.
func (p *Point) Topics() []*metadata.Topic {
	return slices.DeleteFunc(slices.Clone(p.image.Topics()), func(t *metadata.Topic) bool {
		return t.Name == msg.TransactionsTopic || t.ID == msg.MetadataTopicID
	})
}

// excludes reports whether a topic has opted out, so that the point has only its metadata.
func (p *Point) excludes(t *metadata.Topic) bool { return len(p.partitions[t.ID]) == 0 }

// partition returns an empty partition for a topic that has opted out.
func (p *Point) partition(topic msg.TopicID, number int32) msg.PointPartition {
	if all := p.partitions[topic]; number >= 0 && int(number) < len(all) {
		return all[number]
	}
	return msg.PointPartition{}
}

func (p *Point) isTiered(t *metadata.Topic) bool {
	return configs.Tiered(p.image.Overrides(msg.TopicResource, t.Name))
}

func (p *Point) isCompacted(t *metadata.Topic) bool {
	return configs.Topic(p.original().Topic(p.image, t.Name)).Compact
}

// original returns the node that took the point.
func (p *Point) original() configs.Node { return configs.Node{ID: p.root.Node, Static: p.root.Static} }
