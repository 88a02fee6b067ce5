package metadata

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// StoreVerified says that the node with a data directory has read the marker of the cluster's object store. The first one sets the
// storage id. It is written for ReportStore.
type StoreVerified struct {
	Storage   string `json:"storage"`
	Directory string `json:"directory"`
}

func (r StoreVerified) apply(d *Draft) error {
	if id := d.next.StorageID(); r.Storage == "" || id != "" && id != r.Storage {
		return fmt.Errorf("object store %q is verified, but the cluster has %q", r.Storage, id)
	}
	d.next.verified = append(slices.Clip(d.next.verified), r)
	return nil
}

// StoreReplaced gives the cluster another storage id, which only one node has verified so far. It is written for AlterCollector.
type StoreReplaced struct{ msg.NewStore }

func (r StoreReplaced) apply(d *Draft) error {
	if r.Storage == "" {
		return errors.New("the object store is replaced by one without a storage id")
	}
	d.next.verified = []StoreVerified{StoreVerified(r.NewStore)}
	return nil
}

// StorageID identifies the cluster's object store, and begins the keys of its objects. It is "" until a node has had a store, and then
// changes only by StoreReplaced.
func (i *Image) StorageID() string {
	if len(i.verified) == 0 {
		return ""
	}
	return i.verified[0].Storage
}

// HasVerifiedStore reports whether the node with a data directory has ever read the marker of the cluster's object store.
func (i *Image) HasVerifiedStore(directory string) bool {
	return slices.Contains(i.verified, StoreVerified{i.StorageID(), directory})
}

// CheckStoreReplaceable returns an error if the metadata shows that the cluster needs its object store. Topics that are not tiered
// can have objects too, which only their leaders know.
func (i *Image) CheckStoreReplaceable() error {
	if s := i.Collector(); s.Point.ID != "" || s.Declaring.ID != "" || s.RestoredFrom != "" {
		return StoreInUse("the cluster has restore points")
	}
	for _, t := range i.Topics() {
		if configs.Tiered(i.Overrides(msg.TopicResource, t.Name)) {
			return StoreInUse("topic " + t.Name + " is tiered")
		}
	}
	return nil
}

// StoreInUse returns the error for an object store that can't be replaced.
func StoreInUse(reason string) error {
	return msg.Errorf(kerr.InvalidRequest, "this node's object store is not the cluster's, and can't replace it, since %s: "+
		"correct the node's --object-store, or run `troupe storage move`", reason)
}
