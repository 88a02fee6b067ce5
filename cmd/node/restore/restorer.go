package restore

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

const (
	// parallelism is the number of manifests that a node checks, topics that it restores, and logs that it makes at a time.
	parallelism = 8
	// Pauses between attempts grow from firstPause to longestPause.
	firstPause, longestPause = 10 * time.Millisecond, 500 * time.Millisecond
	controllerTimeout        = 30 * time.Second
)

// Logs is the part of directories.Set that a Restorer uses.
type Logs interface {
	Found(log string, p wal.FoundPlan) (last uint64, err error)
	Remove(log string) error
}

// Options configure a Restorer.
type Options struct {
	// Admin also provides the node's image, configs and clock.
	Admin *admin.Client
	// Store is the part of the object store below the cluster's storage id.
	Store     *objects.Bound
	Logs      Logs
	Directory msg.Directory
	Log       zerolog.Logger
	// Context ends when the node stops.
	Context context.Context
}

// Restorer is a node's part in restores. It is safe for concurrent use.
type Restorer struct {
	o Options
	// slots limits the logs that are being made.
	slots chan struct{}

	mu        sync.Mutex
	foundings map[msg.TopicID]*founding
	jobs      map[string]*job // by the name of the new topic
}

// New returns a Restorer, which does nothing until it is asked to.
func New(o Options) *Restorer {
	return &Restorer{o: o, slots: make(chan struct{}, parallelism), foundings: map[msg.TopicID]*founding{}, jobs: map[string]*job{}}
}

// Wait returns once no log is being written. Call it once, after Options.Context has ended.
func (r *Restorer) Wait() {
	for range parallelism {
		r.slots <- struct{}{}
	}
}

// progress is how far a restore is.
type progress struct {
	topics, downloaded, bytes atomic.Int64
	// failure is the last one that is being retried.
	failure atomic.Pointer[error]
}

func (p *progress) waitingFor() string {
	if err := p.failure.Load(); err != nil {
		return (*err).Error()
	}
	return ""
}

// errPending has an attempt repeated that has not failed.
var errPending = errors.New("not complete yet")

// retry repeats an attempt until it succeeds or fails for good. It has no deadline, so that a slow store or an absent node only delays.
func (r *Restorer) retry(ctx context.Context, shown *progress, attempt func() error) error {
	var failure *error
	defer func() { shown.failure.CompareAndSwap(failure, nil) }()
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		switch err := attempt(); {
		case err == nil || isFinal(err):
			return err
		case errors.Is(err, errPending):
			shown.failure.CompareAndSwap(failure, nil)
		default:
			failure = &err
			shown.failure.Store(failure)
		}
		if !clock.Sleep(ctx, r.o.Admin.Clock, pause) {
			return context.Cause(ctx)
		}
	}
}

// isFinal reports whether only an operator can resolve an error.
func isFinal(err error) bool {
	for _, final := range []error{wal.ErrRefused, kerr.ResourceNotFound, kerr.UnsupportedVersion, kerr.InvalidRecord, kerr.InvalidConfig,
		kerr.TopicAlreadyExists, kerr.InvalidTopicException, kerr.PolicyViolation} {
		if errors.Is(err, final) {
			return true
		}
	}
	return remote.IsLost(err)
}

// inParallel calls do for the numbers below n, and ends the other calls at the first error.
func inParallel(ctx context.Context, n int, do func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(n, parallelism) {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := do(ctx, i); err != nil {
					cancel(err)
				}
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

// decide is admin.Await for as long as ctx lasts.
func decide[Q admin.Request](ctx context.Context, c *admin.Client, build func() Q) (none Q, _ error) {
	var decided Q
	done := make(chan error, 1)
	admin.Decide(c, controllerTimeout, build, func(q Q, err error) {
		decided = q
		done <- err
	})
	select {
	case err := <-done:
		return decided, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// call sends a request, and waits for its response. After an error, the request must not be read.
func call(ctx context.Context, to msg.Target, q admin.Request) error {
	done := make(chan error, 1)
	q.Slot().Done = func(err error) { done <- err }
	if err := to.Post(q); err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
