//go:build e2e

package serde

import (
	"bytes"
	"encoding/hex"
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
	"github.com/troupe/troupe/test/long"
)

func TestReadableRenderingIsWhatPythonDeserializes(t *testing.T) {
	long.NeedPython(t, "confluent_kafka.schema_registry.avro", "confluent_kafka.schema_registry.protobuf")
	w := newWorld(t)
	var stderr strings.Builder
	python := exec.CommandContext(t.Context(), "python3", "testdata/readable.py", w.url)
	python.Stderr = &stderr
	out, err := python.Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("got %v and %d bytes from Python, want its values:\n%s", err, len(out), &stderr)
	}
	decoder, encoders := schemajson.Decoder{Registry: w.client(), Readable: true}, map[schemaid.ID]*schemajson.Encoder{}
	for line := range strings.Lines(string(out)) {
		written, want, _ := strings.Cut(strings.TrimSpace(line), " ")
		decoded, err := decoder.Decode(t.Context(), schemaid.Part{Data: must(hex.DecodeString(written))})
		got, id := decoded.JSON, decoded.Schema
		if err != nil || string(got) != want {
			t.Fatalf("decoding %s:\ngot  %s, %v\nwant %s", written, got, err, want)
		}
		if encoders[id] == nil {
			stored := must(w.client().ByID(t.Context(), id, "", schemaclient.AsText))
			encoders[id] = must(schemajson.NewEncoder(t.Context(), w.client(), stored, ""))
			encoders[id].Readable = true
		}
		if data, err := encoders[id].Encode(got); err != nil || !bytes.Equal(data, must(hex.DecodeString(written))) {
			t.Fatalf("encoding %s:\ngot  %x, %v\nwant %s", got, data, err, written)
		}
	}
}
