package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// A request fails when no byte of its body or its response has moved for silenceTimeout, however long it takes in all. The response
	// has to begin within responseTimeout after the request was sent.
	silenceTimeout  = time.Minute
	responseTimeout = 30 * time.Second
	// largestPage bounds a page of a listing, which has 1,000 keys of at most 1 KiB.
	largestPage = 16 << 20
	// idleConnections lets parallel reads keep their connections, each of which costs round trips.
	idleConnections = 128
)

var errSilent = fmt.Errorf("the connection was silent for %v", silenceTimeout)

// transport ends silent requests, and fails those that something other than an S3 server has answered.
type transport struct{ next *http.Transport }

func newTransport(secure bool) (transport, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return transport{}, err
	}
	t.MaxIdleConnsPerHost, t.ResponseHeaderTimeout = idleConnections, responseTimeout
	return transport{t}, nil
}

// dropIdle makes the next request connect anew. A NAT that has forgotten one connection has usually forgotten the idle ones, too.
func (t transport) dropIdle() { t.next.CloseIdleConnections() }

// RoundTrip implements http.RoundTripper. The pages of a listing are retried here, since the client can't resume a listing.
func (t transport) RoundTrip(q *http.Request) (*http.Response, error) {
	if !isListing(q) {
		return t.send(q.Context(), q)
	}
	r, err := retry(q.Context(), t.dropIdle, func(a attempt) (*http.Response, error) { return t.readPage(a, q) })
	if r != nil {
		return r, nil // the client decodes the server's error
	}
	return nil, err
}

// readPage returns a response whose body is in memory. If its status is a transient failure, it also returns an error.
func (t transport) readPage(a attempt, q *http.Request) (*http.Response, error) {
	r, err := t.send(a.ctx, q)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	page, err := io.ReadAll(a.watch(http.MaxBytesReader(nil, r.Body, largestPage)))
	if err != nil {
		return nil, fmt.Errorf("reading a page of the listing: %w", err)
	}
	r.Body = io.NopCloser(bytes.NewReader(page))
	if isTransientStatus(r.StatusCode) {
		return r, minio.ErrorResponse{StatusCode: r.StatusCode}
	}
	return r, nil
}

func (t transport) send(ctx context.Context, q *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	silence := time.AfterFunc(silenceTimeout, func() { cancel(errSilent) })
	moved := func() { silence.Reset(silenceTimeout) }
	end := func() {
		silence.Stop()
		cancel(nil)
	}
	q = q.WithContext(ctx)
	if q.ContentLength > 0 {
		q.Body = watchedBody{q.Body, moved}
	}
	r, err := t.next.RoundTrip(q)
	if err != nil {
		end()
		return nil, err
	}
	r.Body = timedBody{watchedBody{r.Body, moved}, end}
	if err := checkSuccess(q, r); err != nil {
		r.Body.Close()
		return nil, err
	}
	if !isS3Response(q, r) {
		r.Body.Close()
		return nil, foreignResponse{r.StatusCode, r.Header.Get("Content-Type")}
	}
	return r, nil
}

// foreignResponse is the error for a response of a proxy, a load balancer or a web site.
type foreignResponse struct {
	status      int
	contentType string
}

func (r foreignResponse) Error() string {
	return fmt.Sprintf("got status %d with content type %.40q, want an S3 response", r.status, r.contentType)
}

func isListing(q *http.Request) bool { return q.URL.Query().Has("list-type") }

func isS3Response(q *http.Request, r *http.Response) bool {
	switch {
	case r.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return true
	case r.StatusCode >= http.StatusMultipleChoices || isListing(q):
		return strings.Contains(r.Header.Get("Content-Type"), "/xml")
	case q.Method == http.MethodDelete:
		return r.ContentLength == 0
	}
	return r.Header.Get("ETag") != "" && (r.ContentLength == 0 || !strings.Contains(r.Header.Get("Content-Type"), "html"))
}

// timedBody ends the timeout of its request when it is closed.
type timedBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b timedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// watchedBody calls moved whenever bytes were read.
type watchedBody struct {
	io.ReadCloser
	moved func()
}

func (b watchedBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	if n > 0 {
		b.moved()
	}
	return n, err
}
