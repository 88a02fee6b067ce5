package kafka

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/test/poll"
)

// prependLength returns a frame with these bytes.
func prependLength(b []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)
}

// newRequestFrame returns the frame of a request with this body and a null client id.
func newRequestFrame(key, version int16, body []byte) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(key))
	b = binary.BigEndian.AppendUint16(b, uint16(version))
	b = binary.BigEndian.AppendUint32(b, 1)
	b = binary.BigEndian.AppendUint16(b, 0xffff)
	return prependLength(append(b, body...))
}

func TestMalformedFramesCloseTheConnection(t *testing.T) {
	env := newTestEnv(t)
	_, addr := env.startServer(func(o *Options) { o.Limits.MaxRequestBytes = 10 << 20 })
	for name, frame := range map[string][]byte{
		"no length":                 {0, 0},
		"length 0":                  {0, 0, 0, 0},
		"negative length":           append([]byte{0xff, 0xff, 0xff, 0xff}, newRequestFrame(18, 0, nil)[4:]...),
		"most negative length":      append([]byte{0x80, 0, 0, 0}, newRequestFrame(18, 0, nil)[4:]...),
		"length beyond the limit":   newRequestFrame(0, 9, newProduceRequest(9, "topic", 0, -1, make([]byte, 11<<20)).AppendTo(nil)),
		"shorter than a header":     prependLength(make([]byte, 9)),
		"cut in the header":         prependLength(make([]byte, 100))[:9],
		"cut in the body":           prependLength(make([]byte, 100))[:50],
		"an HTTP request":           []byte("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"),
		"a TLS hello":               append([]byte{0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3}, make([]byte, 508)...),
		"client id longer than all": prependLength([]byte{0, 18, 0, 0, 0, 0, 0, 1, 0x7f, 0xff}),
		"null topics to produce to": newRequestFrame(0, 7, append([]byte{0xff, 0xff, 0, 1, 0, 0, 0, 0}, 0xff, 0xff, 0xff, 0xff)),
		"an unknown version of ApiVersions, whose header lacks its tags": newRequestFrame(18, 99, nil),
		"body that is cut":         newRequestFrame(3, 1, []byte{0, 0, 0, 5, 0, 1}),
		"an array of 2^31-1":       newRequestFrame(3, 1, []byte{0x7f, 0xff, 0xff, 0xff}),
		"tags without end":         newRequestFrame(3, 9, []byte{0xff, 0xff, 0xff, 0xff, 0x0f}),
		"a tag longer than all":    newRequestFrame(3, 9, []byte{1, 0, 0xff, 0xff, 0xff, 0xff, 0x0f}),
		"a varint longer than all": newRequestFrame(3, 9, bytes.Repeat([]byte{0xff}, 12)),
		"a long plain request":     prependLength(append([]byte{0, 3, 0, 1, 0, 0, 0, 1, 0xff, 0xff}, make([]byte, 8<<20)...)),
	} {
		t.Run(name, func(t *testing.T) {
			c := dial(t, addr)
			// Writing fails if the server has already closed the connection, which is what the test expects.
			_, _ = c.Write(frame)
			_ = c.Conn.(*net.TCPConn).CloseWrite()
			if rest, err := io.ReadAll(c); len(rest) > 0 {
				t.Errorf("%d bytes of an answer (%v)", len(rest), err)
			}
		})
	}
	if resp := roundTrip[*kmsg.ApiVersionsResponse](dial(t, addr), newAPIVersionsRequest(3)); resp.ErrorCode != 0 {
		t.Error("another client's request failed")
	}
}

func TestClientIDOfNegativeLengthIsNull(t *testing.T) {
	_, addr := newTestEnv(t).startServer()
	c := dial(t, addr)
	if _, err := c.Write(prependLength([]byte{0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xfe})); err != nil {
		t.Fatal(err)
	}
	if id, body := c.receive(); id != 1 || len(body) == 0 {
		t.Errorf("got %d bytes for request %d, want an answer to request 1", len(body), id)
	}
}

func TestFrameLengthAloneTakesNoBudget(t *testing.T) {
	env := newTestEnv(t)
	s, addr := env.startServer()
	var clients []*client
	for range 50 {
		c := dial(t, addr)
		if _, err := c.Write([]byte{0x06, 0, 0, 0}); err != nil { // announces 100 MB
			t.Fatal(err)
		}
		clients = append(clients, c)
	}
	if resp := roundTrip[*kmsg.ApiVersionsResponse](dial(t, addr), newAPIVersionsRequest(3)); resp.ErrorCode != 0 {
		t.Fatal("no answer")
	}
	if n := s.requestBudget.InUse(); n > 1<<20 {
		t.Errorf("%d bytes of the budget are taken for frames of which only the length has arrived", n)
	}
	for _, c := range clients {
		c.Close()
	}
}

