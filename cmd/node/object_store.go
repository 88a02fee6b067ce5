package node

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/wal/objects"
)

const (
	// A node reads the marker again after markerInterval, so that a wrong key or a lost volume shows before an upload needs the store.
	// Until it has succeeded and the cluster knows that, the pause grows from markerRetry to markerLongestRetry.
	markerInterval     = time.Minute
	markerRetry        = 20 * time.Millisecond
	markerLongestRetry = 5 * time.Second
	// verifiedPollInterval is how soon a node notices that an upload has missed the marker. It costs no request.
	verifiedPollInterval = time.Second
	// storeTimeout is how long a start waits for a store that does not respond.
	storeTimeout = 10 * time.Second
)

// tieringMemory returns the memory for uploads, and that for the cache of reads. 0 stands for unknown, and for their defaults.
func tieringMemory(memory int64) int64 { return min(memory/8, 256<<20) }

// objectStore is the node's access to the store of tiered storage.
type objectStore struct {
	// bound is never nil. Without Options.ObjectStore it stays unverified.
	bound *objects.Bound
	// failure is the error of the last check, or nil.
	failure atomic.Pointer[error]
	// candidate is the storage id that this node proposes while the cluster has none. Only the one running check uses it.
	candidate string
	// warnedOfClaim is set once a restore that expected a read-only store has found its claim. Only the one running check uses it.
	warnedOfClaim bool
}

// applyStoreConfigs must see an image before the partitions do, or they could upload to a store that the image has replaced.
func (n *Node) applyStoreConfigs(i *metadata.Image) {
	if i.StorageID() == "" {
		return
	}
	uploads, fetches := storeRates(n.configs().Broker(i), i.Collector())
	n.objects.bound.Expect(i.StorageID())
	n.objects.bound.Uploads.Set(uploads)
	n.objects.bound.Fetches.Set(fetches)
}

// storeRates ignores the limits that came with a restore point until the restore has ended, since no client could lift them before.
func storeRates(node configs.Layers, state msg.CollectorState) (uploads, fetches int64) {
	if state.Restoring {
		node.Cluster = nil
	}
	return configs.StoreRatesOf(node)
}

// watchStore checks the store now, and then repeatedly until the node stops. The image must be up to date.
func (n *Node) watchStore(retry time.Duration) {
	if n.lifetime.running.Err() != nil {
		return
	}
	if n.o.ObjectStore == nil {
		n.watchMissingStore()
		return
	}
	n.o.Go(func() {
		image := n.image.Load()
		err := n.monitor.ProbeStore(func() error { return n.checkStore(n.lifetime.running, image) })
		n.noteStore(err)
		if err == nil && n.storeIsReported(image) {
			failed := n.objects.failedRequests()
			inDoubt := func() bool { return n.objects.failedRequests() != failed || n.monitor.StoreInDoubt() }
			n.objects.scheduleCheck(n.o.Clock, markerInterval, inDoubt, func() { n.watchStore(markerRetry) })
			return
		}
		n.o.Clock.AfterFunc(retry, func() { n.watchStore(min(2*retry, markerLongestRetry)) })
	})
}

// watchMissingStore has a node without a store count as one that can't reach it, for as long as the cluster has tiered topics.
func (n *Node) watchMissingStore() {
	image := n.image.Load()
	n.monitor.SetStoreMissing(image.StorageID() != "" && slices.ContainsFunc(image.Topics(), func(t *metadata.Topic) bool {
		return configs.Tiered(image.Overrides(msg.TopicResource, t.Name))
	}))
	n.o.Clock.AfterFunc(markerInterval, func() { n.watchStore(markerRetry) })
}

func (s *objectStore) failedRequests() int64 {
	return s.bound.Counters[objects.Get].Errors.Load() + s.bound.Counters[objects.Put].Errors.Load()
}

