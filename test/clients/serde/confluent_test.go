//go:build e2e

//troupe:race

package serde

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"math"
	"math/big"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
	"github.com/troupe/troupe/test/clients/serde/testdata/shop"
)

type money struct {
	Amount   *big.Rat `avro:"amount"`
	Currency string   `avro:"currency,omitzero"`
}

type avroOrder struct {
	ID       int64              `avro:"id"`
	Customer string             `avro:"customer"`
	Placed   time.Time          `avro:"placed"`
	Due      *time.Time         `avro:"due"`
	Total    money              `avro:"total"`
	State    string             `avro:"state"`
	Note     *string            `avro:"note"`
	Discount any                `avro:"discount"`
	Items    []string           `avro:"items"`
	Stock    map[string]float64 `avro:"stock"`
	Digest   [2]byte            `avro:"digest"`
}

type jsonOrder struct {
	ID    int64            `json:"id"`
	Note  *string          `json:"note"`
	Total map[string]int64 `json:"total"`
}

const (
	large    = 1<<53 + 1 // a double can't hold it
	customer = "00000000-0000-0000-0000-000000000007"
)

var placed = time.Date(2026, 3, 1, 12, 0, 0, 123456000, time.UTC)

// vector returns what Confluent's serializer wrote to a topic.
func vector(topic string) (serde.Field, schemaid.Part) {
	var all map[string]struct{ Value, Header string }
	if err := json.Unmarshal([]byte(file("vectors.json")), &all); err != nil {
		panic(err)
	}
	f, p := serde.Field{Topic: topic}, schemaid.Part{Data: must(hex.DecodeString(all[topic].Value))}
	if all[topic].Header != "" {
		p.Header = must(hex.DecodeString(all[topic].Header))
		f.Headers = []client.Header{{Key: schemaid.ValueHeader, Value: p.Header}}
	}
	return f, p
}

func wantWritten[T any](w *world, topic string, s serde.Serde[T], v T) {
	w.Helper()
	f, want := vector(topic)
	if got, err := s.Encode(w.Context(), f, v); err != nil || !bytes.Equal(got, want.Data) {
		w.Fatalf("encoding for %s: got %x, %v; want %x", topic, got, err, want.Data)
	}
}

func wantRead[T any](w *world, topic string, s serde.Serde[T], v T) {
	w.Helper()
	f, p := vector(topic)
	wantDecoded(w, s, f, p.Data, v)
}

func wantBoth[T any](w *world, topic string, s serde.Serde[T], v T) {
	w.Helper()
	wantWritten(w, topic, s, v)
	wantRead(w, topic, s, v)
}

func TestBytesEqualThoseOfConfluentsSerializers(t *testing.T) {
	w := newWorld(t)
	w.register("money-avro", schema.Avro, file("money.avsc"))
	w.register("money-json", schema.JSON, file("money.schema.json"))
	checkAvroVectors(w)
	c := serde.Config{References: []serde.Reference{{Name: "money.json", Subject: "money-json", Version: 1}}}
	wantBoth(w, "json", jsonOf[jsonOrder](w, file("order.schema.json"), c),
		jsonOrder{large, new("Grüße <&>"), map[string]int64{"cents": 1230}})
	checkProtobufVectors(w)
	checkCommandLineVectors(w)
}

func checkAvroVectors(w *world) {
	c := serde.Config{References: []serde.Reference{{Name: "shop.Money", Subject: "money-avro", Version: 1}}}
	amount := big.NewRat(-1230, 100)
	wantBoth(w, "avro-full", avroOf[avroOrder](w, file("order.avsc"), c), avroOrder{large, customer, placed,
		new(time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC)), money{amount, "EUR"}, "PAID", new("Grüße <&>"), "5", []string{"a", "b"},
		map[string]float64{"a": 1.5}, [2]byte{0, 255}})
	wantWritten(w, "avro-defaults", avroOf[map[string]any](w, file("order.avsc"), c), map[string]any{"id": -large, "customer": customer,
		"placed": placed, "total": money{Amount: amount}, "digest": []byte{0, 255}})
	const text = `{"type":"string"}` // as Python sends it; the GUID is a hash of the text
	wantBoth(w, "avro-string", avroOf[string](w, text, serde.Config{}), "alice")
	wantBoth(w, "avro-bytes", avroOf[[]byte](w, `"bytes"`, serde.Config{}), []byte("\x02a"))
	wantRead(w, "avro-header", avroOf[string](w, `"string"`, serde.Config{}), "alice")
}

