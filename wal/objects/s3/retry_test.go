package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/wal/objects"
)

// pipes is a listener in memory, which works in virtual time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, open := <-p; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (pipes) Addr() net.Addr { return &net.TCPAddr{} }
func (pipes) Close() error   { return nil }

// bucketInMemory returns a bucket whose connections all lead to the handler, without a socket or a lookup.
func bucketInMemory(t *testing.T, parameters string, handler http.HandlerFunc) *Bucket {
	listener := make(pipes)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(func() {
		close(listener)
		server.Close()
	})
	b := newBucket(t, "http://store.invalid"+parameters)
	b.transport.next.Proxy = nil
	b.transport.next.DialContext = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		listener <- far
		return near, nil
	}
	return b
}

// serveRead has the object "abc", and a listing of two pages.
func serveRead(w http.ResponseWriter, q *http.Request) {
	const page = `<?xml version="1.0"?><ListBucketResult>%s<Contents><Key>prod/%s</Key></Contents></ListBucketResult>`
	switch {
	case !isListing(q):
		setObjectHeaders(w)
		io.WriteString(w, "abc")
	case q.URL.Query().Has("continuation-token"):
		fmt.Fprintf(w, page, "", "y")
	default:
		fmt.Fprintf(w, page, "<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>", "x")
	}
}

func beginBody(w http.ResponseWriter, size string) {
	setObjectHeaders(w)
	w.Header().Set("Content-Type", "application/xml")
	w.Header().Set("Content-Length", size)
	io.WriteString(w, "?")
	w.(http.Flusher).Flush()
}

// rejectInBody fails as S3 does once it has sent the status 200, and white space to keep the connection open.
func rejectInBody(w http.ResponseWriter, q *http.Request, code string) {
	io.Copy(io.Discard, q.Body)
	setObjectHeaders(w)
	fmt.Fprintf(w, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n%s<Error><Code>%s</Code></Error>", strings.Repeat(" ", 5000), code)
}

func TestErrorInTheBodyOfASuccessFailsEveryCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		got := callAll(t.Context(), bucketInMemory(t, "", func(w http.ResponseWriter, q *http.Request) {
			requests.Add(1)
			rejectInBody(w, q, "InternalError")
		}))
		for _, err := range got {
			expectText(t, err, "InternalError")
		}
		if got, want := requests.Load(), int32(4*maxAttempts); got != want {
			t.Errorf("got %d requests, want %d", got, want)
		}
	})
}

func TestOnlyAListingIsTakenForOne(t *testing.T) {
	for body, status := range map[string]int{"<Status>busy</Status>": http.StatusOK, " ": http.StatusOK, "": http.StatusNoContent} {
		synctest.Test(t, func(t *testing.T) {
			b := bucketInMemory(t, "", func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/xml")
				w.WriteHeader(status)
				io.WriteString(w, body)
			})
			expectText(t, b.List(t.Context(), "", nil), "want a listing")
		})
	}
}

func TestRecordThatLooksLikeAnErrorIsRead(t *testing.T) {
	const want = "<Error><Code>InternalError</Code></Error>"
	b := bucketInMemory(t, "", func(w http.ResponseWriter, q *http.Request) {
		setObjectHeaders(w)
		http.ServeContent(w, q, "", time.Time{}, strings.NewReader("frame"+want))
	})
	got := make([]byte, len(want))
	if err := b.Get(t.Context(), "x", int64(len("frame")), got); err != nil || string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestEveryReadSurvivesOneFault(t *testing.T) {
	for name, fault := range map[string]http.HandlerFunc{
		"503":           func(w http.ResponseWriter, q *http.Request) { reject(w, q, http.StatusServiceUnavailable, "SlowDown") },
		"a proxy's 502": func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<html>", http.StatusBadGateway) },
		"no response":   func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() },
		"a cut body":    func(w http.ResponseWriter, _ *http.Request) { beginBody(w, "3") },
		"a 200's error": func(w http.ResponseWriter, q *http.Request) { rejectInBody(w, q, "InternalError") },
		"a stalled body": func(w http.ResponseWriter, q *http.Request) {
			beginBody(w, "3")
			<-q.Context().Done()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int32
			b := bucketInMemory(t, "", func(w http.ResponseWriter, q *http.Request) {
				if requests.Add(1)%2 == 1 {
					fault(w, q)
				} else {
					serveRead(w, q)
				}
			})
			got, began := make([]byte, 3), time.Now()
			err := b.Get(t.Context(), "x", 0, got)
			err = errors.Join(err, b.List(t.Context(), "", func(object objects.Info) error {
				got = append(got, object.Key...)
				return nil
			}))
			if took := time.Since(began); err != nil || string(got) != "abcxy" || took > 3*firstPatience {
				t.Errorf("%s: got %q, %v after %v, want abcxy within %v", name, got, err, took, 3*firstPatience)
			}
		})
	}
}

func TestRepeatedWriteSendsAllBytesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bodies []string
		b := bucketInMemory(t, "", func(w http.ResponseWriter, q *http.Request) {
			body, _ := io.ReadAll(q.Body)
			bodies = append(bodies, string(body))
			if len(bodies) == 1 {
				reject(w, q, http.StatusServiceUnavailable, "SlowDown")
			} else {
				setObjectHeaders(w)
			}
		})
		if err := b.Put(t.Context(), "x", []byte("a"), []byte("bc")); err != nil || fmt.Sprint(bodies) != "[abc abc]" {
			t.Errorf("got %v and the bodies %q, want success and abc twice", err, bodies)
		}
	})
}

func TestOnlyTransientFailuresAreRetried(t *testing.T) {
	for status, attempts := range map[int]int32{http.StatusServiceUnavailable: maxAttempts, http.StatusForbidden: 1} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int32
			got := callAll(t.Context(), bucketInMemory(t, "", func(w http.ResponseWriter, q *http.Request) {
				requests.Add(1)
				reject(w, q, status, "TheCause")
			}))
			for _, err := range got {
				expectText(t, err, "TheCause")
			}
			if want := 4 * attempts; requests.Load() != want || errors.Is(got[objects.Get], objects.ErrUnavailable) != (attempts > 1) {
				t.Errorf("status %d: got %v and %d requests, want %d", status, got[objects.Get], requests.Load(), want)
			}
		})
	}
}

func TestLateResponseIsUsedAndALostOneEndsTheRead(t *testing.T) {
	for latency, want := range map[time.Duration]error{20 * time.Second: nil, time.Hour: objects.ErrUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			b := bucketInMemory(t, "", func(w http.ResponseWriter, q *http.Request) {
				select {
				case <-time.After(latency):
					serveRead(w, q)
				case <-q.Context().Done():
				}
			})
			began := time.Now()
			if err := b.Get(t.Context(), "x", 0, make([]byte, 3)); !errors.Is(err, want) || time.Since(began) > latency {
				t.Errorf("got %v after %v, want %v within %v", err, time.Since(began), want, latency)
			}
		})
	}
}

func TestSlowTransferIsNeitherEndedNorRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		b := bucketInMemory(t, "", func(w http.ResponseWriter, q *http.Request) {
			requests.Add(1)
			if q.Method == http.MethodPut {
				for err := error(nil); err == nil; time.Sleep(time.Second) {
					_, err = io.CopyN(io.Discard, q.Body, 2<<10)
				}
				setObjectHeaders(w)
				return
			}
			for range 200 {
				time.Sleep(time.Second)
				beginBody(w, "200")
			}
		})
		err := errors.Join(b.Put(t.Context(), "x", make([]byte, 400<<10)), b.Get(t.Context(), "x", 0, make([]byte, 200)))
		if err != nil || requests.Load() != 2 {
			t.Errorf("got %v after %d requests, want success after 2", err, requests.Load())
		}
	})
}