// A header that announces 64 MB of batches, or a long list, must not use up the budget either.
func TestUnfinishedFrameDoesNotBlockOthers(t *testing.T) {
	s, addr := newTestEnv(t).startServer(func(o *Options) { o.Limits.BytesInFlight = 32 << 20 })
	for _, head := range [][]byte{
		{0x04, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 1, 0xff, 0xff},       // Produce
		{0, 0x7f, 0xff, 0xff, 0, 3, 0, 9, 0, 0, 0, 1, 0xff, 0xff}, // Metadata
	} {
		c := dial(t, addr)
		if _, err := c.Write(head); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the frame", func() bool { return s.requestBudget.InUse() > 0 })
		if resp := roundTrip[*kmsg.ApiVersionsResponse](dial(t, addr), newAPIVersionsRequest(3)); resp.ErrorCode != 0 {
			t.Fatal("no answer")
		}
		c.Close()
		poll.Until(t, "the budget to be returned", func() bool { return s.requestBudget.InUse() == 0 })
	}
}

func TestLargeFramesArriveComplete(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1, "max.message.bytes=20000000")[0]
	_, addr := env.startServer()
	c := dial(t, addr)
	payload := make([]byte, 9<<20)
	for i := range payload {
		payload[i] = byte(i / 1000)
	}
	got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](c, newProduceRequest(9, "topic", 0, -1, newBatch(string(payload)))))
	if got.ErrorCode != 0 || len(p.storedBatches()[0]) < len(payload) {
		t.Fatalf("error %d (%s)", got.ErrorCode, messageText(got.ErrorMessage))
	}
}

func totalAllocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}

// FuzzFrames sends arbitrary frames. The server must answer or close the connection, and return all budget.
func FuzzFrames(f *testing.F) {
	env := newTestEnv(f)
	env.createTopic("topic", 1)
	for _, a := range registeredAPIs() {
		req := kmsg.RequestForKey(a.key)
		for _, version := range []int16{a.min, a.max} {
			req.SetVersion(version)
			f.Add(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:])
		}
	}
	f.Add(kmsg.NewRequestFormatter().AppendRequest(nil, newProduceRequest(9, "topic", 0, -1, newBatch("a")), 1)[4:])
	f.Add(kmsg.NewRequestFormatter().AppendRequest(nil, newFetchRequest(13, "topic", 0, 0), 1)[4:])
	env.controllerErr = kerr.PolicyViolation // createTopic uses f, which is not allowed inside a fuzz target
	s, addr := env.startServer(func(o *Options) { o.Log = zerolog.Nop() })
	f.Fuzz(func(t *testing.T, body []byte) {
		checkDecodingMemory(t, body)
		socket, err := net.Dial("tcp", addr)
		if err != nil {
			t.Skip("out of ports")
		}
		defer socket.Close()
		_ = socket.SetDeadline(time.Now().Add(testTimeout))
		_, _ = socket.Write(prependLength(body))
		_ = socket.(*net.TCPConn).CloseWrite()
		if mayWaitLong(body) {
			return // the answer may take as long as the request specifies
		}
		if _, err := io.Copy(io.Discard, socket); err != nil {
			if e, ok := err.(net.Error); ok && e.Timeout() {
				t.Fatalf("no end within %s", testTimeout)
			}
		}
		if n := s.requestBudget.InUse(); n < 0 {
			t.Fatalf("%d bytes in flight", n)
		}
	})
}

// mayWaitLong reports whether a request is a Produce or a Fetch, whose answer may take as long as it specifies.
func mayWaitLong(body []byte) bool {
	return len(body) > 1 && body[0] == 0 && (body[1] == 0 || body[1] == 1)
}

// Apache Kafka 4.3.1 ignores them, too.
func TestBytesAfterBodyAreIgnored(t *testing.T) {
	_, addr := newTestEnv(t).startServer()
	c := dial(t, addr)
	for _, version := range []int16{4, 12} {
		req := newMetadataRequest(version)
		frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, req, 7)
		frame = append(frame, 1, 2, 3)
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
		if _, err := c.Write(frame); err != nil {
			t.Fatal(err)
		}
		_, body := c.receive()
		if resp := decodeReply[*kmsg.MetadataResponse](t, req, body); *resp.ClusterID != metadatatest.ClusterID {
			t.Errorf("v%d: %+v", version, resp)
		}
	}
}

// checkDecodingMemory checks that decoding the request of a frame takes no more memory than the server reserves for it.
func checkDecodingMemory(t *testing.T, frame []byte) {
	const clientIDAt, errorText = 10, 4 << 10
	if len(frame) < clientIDAt {
		return
	}
	key, version := binary.BigEndian.Uint16(frame), int16(binary.BigEndian.Uint16(frame[2:]))
	bodyAt := clientIDAt + max(0, int(int16(binary.BigEndian.Uint16(frame[clientIDAt-2:]))))
	if int(key) >= len(apis) || apis[key] == nil || version < apis[key].min || version > apis[key].max || bodyAt > len(frame) {
		return
	}
	var reserved int
	var err error
	fuzzing.CheckMemory(t, errorText, func() { reserved, err = apis[key].measure(version, frame[bodyAt:]) })
	if err == nil {
		fuzzing.CheckMemory(t, reserved+len(frame)+errorText, func() { _, _ = apis[key].decode(version, frame[bodyAt:]) })
	}
}
