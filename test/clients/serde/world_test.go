//go:build e2e

package serde

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/avroserde"
	"github.com/troupe/troupe/gateway/client/serde/jsonserde"
	"github.com/troupe/troupe/gateway/client/serde/protoserde"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/test/serdetest"
)

// world is an empty registry with a client.
type world struct {
	*testing.T
	handler  http.Handler
	url      string
	registry *serde.Registry
	requests atomic.Int64
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, handler: serdetest.NewRegistry()}
	w.url = w.serve(func(to http.ResponseWriter, q *http.Request) {
		w.requests.Add(1)
		w.handler.ServeHTTP(to, q)
	})
	w.registry = w.connect(w.url)
	return w
}

func (w *world) serve(h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	w.Cleanup(s.Close)
	return s.URL
}

func (w *world) connect(url string, opts ...serde.Option) *serde.Registry {
	r := must(serde.NewRegistry(url, opts...))
	w.Cleanup(r.Close)
	return r
}

func (w *world) client() *schemaclient.Client { return (*schemaclient.Client)(w.registry) }

func (w *world) register(subject string, t schema.Type, text string, references ...schema.Reference) int {
	return must(w.client().Register(w.Context(), subject, schemaclient.Schema{Text: text, Type: t, References: references}, false)).ID
}

func (w *world) send(method, path string, body any) (response any) {
	w.Helper()
	if err := w.client().Do(w.Context(), method, path, body, &response); err != nil {
		w.Fatalf("%s %s: %v", method, path, err)
	}
	return response
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func file(name string) string { return string(must(os.ReadFile("testdata/" + name))) }

func avroOf[T any](w *world, text string, c serde.Config) serde.Serde[T] {
	return must(avroserde.New[T](w.Context(), w.registry, text, c))
}

func jsonOf[T any](w *world, text string, c serde.Config) serde.Serde[T] {
	return must(jsonserde.New[T](w.Context(), w.registry, text, c))
}

func protoOf[T proto.Message](w *world, c serde.Config) serde.Serde[T] {
	return must(protoserde.New[T](w.registry, c))
}

// values is the field of most tests.
var values = serde.Field{Topic: "t"}

func encode[T any](w *world, s serde.Serde[T], v T) []byte {
	w.Helper()
	data, err := s.Encode(w.Context(), values, v)
	if err != nil {
		w.Fatalf("encoding %v: %v", v, err)
	}
	return data
}

func wantDecoded[T any](w *world, s serde.Serde[T], f serde.Field, data []byte, want T) {
	w.Helper()
	got, err := s.Decode(w.Context(), f, data)
	equal := reflect.DeepEqual(got, want)
	if m, ok := any(want).(proto.Message); ok && err == nil {
		equal = proto.Equal(any(got).(proto.Message), m)
	}
	if err != nil || !equal {
		w.Errorf("decoding %x of %s: got %+v, %v; want %+v", data, f.Topic, got, err, want)
	}
}

func errorOf[T any](_ T, err error) error { return err }

// wantError checks an error's text, and whether it blames the data.
func (w *world) wantError(err error, invalid bool, text string) {
	w.Helper()
	if err == nil || errors.Is(err, serde.ErrInvalid) != invalid || !strings.Contains(err.Error(), text) {
		w.Errorf("got the error %v, want one with %q for which ErrInvalid is %t", err, text, invalid)
	}
}
