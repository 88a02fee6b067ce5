package remote

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/fuzzing"
)

func TestFramesRoundTrip(t *testing.T) {
	for _, f := range []frame{
		{kind: frameRequest, epoch: 1, id: 2, actor: "controller", name: "Heartbeat", version: 3, body: []byte("{}")},
		{kind: frameRequest, epoch: 1 << 63, id: 1<<64 - 1, body: []byte{}},
		{kind: frameAnswer, epoch: 1, id: 2, body: []byte("{}")},
		{kind: frameAnswer, body: []byte{}},
	} {
		data := f.encode()
		back, err := decodeFrame(data)
		if err != nil || !reflect.DeepEqual(f, back) {
			t.Errorf("%+v became %+v: %v", f, back, err)
		}
		head := len(data) - len(f.body)
		for n := range head {
			if _, err := decodeFrame(data[:n]); err == nil {
				t.Errorf("%+v: its first %d bytes are a frame", f, n)
			}
		}
	}
	other := (&frame{kind: frameAnswer}).encode()
	other[0]++
	if _, err := decodeFrame(other); err == nil {
		t.Error("another version was read")
	}
	if _, err := decodeFrame((&frame{kind: 3}).encode()); err == nil {
		t.Error("another kind was read")
	}
}

// Decoding returns what was encoded and never panics, and no frame harms the node that receives it.
func FuzzFrame(f *testing.F) {
	for _, p := range codecs() {
		body, err := json.Marshal(p.newRequest())
		if err != nil {
			f.Fatal(err)
		}
		fr := frame{kind: frameRequest, actor: msg.ControllerName, name: p.name, version: p.version, body: body}
		f.Add(fr.encode())
	}
	f.Add((&frame{kind: frameAnswer, id: 1, body: []byte(`{"fault":{"code":0}}`)}).encode())
	f.Add((&frame{kind: frameAnswer, id: 1, body: []byte(`{"answer":[{"id":"AAAAAAAAAAAAAAAAAAAAAQ"}]}`)}).encode())
	messenger, err := New(Options{System: actors.NewSystem(actors.Options{Node: 1, Log: zerolog.Nop()}), Node: 1, Log: zerolog.Nop()})
	if err != nil {
		f.Fatal(err)
	}
	for kind := callOpen; kind <= callAck; kind++ {
		f.Add(append((&callFrame{kind: kind, service: Service(kind % 3), size: 2, head: []byte("head")}).encode(1), 'x'))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		checkCallFrame(t, data)
		// Two bytes of JSON can append a struct of up to 250 bytes to a list, whose growth allocates five times its size.
		limit := 768*len(data) + 8<<10
		fuzzing.CheckMemory(t, limit, func() {
			if fr, err := decodeFrame(data); err == nil {
				_, _, _ = messenger.codecs.decodeRequest(fr)
			}
		})
		fr, err := decodeFrame(data)
		if err != nil {
			return
		}
		if !bytes.Equal(fr.encode(), data) {
			t.Errorf("%x reads as %+v", data, fr)
		}
		if kind, q, err := messenger.codecs.decodeRequest(fr); err == nil {
			if _, err := json.Marshal(kind.encodeReply(q, nil)); err != nil {
				t.Errorf("a %s can't be answered: %v", kind.name, err)
			}
		}
		var o outcome
		fuzzing.CheckMemory(t, len(messenger.codecs.byName)*limit, func() {
			for i, p := range messenger.codecs.byName {
				w := pendingRequest{codec: p, request: p.newRequest()}
				w.request.Slot().Done = o.done
				if err := w.setAnswer(fr.body); err != nil && err.Error() == "" {
					t.Errorf("%s: an error without a text", i)
				}
			}
		})
		messenger.receive(2, data)
	})
}
