package http

import (
	"context"
	"net/http"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// ObjectStore is the node's access to the store of tiered storage.
type ObjectStore struct {
	Describe func() adminapi.Store
	// Replace has the contract of adminapi.Client.ReplaceStore.
	Replace func(context.Context) error
	// CheckDeletion returns the collector's state as it will be once the collector has seen the store's present claims.
	CheckDeletion func(context.Context) (msg.CollectorState, error)
	// CheckAdoption returns an error if the node must not adopt the store.
	CheckAdoption func() error
}

func (s ObjectStore) describe(*admin.Client, *http.Request) (any, error) { return s.Describe(), nil }

func (s ObjectStore) replace(_ *admin.Client, q *http.Request) (any, error) {
	err := s.Replace(q.Context())
	return s.Describe(), err
}
