package registry

import (
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// contentType is the type of all responses.
const contentType = "application/vnd.schemaregistry.v1+json"

// A client that reads nothing must not keep its reservation. It has this long for a response, and for each MiB of it.
const (
	maxResponseTime = 5 * time.Minute
	maxWriteTime    = 30 * time.Second
)

// plainText is a response that is sent as it is.
type plainText string

// versionList is a response that is encoded one version at a time, as it can hold all schemas.
type versionList struct {
	all       []*catalog.Version
	withGUIDs bool
}

// noContent is a response without a body.
type noContent struct{}

// response writes a body with deadlines, and counts its bytes.
type response struct {
	to   http.ResponseWriter
	end  time.Time
	sent int
}

func (r *response) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		now, n := clock.System().Now(), 0
		// This fails only where there is no connection.
		_ = http.NewResponseController(r.to).SetWriteDeadline(now.Add(min(maxWriteTime, r.end.Sub(now))))
		n, err = r.to.Write(b[written:min(len(b), written+1<<20)])
		written += n
	}
	r.sent += written
	return written, err
}

// reply sends a response and returns its size. Writing fails only if the client is gone.
func reply(w http.ResponseWriter, v any) int {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if e, failed := v.(*Error); failed {
		if e.Status() == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
		}
		w.WriteHeader(e.Status())
	}
	out := &response{to: w, end: clock.System().Now().Add(maxResponseTime)}
	switch v := v.(type) {
	case noContent:
		w.WriteHeader(http.StatusNoContent)
	case plainText:
		_, _ = io.WriteString(out, string(v))
	case versionList:
		_, err := io.WriteString(out, "[")
		for i, e := 0, newEncoder(withoutNewline{out}); i < len(v.all) && err == nil; i++ {
			if i > 0 {
				_, _ = io.WriteString(out, ",")
			}
			err = e.Encode(versionOf(v.all[i], v.withGUIDs))
		}
		_, _ = io.WriteString(out, "]\n")
	default:
		_ = newEncoder(out).Encode(v)
	}
	return out.sent
}

func newEncoder(w io.Writer) *json.Encoder {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e
}

// withoutNewline drops the last byte of each value that a json.Encoder writes.
type withoutNewline struct{ io.Writer }

func (w withoutNewline) Write(b []byte) (int, error) {
	_, err := w.Writer.Write(b[:len(b)-1])
	return len(b), err
}

// chargeResponse charges for encoding versions, one at a time.
func (q *request) chargeResponse(versions ...*catalog.Version) error {
	largest := 0
	for _, v := range versions {
		largest = max(largest, v.Size())
	}
	return q.memory.Charge(8 * largest)
}
