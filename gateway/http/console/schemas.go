package console

import (
	"errors"
	"net/http"

	"github.com/troupe/troupe/gateway/http/registry"
)

// The pages use the schema registry's own API for everything else.
var schemaRoutes = []route{
	{"GET schemas", func(q *request) (any, error) {
		return ofRegistry(q, func(r *registry.Registry) (any, error) { return r.Overview(q.Context(), q.client) })
	}},
	{"GET schemas/{subject}", func(q *request) (any, error) {
		return ofRegistry(q, func(r *registry.Registry) (any, error) {
			return r.Subject(q.Context(), q.client, q.PathValue("subject"))
		})
	}},
}

func ofRegistry(q *request, ask func(*registry.Registry) (any, error)) (any, error) {
	r := q.console.o.Schemas
	if r == nil {
		return nil, fail(http.StatusNotFound, "this node has no schema registry")
	}
	v, err := ask(r)
	if e := new(registry.Error); errors.As(err, &e) {
		return nil, fail(e.Status(), "%s", trailingCode.ReplaceAllString(e.Message, ""))
	}
	return v, err
}
