package registry

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
)

// wantOutcome sends a request to a new node, whose audit log must then have one line.
func wantOutcome(t *testing.T, topic *memory, request, outcome string) {
	t.Helper()
	var log bytes.Buffer
	r := New(Options{Store: NewStore(topic, zerolog.Nop()), Audit: audit.New(zerolog.New(&log), clock.System()),
		Client: func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.Anonymous} }})
	parts := strings.SplitN(request+" ", " ", 3)
	r.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(parts[0], parts[1], strings.NewReader(parts[2])))
	got := regexp.MustCompile(`"outcome":"\w+`).FindAllString(log.String(), -1)
	if !slices.Equal(got, []string{`"outcome":"` + outcome}) {
		t.Errorf("%s: got\n%swant one line, with the outcome %s", request, &log, outcome)
	}
}

func TestOvertakenRegistrationIsAuditedOnlyAsMade(t *testing.T) {
	topic, other, _ := startWriters(t)
	topic.intercept.Store(new(func(write func() error) error {
		other.send("POST /subjects/new/versions " + avroSchema("R", "a"))
		return write()
	}))
	wantOutcome(t, topic, "POST /subjects/new/versions "+avroSchema("R", "b"), "ok")
}

func TestUnansweredWriteIsAuditedAsUnknown(t *testing.T) {
	topic, other, _ := startWriters(t)
	topic.intercept.Store(new(func(write func() error) error {
		if err := write(); err != nil {
			t.Error(err)
		}
		other.send(`PUT /config/live {"compatibility":"FULL"}`)
		topic.compact(t)
		return kerr.RequestTimedOut
	}))
	wantOutcome(t, topic, "DELETE /config/live", "unknown")
}
