package objectstore

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/coordinator/metadata"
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
	// awaitInterval is the interval at which a start looks at the result of the checks.
	awaitInterval = 20 * time.Millisecond
	// storeTimeout is how long a start waits for a store that does not respond.
	storeTimeout = 10 * time.Second
)

// Options configure an Access.
type Options struct {
	// Store is nil if the node has none.
	Store objects.Store
	// RestoreReadOnly keeps the node from changing the store.
	RestoreReadOnly bool
	Configs         configs.Node
	Image           func() *metadata.Image
	// Directory returns the id of the node's data directory.
	Directory func() string
	Monitor   *nodehealth.Monitor
	// Controller, At, Leadership and AlterCollector are only called once the node's image is up to date.
	Controller     func() msg.Target
	At             msg.Locate
	Leadership     func(msg.TopicPartition) (msg.Leadership, bool)
	AlterCollector func(msg.AlterCollector) error
	// Running ends when the node stops, and Go runs a function that waits for the store.
	Running context.Context
	Go      func(func())
	Clock   clock.Clock
	// Sleep waits on the node's clock, or returns an error when ctx ends.
	Sleep  func(ctx context.Context, d time.Duration) error
	Random io.Reader
	Log    zerolog.Logger
}

// Access is safe for concurrent use.
type Access struct {
	o Options
	// Bound is never nil. Without Options.Store it stays unverified.
	Bound *objects.Bound
	// failure is the error of the last check, or nil.
	failure atomic.Pointer[error]
	// candidate is the storage id that this node proposes while the cluster has none. Only the one running check uses it.
	candidate string
}

// New returns an access that is not verified before Watch.
func New(o Options) *Access {
	store := o.Store
	if o.RestoreReadOnly {
		store = readOnlyStore{store}
	}
	return &Access{o: o, Bound: objects.Bind(store)}
}

// ApplyConfigs must see an image before the partitions do, or they could upload to a store that the image has replaced.
func (a *Access) ApplyConfigs(i *metadata.Image) {
	if i.StorageID() == "" {
		return
	}
	uploads, fetches := storeRates(a.o.Configs.Broker(i), i.Collector())
	a.Bound.Expect(i.StorageID())
	a.Bound.Uploads.Set(uploads)
	a.Bound.Fetches.Set(fetches)
}

// storeRates ignores the limits that came with a restore point until the restore has ended, since no client could lift them before.
func storeRates(node configs.Layers, state msg.CollectorState) (uploads, fetches int64) {
	if state.Restoring {
		node.Cluster = nil
	}
	return configs.StoreRatesOf(node)
}

// Watch checks the store now, and then repeatedly until the node stops. The image must be up to date.
func (a *Access) Watch() { a.watch(markerRetry) }

func (a *Access) watch(retry time.Duration) {
	if a.o.Running.Err() != nil {
		return
	}
	if a.o.Store == nil {
		a.watchMissing()
		return
	}
	a.o.Go(func() {
		image := a.o.Image()
		err := a.o.Monitor.ProbeStore(func() error { return a.check(a.o.Running, image) })
		a.note(err)
		if err == nil && a.isReported(image) {
			failed := a.failedRequests()
			inDoubt := func() bool { return a.failedRequests() != failed || a.o.Monitor.StoreInDoubt() }
			a.scheduleCheck(markerInterval, inDoubt, func() { a.watch(markerRetry) })
			return
		}
		a.o.Clock.AfterFunc(retry, func() { a.watch(min(2*retry, markerLongestRetry)) })
	})
}

// watchMissing has a node without a store count as one that can't reach it, for as long as the cluster has tiered topics.
func (a *Access) watchMissing() {
	image := a.o.Image()
	a.o.Monitor.SetStoreMissing(image.StorageID() != "" && slices.ContainsFunc(image.Topics(), func(t *metadata.Topic) bool {
		return configs.Tiered(image.Overrides(msg.TopicResource, t.Name))
	}))
	a.o.Clock.AfterFunc(markerInterval, func() { a.watch(markerRetry) })
}

