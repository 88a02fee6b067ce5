package s3

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// A request may take requestTimeout, plus the time that its body needs at slowestUpload bytes per second. The response has to begin
	// within responseTimeout after the request was sent.
	requestTimeout  = time.Minute
	responseTimeout = 30 * time.Second
	slowestUpload   = 256 << 10
	// idleConnections lets parallel reads keep their connections, each of which costs round trips.
	idleConnections = 128
)

// transport limits the time of each request, and fails those that something other than an S3 server has answered.
type transport struct{ next http.RoundTripper }

func newTransport(secure bool) (http.RoundTripper, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	t.MaxIdleConnsPerHost, t.ResponseHeaderTimeout = idleConnections, responseTimeout
	return transport{t}, nil
}

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(q *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(q.Context(), requestTimeout+time.Duration(q.ContentLength/slowestUpload)*time.Second)
	r, err := t.next.RoundTrip(q.WithContext(ctx))
	if err != nil {
		cancel()
		return nil, err
	}
	r.Body = timedBody{r.Body, cancel}
	if !isS3Response(q, r) {
		r.Body.Close()
		return nil, fmt.Errorf("got status %d with content type %.40q, want an S3 response", r.StatusCode, r.Header.Get("Content-Type"))
	}
	return r, nil
}

func isS3Response(q *http.Request, r *http.Response) bool {
	switch {
	case r.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return true
	case r.StatusCode >= http.StatusMultipleChoices || q.URL.Query().Has("list-type"):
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