func checkProtobufVectors(w *world) {
	line, total := &shop.Order_Line{Item: "a", Count: math.MaxUint64}, &shop.Money{Cents: -1230, Currency: "EUR"}
	orders, several := protoOf[*shop.Order](w, serde.Config{}), protoOf[proto.Message](w, serde.Config{})
	wantBoth(w, "proto-first", orders, &shop.Order{Id: large, Placed: timestamppb.New(placed), Note: wrapperspb.String("Grüße"),
		Total: total, Lines: []*shop.Order_Line{line}, Stock: map[string]int32{"a": 1},
		Payment: &shop.Order_Voucher{Voucher: []byte{0, 255}}})
	wantBoth(w, "proto-empty", orders, &shop.Order{})
	wantBoth[proto.Message](w, "proto-second", several, &shop.Refund{Order: large})
	wantBoth[proto.Message](w, "proto-nested", several, line)
	wantRead[proto.Message](w, "proto-header", several, total)

	// Python counts the map's entry. We write as Java reads, and read both.
	reason := &shop.Refund_Reason{Text: "late"}
	wantRead[proto.Message](w, "proto-after-map", several, reason)
	data := encode[proto.Message](w, several, reason)
	if got, want := hex.EncodeToString(data[5:8]), "040200"; got != want {
		w.Errorf("got the indexes %s, want %s", got, want)
	}
	wantDecoded[proto.Message](w, several, values, data, reason)
}

func checkCommandLineVectors(w *world) {
	const (
		common = `"customer":"` + customer + `","placed":1772366400123456,`
		total  = `"total":{"amount":"û2","currency":"EUR"},`
	)
	decoder := schemajson.Decoder{Registry: w.client()}
	for _, c := range []struct{ topic, message, printed, typed string }{
		{"avro-full", "", `{"id":9007199254740993,` + common + `"due":{"int":20544},` + total + `"state":"PAID","note":{"string":"Grüße <&>"},` +
			`"discount":{"string":"5"},"items":["a","b"],"stock":{"a":1.5},"digest":"\u0000ÿ"}`, ""},
		{"avro-defaults", "", `{"id":-9007199254740993,` + common + `"due":null,` + total + `"state":"OPEN","note":null,"discount":null,` +
			`"items":[],"stock":{},"digest":"\u0000ÿ"}`, `{"id":-9007199254740993,` + common + `"total":{"amount":-12.30},"digest":"\u0000ÿ"}`},
		{"avro-string", "", `"alice"`, ""},
		{"avro-bytes", "", `"\u0002a"`, ""},
		{"avro-header", "", `"alice"`, ""},
		{"json", "", `{"id":9007199254740993,"note":"Grüße <&>","total":{"cents":1230}}`, ""},
		{"proto-first", "", `{"id":"9007199254740993","placed":"2026-03-01T12:00:00.123456Z","note":"Grüße","total":{"cents":"-1230",` +
			`"currency":"EUR"},"lines":[{"item":"a","count":"18446744073709551615"}],"stock":{"a":1},"voucher":"AP8="}`, ""},
		{"proto-second", "Refund", `{"labels":{},"order":"9007199254740993"}`, `{"order":9007199254740993}`},
		{"proto-nested", "shop.Order.Line", `{"item":"a","count":"18446744073709551615"}`, ""},
		{"proto-header", "", `{"cents":"-1230","currency":"EUR"}`, ""},
	} {
		_, p := vector(c.topic)
		got, err := decoder.Decode(w.Context(), p)
		if err != nil || string(got.JSON) != c.printed {
			w.Errorf("decoding %s: got %s, %v; want %s", c.topic, got.JSON, err, c.printed)
		}
		if p.Header != nil {
			continue
		}
		stored := must(w.client().ByID(w.Context(), got.Schema, "", schemaclient.AsText))
		e := must(schemajson.NewEncoder(w.Context(), w.client(), stored, c.message))
		for _, text := range []string{c.printed, c.typed} {
			if got, err := e.Encode([]byte(text)); text != "" && (err != nil || !bytes.Equal(got, p.Data)) {
				w.Errorf("encoding %s: got %x, %v; want %x", text, got, err, p.Data)
			}
		}
	}
}