func (a *Access) failedRequests() int64 {
	return a.Bound.Counters[objects.Get].Errors.Load() + a.Bound.Counters[objects.Put].Errors.Load()
}

// scheduleCheck calls check after the pause, or soon after an upload has missed the marker: only a check makes the store usable again.
// It also does so soon while access to the store is in doubt.
func (a *Access) scheduleCheck(pause time.Duration, inDoubt func() bool, check func()) {
	if pause <= 0 || !a.Bound.Verified() {
		check()
		return
	}
	a.o.Clock.AfterFunc(verifiedPollInterval, func() {
		if inDoubt() {
			check()
		} else {
			a.scheduleCheck(pause-verifiedPollInterval, inDoubt, check)
		}
	})
}

func (a *Access) note(err error) {
	switch {
	case a.o.Running.Err() != nil:
	case errors.Is(err, errUnclaimed) && !a.IsUnclaimed():
		a.failure.Store(&err)
		a.o.Log.Warn().Msg(err.Error())
	case err != nil && a.failure.Swap(&err) == nil:
		a.o.Log.Warn().Err(err).Msg("the object store can't be used: tiered records stay on the disk, and readers of older ones wait")
	case err == nil && a.failure.Swap(nil) != nil:
		a.o.Log.Info().Msg("the object store works again")
	}
}

// check reads the cluster's marker, or proposes one if there is none yet.
func (a *Access) check(ctx context.Context, image *metadata.Image) error {
	id := image.StorageID()
	if id == "" && image.Collector().Restoring {
		return nil
	}
	if id == "" {
		return a.propose(ctx)
	}
	if a.candidate == id || a.candidate != "" && a.Bound.DeleteMarker(ctx, a.candidate) == nil {
		a.candidate = ""
	}
	if err := a.Bound.Verify(ctx, id); err != nil {
		return err
	}
	if !a.isReported(image) {
		a.report(id)
	}
	if err := a.checkClaim(ctx); err != nil {
		return err
	}
	return a.Bound.ProbeWrites(ctx)
}

// propose writes the marker before the cluster takes its id. Each node draws its own, so only one store ever has the cluster's.
func (a *Access) propose(ctx context.Context) error {
	if a.candidate == "" {
		id, err := a.drawStorageID()
		if err != nil {
			return err
		}
		a.candidate = id
	}
	if err := a.Bound.WriteMarker(ctx, a.candidate); err != nil {
		return err
	}
	a.report(a.candidate)
	return nil
}

func (a *Access) drawStorageID() (string, error) {
	var id [12]byte
	if _, err := io.ReadFull(a.o.Random, id[:]); err != nil {
		return "", fmt.Errorf("drawing a storage id: %w", err)
	}
	return hex.EncodeToString(id[:]), nil
}

// report is repeated until the image shows its effect.
func (a *Access) report(id string) {
	q := &msg.ReportStore{Storage: id, Directory: a.o.Directory()}
	q.Done = func(err error) {
		a.o.Log.Debug().Err(err).Str("storage", id).Msg("reported the object store to the controller")
	}
	if err := a.o.Controller().Post(q); err != nil {
		q.Refuse(err)
	}
}

func (a *Access) isReported(image *metadata.Image) bool {
	return image.HasVerifiedStore(a.o.Directory())
}

// Await lets the first client of a new cluster create a tiered topic. A store that fails does not keep the node from serving.
func (a *Access) Await(ctx context.Context) (err error) {
	pending := func() bool { return a.o.Store != nil && !a.isReported(a.o.Image()) && !a.Fails() }
	for until := a.o.Clock.Now().Add(storeTimeout); err == nil && pending() && a.o.Clock.Now().Before(until); {
		err = a.o.Sleep(ctx, awaitInterval)
	}
	return err
}

// Fails reports whether the last check of the object store has failed.
func (a *Access) Fails() bool { return a.failure.Load() != nil }

// IsMissing reports whether the cluster has an object store, and the node was started without one.
func (a *Access) IsMissing() bool { return a.o.Store == nil && a.o.Image().StorageID() != "" }
