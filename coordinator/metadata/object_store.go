package metadata

import (
	"fmt"
	"slices"
)

// StoreVerified says that the node with a data directory has read the marker of the cluster's object store. The first one sets the
// storage id. It is written for ReportStore, and needs TieredLevel.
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

// StorageID identifies the cluster's object store, and begins the keys of its objects. It is "" until a node has had a store, and never
// changes afterwards.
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
