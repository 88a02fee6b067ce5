package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe/troupe/wal/objects"
)

const (
	// maxAttempts is the most requests that one read or write sends.
	maxAttempts = 5
	// The next attempt begins about firstBackoff after a failure, or when no byte has arrived for firstPatience. Both double each time.
	firstBackoff  = 100 * time.Millisecond
	firstPatience = 2 * time.Second
)

// attempt is one request of a read.
type attempt struct {
	ctx      context.Context
	first    bool
	progress chan<- struct{}
}

// watch returns a reader of a response's body, which reports that bytes arrive.
func (a attempt) watch(body io.ReadCloser) io.Reader {
	return watchedBody{body, func() {
		select {
		case a.progress <- struct{}{}:
		default:
		}
	}}
}

// retry makes the attempts of a read, and returns the first result that is not a transient failure. A silent request is hedged: it
// continues beside the next one, since it may be slow and not lost. stalled is called before that. No attempt outlives the call.
func retry[T any](ctx context.Context, stalled func(), read func(attempt) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, progress, next := make(chan result, maxAttempts), make(chan struct{}, 1), time.NewTimer(0)
	defer next.Stop()
	for begun, failed, patience := 0, 0, firstPatience; ; {
		select {
		case <-next.C:
			if begun == maxAttempts {
				continue
			}
			if begun > failed {
				stalled()
				patience *= 2
			}
			a := attempt{ctx, begun == 0, progress}
			running.Go(func() {
				value, err := read(a)
				results <- result{value, err}
			})
			begun++
			next.Reset(patience)
		case <-progress:
			if begun > failed {
				next.Reset(patience)
			}
		case r := <-results:
			if ctx.Err() != nil || !isTransient(r.err) {
				return r.value, r.err
			}
			failed++
			if failed == maxAttempts {
				return r.value, fmt.Errorf("%w: %w", objects.ErrUnavailable, r.err)
			}
			next.Reset(backoff(failed))
		case <-ctx.Done():
			var none T
			return none, ctx.Err()
		}
	}
}

// retryWrite repeats a write after transient failures. It does not hedge, since a large upload is silent while it makes progress.
func retryWrite(ctx context.Context, write func() error) error {
	for attempts := 1; ; attempts++ {
		err := write()
		if attempts == maxAttempts || !isTransient(err) {
			return err
		}
		select {
		case <-time.After(backoff(attempts)):
		case <-ctx.Done():
			return err
		}
	}
}

func backoff(failures int) time.Duration {
	mean := firstBackoff << (failures - 1)
	return mean/2 + rand.N(mean)
}

// isTransient reports whether a request may succeed if it is sent again. That holds for all failures without a complete response.
func isTransient(err error) bool {
	if r, responded := errors.AsType[minio.ErrorResponse](err); responded {
		return isTransientStatus(r.StatusCode) || r.Code == "RequestTimeout" || r.Code == "KMS.ThrottlingException"
	}
	if r, responded := errors.AsType[foreignResponse](err); responded {
		return isTransientStatus(r.status)
	}
	return err != nil && !errors.Is(err, objects.ErrShort) && !errors.Is(err, errRangeIgnored)
}

func isTransientStatus(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
		status >= http.StatusInternalServerError && status != http.StatusNotImplemented
}
