package http

import (
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// adoptAttempts is how often an adoption is tried if the collector changes its state at the same time.
const adoptAttempts = 10

// describeDeletion needs the store only with the parameter "check".
func (s ObjectStore) describeDeletion(c *admin.Client, q *http.Request) (any, error) {
	if q.URL.Query().Has("check") {
		state, err := s.CheckDeletion(q.Context())
		return previewAdoption(c, state), err
	}
	return adminapi.Deletion{Suspended: c.Image().Collector().Suspended}, nil
}

// previewAdoption adds what retention will delete, which a restored cluster holds back until then.
func previewAdoption(c *admin.Client, state msg.CollectorState) adminapi.Deletion {
	d := adminapi.Deletion{Suspended: state.Suspended}
	if state.RestoredFrom != "" {
		d.Shortened, d.Unchecked = c.TopicsBeyondRetention()
	}
	return d
}

// adopt resumes deletion. With the parameter "reason", it does so only if the operator has seen every reason not to.
func (s ObjectStore) adopt(c *admin.Client, q *http.Request) (any, error) {
	if err := s.CheckAdoption(); err != nil {
		return nil, err
	}
	confirmed := q.URL.Query().Get("reason")
	for attempt := 1; ; attempt++ {
		state, err := s.CheckDeletion(q.Context())
		if err != nil || state.Suspended == "" {
			return adminapi.Deletion{}, err
		}
		if confirmed != "" && confirmed != state.Suspended {
			return nil, msg.Errorf(kerr.InvalidRequest, "nothing was changed, since the reason is not the one that was confirmed; "+
				"check it and try again: deletion is suspended because %s", state.Suspended)
		}
		was := previewAdoption(c, state)
		adopt := func() *msg.AlterCollector { return &msg.AlterCollector{State: state.Adopted()} }
		_, err = admin.AwaitDuring(q.Context(), c, adminTimeout, adopt)
		if attempt == adoptAttempts || !errors.Is(err, kerr.InvalidUpdateVersion) {
			return was, err
		}
	}
}
