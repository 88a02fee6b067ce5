package objectstore

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/wal/objects"
)

const (
	// replaceAttempts is how often a replacement is tried if the collector or the partitions change at the same time.
	replaceAttempts = 10
	// reportsPerRequest bounds the size of a request for the objects of partitions.
	reportsPerRequest = 2000
)

// Describe returns what the last check of the store has found.
func (a *Access) Describe() adminapi.Store {
	failure := a.failure.Load()
	return adminapi.Store{ID: a.o.Image().StorageID(), MarkerMissing: failure != nil && lacksMarker(*failure)}
}

func lacksMarker(err error) bool {
	return errors.Is(err, objects.ErrUnverified) && !errors.Is(err, objects.ErrMoved)
}

// Replace makes this node's store the cluster's, if nothing needs the former one. The cluster gets a new storage id, so that the
// former store's marker no longer counts for the nodes that still have it.
func (a *Access) Replace(ctx context.Context) error {
	image, bound := a.o.Image(), a.Bound
	former := image.StorageID()
	if a.o.Store == nil || former == "" {
		return msg.Errorf(kerr.InvalidRequest, "there is no object store to replace: start all nodes with --object-store")
	}
	if err := bound.Verify(ctx, former); !lacksMarker(err) {
		return err
	}
	if err := image.CheckStoreReplaceable(); err != nil {
		return err
	}
	id, err := a.drawStorageID()
	if err != nil {
		return err
	}
	if err := bound.WriteMarker(ctx, id); err != nil {
		return err
	}
	for range replaceAttempts {
		err = a.commit(former, id)
		if !errors.Is(err, kerr.InvalidUpdateVersion) {
			break
		}
	}
	if err == nil {
		err = bound.Verify(ctx, id)
		a.note(err)
	} else if errors.Is(err, kerr.InvalidRequest) { // after another error, the cluster may have taken the id
		_ = bound.DeleteMarker(ctx, id) // a marker that no cluster has is harmless
	}
	return err
}

// commit commits the new storage id like a mark of the collector. So the controller rejects it if a partition has not reported,
// and afterwards rejects the forks that were prepared before.
func (a *Access) commit(former, id string) error {
	image := a.o.Image()
	if image.StorageID() == id {
		return nil
	}
	if image.StorageID() != former {
		return msg.Errorf(kerr.InvalidRequest, "the object store was replaced meanwhile, through another request")
	}
	if err := a.checkNoObjects(image); err != nil {
		return err
	}
	state := image.Collector().Adopted()
	state.Marks++
	store := msg.NewStore{Storage: id, Directory: a.o.Directory()}
	return a.o.AlterCollector(msg.AlterCollector{State: state, Covered: image.NextRaftID(), Store: store})
}

// checkNoObjects asks all leaders. Configs don't tell which partitions have objects: a manifest outlasts tiering, and forks inherit it.
func (a *Access) checkNoObjects(image *metadata.Image) error {
	byLeader := map[msg.NodeID][]msg.TopicPartition{}
	for _, t := range image.Topics() {
		if t.Internal {
			continue
		}
		for p := range t.Partitions {
			id := msg.TopicPartition{Topic: t.ID, Partition: int32(p)}
			l, _ := a.o.Leadership(id)
			byLeader[l.Leader] = append(byLeader[l.Leader], id)
		}
	}
	for leader, led := range byLeader {
		for some := range slices.Chunk(led, reportsPerRequest) {
			if err := checkReportsEmpty(image, some, a.requestReports(leader, some)); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkReportsEmpty(image *metadata.Image, partitions []msg.TopicPartition, reports map[msg.TopicPartition]msg.ObjectReport) error {
	for _, id := range partitions {
		t, _ := image.TopicByID(id.Topic)
		switch r, reported := reports[id]; {
		case !reported:
			return msg.Errorf(kerr.InvalidRequest, "the object store was not replaced, since partition %d of topic %s has not reported "+
				"whether it has objects: try again when it has a leader", id.Partition, t.Name)
		case r.Manifest != "" || r.Upload != "":
			return metadata.StoreInUse("topic " + t.Name + " has objects")
		}
	}
	return nil
}

// requestReports returns no report if the leader does not respond.
func (a *Access) requestReports(leader msg.NodeID, partitions []msg.TopicPartition) map[msg.TopicPartition]msg.ObjectReport {
	q, done := &msg.ReportObjects{Partitions: partitions}, make(chan error, 1)
	q.Done = func(err error) { done <- err }
	if leader == msg.NoNode || a.o.At(leader, msg.CollectorName).Post(q) != nil || <-done != nil {
		return nil
	}
	reports := map[msg.TopicPartition]msg.ObjectReport{}
	for _, r := range q.Reports {
		reports[r.ID] = r
	}
	return reports
}