// scheduleCheck calls check after the pause, or soon after an upload has missed the marker: only a check makes the store usable again.
// It also does so soon while access to the store is in doubt.
func (s *objectStore) scheduleCheck(c clock.Clock, pause time.Duration, inDoubt func() bool, check func()) {
	if pause <= 0 || !s.bound.Verified() {
		check()
		return
	}
	c.AfterFunc(verifiedPollInterval, func() {
		if inDoubt() {
			check()
		} else {
			s.scheduleCheck(c, pause-verifiedPollInterval, inDoubt, check)
		}
	})
}

func (n *Node) noteStore(err error) {
	switch {
	case n.lifetime.running.Err() != nil:
	case errors.Is(err, errUnclaimed) && !n.objects.isUnclaimed():
		n.objects.failure.Store(&err)
		n.log.Warn().Msg(err.Error())
	case err != nil && n.objects.failure.Swap(&err) == nil:
		n.log.Warn().Err(err).Msg("the object store can't be used: tiered records stay on the disk, and readers of older ones wait")
	case err == nil && n.objects.failure.Swap(nil) != nil:
		n.log.Info().Msg("the object store works again")
	}
}

// checkStore reads the cluster's marker, or proposes one if there is none yet.
func (n *Node) checkStore(ctx context.Context, image *metadata.Image) error {
	s, id := &n.objects, image.StorageID()
	if image.Level() < metadata.TieredLevel || id == "" && image.Collector().Restoring {
		return nil
	}
	if id == "" {
		return n.proposeStore(ctx)
	}
	if s.candidate == id || s.candidate != "" && s.bound.DeleteMarker(ctx, s.candidate) == nil {
		s.candidate = ""
	}
	if err := s.bound.Verify(ctx, id); err != nil {
		return err
	}
	if !n.storeIsReported(image) {
		n.reportStore(id)
	}
	if err := n.checkClaim(ctx); err != nil {
		return err
	}
	return s.bound.ProbeWrites(ctx)
}

// proposeStore writes the marker before the cluster takes its id. Each node draws its own, so only one store ever has the cluster's.
func (n *Node) proposeStore(ctx context.Context) error {
	s := &n.objects
	if s.candidate == "" {
		id, err := n.drawStorageID()
		if err != nil {
			return err
		}
		s.candidate = id
	}
	if err := s.bound.WriteMarker(ctx, s.candidate); err != nil {
		return err
	}
	n.reportStore(s.candidate)
	return nil
}

func (n *Node) drawStorageID() (string, error) {
	var id [12]byte
	if _, err := io.ReadFull(n.o.Random, id[:]); err != nil {
		return "", fmt.Errorf("drawing a storage id: %w", err)
	}
	return hex.EncodeToString(id[:]), nil
}

// reportStore is repeated until the image shows its effect.
func (n *Node) reportStore(id string) {
	q := &msg.ReportStore{Storage: id, Directory: n.member.identity.Load().Directory}
	q.Done = func(err error) {
		n.log.Debug().Err(err).Str("storage", id).Msg("reported the object store to the controller")
	}
	if err := n.clusterController().Post(q); err != nil {
		q.Refuse(err)
	}
}

func (n *Node) storeIsReported(image *metadata.Image) bool {
	return image.HasVerifiedStore(n.member.identity.Load().Directory)
}

// awaitStore lets the first client of a new cluster create a tiered topic. A store that fails does not keep the node from serving.
func (n *Node) awaitStore(ctx context.Context) (err error) {
	pending := func() bool {
		image := n.image.Load()
		return n.o.ObjectStore != nil && image.Level() >= metadata.TieredLevel && !n.storeIsReported(image) &&
			!n.storeFails()
	}
	for until := n.o.Clock.Now().Add(storeTimeout); err == nil && pending() && n.o.Clock.Now().Before(until); {
		err = n.sleep(ctx, readyPollInterval)
	}
	return err
}

// storeFails reports whether the last check of the object store has failed.
func (n *Node) storeFails() bool { return n.objects.failure.Load() != nil }

// lacksStore reports whether the cluster has an object store, and the node was started without one.
func (n *Node) lacksStore() bool { return n.o.ObjectStore == nil && n.image.Load().StorageID() != "" }
