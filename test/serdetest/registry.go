// Package serdetest has a schema registry in memory, so that a test can use an application's production serdes with client.NewMemory, with
// the Driver of streams, and in the simulator. The manual is docs/build/testing-applications.md.
//
//	registry := serdetest.NewRegistry()
//	values, err := avroserde.New[Payment](ctx, registry.Connect(), paymentSchema, serde.Config{})
//
// It is a node's own registry with its topic in memory, so it has the same rules of compatibility, and the same errors. It has no
// permissions, and it opens no socket, so it also works in virtual time.
//
// Import it only in tests, since it links much of a node.
package serdetest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// Registry is a schema registry in memory. It is safe for concurrent use, and needs no cleanup.
type Registry struct {
	api    *registry.Registry
	client *schemaclient.Client
}

// NewRegistry returns an empty registry, whose compatibility level is BACKWARD.
func NewRegistry() *Registry {
	anonymous := func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.Anonymous} }
	api := registry.New(registry.Options{Store: registry.NewStore(&topic{}, zerolog.Nop()), Client: anonymous})
	client, err := schemaclient.New(schemaclient.Config{URLs: "http://memory.invalid", Transport: inProcess{api}})
	if err != nil {
		panic(err) // the configuration is constant
	}
	return &Registry{api, client}
}

// Connect returns what a serde takes in place of the result of serde.NewRegistry. Closing it has no effect.
func (r *Registry) Connect() *serde.Registry { return (*serde.Registry)(r.client) }

// ServeHTTP serves the registry's API. With httptest.NewServer, that gives a URL to code that connects by itself, though not in virtual
// time.
func (r *Registry) ServeHTTP(w http.ResponseWriter, q *http.Request) { r.api.ServeHTTP(w, q) }

// Type is the language of a schema.
type Type string

// The types of schemas.
const (
	Avro     Type = "AVRO"
	JSON     Type = "JSON"
	Protobuf Type = "PROTOBUF"
)

// Register adds a schema to a subject, as a deployment pipeline does for serdes with serde.LookUp or serde.UseLatest, and returns its id.
// For an invalid or incompatible schema, the error wraps a *serde.RegistryError.
func (r *Registry) Register(ctx context.Context, subject string, t Type, text string, references ...serde.Reference) (id int, _ error) {
	given := schemaclient.Schema{Text: text, Type: schema.Type(t)}
	for _, used := range references {
		given.References = append(given.References, schema.Reference(used))
	}
	stored, err := r.client.Register(ctx, subject, given, false)
	if err != nil {
		return 0, err
	}
	return stored.ID, nil
}

// SetCompatibility sets the compatibility level of a subject, such as "FULL_TRANSITIVE". The subject "" stands for all that have none.
func (r *Registry) SetCompatibility(ctx context.Context, subject, level string) error {
	body := map[string]string{"compatibility": level}
	if err := r.client.Do(ctx, http.MethodPut, "/config/"+schemaclient.Escape(subject), body, new(any)); err != nil {
		return fmt.Errorf("setting the compatibility level of subject %q: %w", subject, err)
	}
	return nil
}

// inProcess serves a request on its caller's goroutine.
type inProcess struct{ api http.Handler }

func (t inProcess) RoundTrip(q *http.Request) (*http.Response, error) {
	defer q.Body.Close()
	if err := q.Context().Err(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	t.api.ServeHTTP(w, q.Clone(q.Context())) // routing changes the request
	return w.Result(), nil
}
