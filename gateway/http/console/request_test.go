package console

import (
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
	"github.com/troupe/troupe/wal/record"
)

// connection records the deadlines of an answer.
type connection struct {
	*httptest.ResponseRecorder
	read, write []time.Time
}

func (c *connection) SetReadDeadline(t time.Time) error  { c.read = append(c.read, t); return nil }
func (c *connection) SetWriteDeadline(t time.Time) error { c.write = append(c.write, t); return nil }

// The server closes a connection that sends no request for some seconds. That must not end answers which take longer, and a browser
// that reads nothing must not keep them in memory.
func TestAnswersHaveTimeLimitsOfTheirOwn(t *testing.T) {
	c := New(Options{
		Clock: clock.System(),
		Kafka: func() *inprocess.Dialer { return &inprocess.Dialer{} }, Broker: func() *broker.Broker { return &broker.Broker{} },
		Client: func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.Anonymous} },
	})
	for name, answer := range map[string]func(*request) (any, error){
		"a value":  func(*request) (any, error) { return "a value", nil },
		"an error": func(*request) (any, error) { return nil, fail(http.StatusNotFound, "nothing") },
		"a file": func(q *request) (any, error) {
			q.attach("orders-0-0", "application/octet-stream")
			return streamed{}, nil
		},
	} {
		w := &connection{ResponseRecorder: httptest.NewRecorder()}
		c.handle(route{answer: answer})(w, httptest.NewRequest("GET", "/console/api/topics", nil))
		if len(w.read) != 1 || !w.read[0].IsZero() {
			t.Errorf("%s: got the read deadlines %v, want that there is none", name, w.read)
		}
		if len(w.write) != 1 || !w.write[0].After(time.Now()) {
			t.Errorf("%s: got the write deadlines %v, want one", name, w.write)
		}
	}
}

// Decoding a body can take 60 times its size.
func TestBodyIsNotDecodedBeforeAuthentication(t *testing.T) {
	image := metadata.Empty()
	authority, err := auth.New(auth.Options{Image: func() *metadata.Image { return image }, Clock: clock.System(), Guarded: true,
		Static: map[string]string{"authorizer.mode": "on", "super.users": "User:ann"}})
	if err != nil {
		t.Fatal(err)
	}
	authority.Apply(image)
	for principal, want := range map[auth.Principal]int{auth.Anonymous: http.StatusUnauthorized, auth.User("ann"): http.StatusNoContent} {
		c := New(Options{
			Clock: clock.System(),
			Kafka: func() *inprocess.Dialer { return &inprocess.Dialer{} }, Broker: func() *broker.Broker { return &broker.Broker{} },
			Client: func(*http.Request) *auth.Client { return &auth.Client{Principal: principal} }, Authority: authority,
		})
		w, body := httptest.NewRecorder(), strings.NewReader("{}")
		decode := func(q *request) (any, error) { return nil, q.decode(&struct{}{}) }
		c.handle(route{answer: decode})(w, httptest.NewRequest("POST", "/", body))
		if read := body.Len() == 0; w.Code != want || read != (want == http.StatusNoContent) {
			t.Errorf("%s: got status %d, body read: %v; want %d, and it read only for a user", principal, w.Code, read, want)
		}
	}
}

// Success would hide the mistake of the program that has sent an empty change.
func TestChangesOfNothingAreRefused(t *testing.T) {
	for name, change := range map[string]func(*request) (any, error){
		"settings": changeSettings, "rules": changeRules, "offsets": commitOffsets,
	} {
		if _, err := change(posted(t, nil, "{}")); !errors.Is(err, errNoChange) {
			t.Errorf("%s: got error %v, want %v", name, err, errNoChange)
		}
	}
}

func TestMessagesOfAnyTimeCanBeSaved(t *testing.T) {
	for _, at := range []int64{math.MinInt64, -1, 0, math.MaxInt64} {
		var line struct{ Time time.Time }
		if err := json.Unmarshal([]byte(saved(writeLine, record.Record{Timestamp: at})), &line); err != nil {
			t.Errorf("a message of time %d: %v", at, err)
		}
	}
}

// posted returns a request of ann with a body.
func posted(t *testing.T, authority *auth.Authority, body string) *request {
	ann := &auth.Client{Principal: auth.User("ann")}
	q := httptest.NewRequest("POST", "/console/api/", strings.NewReader(body))
	call := guard.New(authority, nil, clock.System()).Begin(httptest.NewRecorder(), q, ann)
	t.Cleanup(call.End)
	return &request{Request: call.Request, call: call, client: ann}
}

func TestPermissionsAreCheckedBeforeTheBody(t *testing.T) {
	image := metadata.Empty()
	authority, err := auth.New(auth.Options{Image: func() *metadata.Image { return image }, Clock: clock.System(), Guarded: true})
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*request) (any, error){
		"settings": changeSettings, "rules": changeRules, "preview": previewRules, "offsets": commitOffsets, "quotas": changeQuotas,
		"partitions": addPartitions, "publish": publish, "groups of a topic": listTopicGroups,
	} {
		q := posted(t, authority, "no JSON")
		if _, err := change(q); errorOf(err, q.client).status != http.StatusForbidden {
			t.Errorf("%s: got error %v, want status 403", name, err)
		}
	}
}

func TestBodyWithTooManyValuesIsNotDecoded(t *testing.T) {
	var change RuleChange
	q := posted(t, nil, `{"add":[`+strings.Repeat("{},", maxBodyValues)+"{}]}")
	if err := q.decode(&change); err == nil || errorOf(err, q.client).status != http.StatusRequestEntityTooLarge || change.Add != nil {
		t.Errorf("got %d rules and error %v, want none and status 413", len(change.Add), err)
	}
}
