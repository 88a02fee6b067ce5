package protobuf

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/schema"
)

// visitedMessage counts how often it is asked for a field.
type visitedMessage struct {
	protoreflect.Message
	visits int
}

func (m *visitedMessage) Has(f protoreflect.FieldDescriptor) bool {
	m.visits++
	return m.Message.Has(f)
}

func (m *visitedMessage) Get(f protoreflect.FieldDescriptor) protoreflect.Value {
	m.visits++
	return m.Message.Get(f)
}

func TestDecodingVisitsOnlyTheFieldsThatItPrints(t *testing.T) {
	c := codecOf(t, `syntax = "proto2"; message Wide { optional int32 first = 3; repeated int32 list = 2; optional int32 last = 1; `+
		repeat(200, "optional int32 f@ = 10@;", " ")+` }`).(*codec)
	m, err := c.unmarshal([]byte("\x08\x01\x18\x03"), c.encoded, new(schema.Meter))
	if err != nil {
		t.Fatal(err)
	}
	visited, d := &visitedMessage{Message: m}, decoding{codec: c, limit: 1000, meter: new(schema.Meter)}
	d.message(visited)
	if want := `{"first":3,"list":[],"last":1}`; string(d.out) != want || visited.visits != 3 {
		t.Errorf("got %s after %d visits, want %s after 3", d.out, visited.visits, want)
	}
}
