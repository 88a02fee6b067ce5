package metadata

import "github.com/troupe/troupe/actors/msg"

// CollectorChanged replaces the state of the object store's garbage collector. It is written for AlterCollector and after a rollback,
// and only once the cluster has a storage id.
type CollectorChanged struct{ msg.CollectorState }

// Collector returns the state of the object store's garbage collector.
func (i *Image) Collector() msg.CollectorState { return i.collector }

func (r CollectorChanged) apply(d *Draft) error {
	d.next.collector = r.CollectorState
	return nil
}
