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

func describeDeletion(c *admin.Client, _ *http.Request) (any, error) {
	return adminapi.Deletion{Suspended: c.Image().Collector().Suspended}, nil
}

func adoptStore(c *admin.Client, _ *http.Request) (any, error) {
	for attempt := 1; ; attempt++ {
		state := c.Image().Collector()
		if state.Suspended == "" {
			return adminapi.Deletion{}, nil
		}
		_, err := admin.Await(c, adminTimeout, func() *msg.AlterCollector { return &msg.AlterCollector{State: state.Adopted()} })
		if attempt == adoptAttempts || !errors.Is(err, kerr.InvalidUpdateVersion) {
			return adminapi.Deletion{Suspended: state.Suspended}, err
		}
	}
}
