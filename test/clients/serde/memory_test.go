//go:build e2e

package serde

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/avroserde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/serdetest"
)

func inMemory(t *testing.T) (*serdetest.Registry, *world) {
	r := serdetest.NewRegistry()
	return r, &world{T: t, registry: r.Connect()}
}

func fareSchema(moreFields string) string {
	return `{"type":"record","name":"Fare","fields":[{"name":"cents","type":"long"}` + moreFields + `]}`
}

type fare struct {
	Cents int64 `avro:"cents" json:"cents"`
}

func TestRegistryInMemoryServesEachFormatInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, w := inMemory(t)
		c := client.NewMemory().Connect()
		defer c.Close()
		passThrough(w, c, "avro", avroOf[fare](w, fareSchema(""), serde.Config{}), fare{7})
		passThrough(w, c, "json", jsonOf[fare](w, `{"type":"object","required":["cents"]}`, serde.Config{}), fare{8})
		passThrough(w, c, "proto", protoOf[*wrapperspb.Int64Value](w, serde.Config{}), wrapperspb.Int64(9))
	})
}

// passThrough publishes a value twice, with a pause in which the serde has to request the subject's rules again, and reads it back.
func passThrough[T any](w *world, c client.Client, name string, s serde.Serde[T], v T) {
	topic, read := serde.Topic[string, T]{Name: name, Value: s}, 0
	for range 2 {
		if err := topic.Publish(w.Context(), c.Publisher(), "", v); err != nil {
			w.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
	}
	for m, err := range c.Consumer(name, client.From(client.Earliest()), client.UntilEnd()).Messages(w.Context()) {
		if err != nil {
			w.Fatal(err)
		}
		wantDecoded(w, s, serde.Field{Topic: name}, m.Value, v)
		read++
	}
	if read != 2 {
		w.Errorf("got %d messages in %s, want 2", read, name)
	}
}

func TestRegistryInMemoryRejectsIncompatibleSchemas(t *testing.T) {
	for kind, c := range map[serdetest.Type]struct{ old, next string }{
		serdetest.Avro:     {fareSchema(""), fareSchema(`,{"name":"currency","type":"string"}`)},
		serdetest.JSON:     {`{"type":"number"}`, `{"type":"integer"}`},
		serdetest.Protobuf: {`syntax = "proto3"; message Fare { int32 c = 1; }`, `syntax = "proto3"; message Fare { string c = 1; }`},
	} {
		r := serdetest.NewRegistry()
		must(r.Register(t.Context(), "a/b", kind, c.old))
		_, err := r.Register(t.Context(), "a/b", kind, c.next)
		if got, ok := errors.AsType[*serde.RegistryError](err); !ok || got.Code != 409 || !strings.Contains(got.Message, "BACKWARD") {
			t.Errorf("%s: got %v, want the error 409 for the level BACKWARD", kind, err)
		}
		subject := map[serdetest.Type]string{serdetest.Avro: "a/b"}[kind] // the others change the default
		if err := r.SetCompatibility(t.Context(), subject, "NONE"); err != nil {
			t.Fatal(err)
		}
		if id, err := r.Register(t.Context(), "a/b", kind, c.next); id != 2 || err != nil {
			t.Errorf("%s with the level NONE: got the id %d, %v, want 2", kind, id, err)
		}
	}
}

func TestRegistryInMemoryRejectsInvalidInput(t *testing.T) {
	r, w := inMemory(t)
	w.wantError(r.SetCompatibility(t.Context(), "t-value", "SIDEWAYS"), false, "42203")
	w.wantError(errorOf(r.Register(t.Context(), "t-value", serdetest.Avro, "{")), false, "42201")
	w.wantError(errorOf(r.Register(t.Context(), "t-value", "XML", "<a/>")), false, "XML")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.Register(ended, "t-value", serdetest.Avro, `"int"`); !errors.Is(err, context.Canceled) {
		t.Errorf("after the end of the context: got %v, want %v", err, context.Canceled)
	}
}

func TestSerdeLooksUpWhatWasRegisteredInMemory(t *testing.T) {
	const ride = `{"type":"record","name":"Ride","fields":[{"name":"fare","type":"Fare"}]}`
	r, w := inMemory(t)
	must(r.Register(t.Context(), "fare", serdetest.Avro, fareSchema("")))
	used := serde.Reference{Name: "Fare", Subject: "fare", Version: 1}
	s := avroOf[map[string]any](w, ride, serde.Config{Mode: serde.LookUp, References: []serde.Reference{used}})
	v := map[string]any{"fare": map[string]any{"cents": int64(7)}}
	w.wantError(errorOf(s.Encode(t.Context(), values, v)), false, "register it first")
	must(r.Register(t.Context(), "t-value", serdetest.Avro, ride, used))
	wantDecoded(w, s, values, encode(w, s, v), v)
}

func TestRegistryInMemoryGivesConcurrentSchemasTheirOwnIDs(t *testing.T) {
	r := serdetest.NewRegistry()
	var ids sync.Map
	var running sync.WaitGroup
	for i := range 20 {
		running.Go(func() {
			id, err := r.Register(t.Context(), fmt.Sprint("s", i), serdetest.Avro, fareSchema(fmt.Sprintf(`,{"name":"f%d","type":"int"}`, i)))
			if other, taken := ids.LoadOrStore(id, i); err != nil || taken {
				t.Errorf("schema %d: got the id %d (%v), as did schema %d, want one of its own", i, id, err, other)
			}
		})
	}
	running.Wait()
}

func TestDriverRunsWithSerdesOfTheRegistryInMemory(t *testing.T) {
	r := serdetest.NewRegistry()
	avro := must(avroserde.New[fare](t.Context(), r.Connect(), fareSchema(""), serde.Config{}))
	fares := serde.Topic[string, fare]{Name: "fares", Key: serde.String(), Value: avro}
	high := serde.Topic[string, fare]{Name: "high", Key: serde.String(), Value: avro}
	topology := streams.NewTopology("rides")
	streams.From(topology, fares).Repartition("by-driver").Filter(func(_ string, f fare) bool { return f.Cents > 100 }).To(high)
	d := must(streams.NewDriver(topology))
	for _, cents := range []int64{50, 700} {
		if err := streams.Send(d, fares, "ann", fare{cents}, time.Unix(cents, 0)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := streams.Output(d, high); err != nil || len(got) != 1 || got[0].Value != (fare{700}) {
		t.Errorf("got %v, %v, want the fare of 700 cents", got, err)
	}
}
