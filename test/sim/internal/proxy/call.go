package proxy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// call is a request and its response. Frames are passed on as they came, so the broker and the client judge them, and not the decoder
// here. For example, the response to an ApiVersions request that is too new has another version than the request.
type call struct {
	sender                      string // the original client id
	correlation                 int32
	request                     kmsg.Request
	response                    kmsg.Response
	requestFrame, responseFrame []byte
}

// maxFrame is Kafka's socket.request.max.bytes. The first bytes of TLS and HTTP read as more.
const maxFrame = 100 << 20

var errInvalid = errors.New("not Kafka's protocol")

func readFrame(r io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxFrame {
		return nil, errInvalid
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(r, frame)
	return frame, err
}

func writeFrame(w io.Writer, frame []byte) error {
	_, err := w.Write(kbin.AppendBytes(nil, frame))
	return err
}

// readCall reads a request, and replaces its client id.
func readCall(client io.Reader, clientID string) (*call, error) {
	frame, err := readFrame(client)
	if err != nil {
		return nil, err
	}
	r := kbin.Reader{Src: frame}
	request, version, correlation := kmsg.RequestForKey(r.Int16()), r.Int16(), r.Int32()
	start := frame[:len(frame)-len(r.Src)]
	sender := r.NullableString()
	if request == nil || !r.Ok() {
		return nil, errInvalid
	}
	c := &call{correlation: correlation, request: request, requestFrame: slices.Concat(start, kbin.AppendString(nil, clientID), r.Src)}
	if sender != nil {
		c.sender = *sender
	}
	request.SetVersion(version)
	if request.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	_ = request.ReadFrom(r.Src)
	return c, nil
}

// DecodeRequest returns the request in data, or nil unless that is exactly one, with its size.
func DecodeRequest(data []byte) kmsg.Request {
	if c := decodeCall(data); c != nil {
		return c.request
	}
	return nil
}

func decodeCall(data []byte) *call {
	if len(data) < 4 || int(binary.BigEndian.Uint32(data)) != len(data)-4 {
		return nil
	}
	c, _ := readCall(bytes.NewReader(data), "") // it is nil after an error
	return c
}

func (c *call) isHandshake() bool { return c.request.Key() == kmsg.ApiVersions.Int16() }

func (c *call) wantsResponse() bool {
	produce, ok := c.request.(*kmsg.ProduceRequest)
	return !ok || produce.Acks != 0
}

// forward returns the broker's response, an empty one if the request has none, or nil if the broker has closed the connection.
func (c *call) forward(broker io.ReadWriter) kmsg.Response {
	err := writeFrame(broker, c.requestFrame)
	if err == nil && c.wantsResponse() {
		c.responseFrame, err = readFrame(broker)
	}
	if err != nil {
		return nil
	}
	c.response = c.request.ResponseKind()
	if c.wantsResponse() && !c.isHandshake() {
		r := kbin.Reader{Src: c.responseFrame}
		r.Int32() // correlation id
		if c.response.IsFlexible() {
			kmsg.SkipTags(&r)
		}
		_ = c.response.ReadFrom(r.Src)
	}
	return c.response
}

// encode replaces the response's frame.
func (c *call) encode(response kmsg.Response) {
	header := kbin.AppendInt32(nil, c.correlation)
	if response.IsFlexible() && !c.isHandshake() {
		header = append(header, 0) // no tags
	}
	c.responseFrame = response.AppendTo(header)
}
