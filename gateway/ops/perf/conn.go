package perf

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// maxResponse exceeds every fetch response: that has fetchBytes, or a single batch.
const maxResponse = 128 << 20

// newestVersions are the latest versions that a Conn uses. Later ones of Produce and Fetch need topic ids.
var newestVersions = map[kmsg.Key]int16{kmsg.Produce: 12, kmsg.Fetch: 12, kmsg.InitProducerID: 4, kmsg.SASLHandshake: 1,
	kmsg.SASLAuthenticate: 1}

// Conn is an authenticated connection to one broker, which needs far less CPU and memory than a client.
type Conn struct {
	socket    net.Conn
	in        *bufio.Reader
	formatter *kmsg.RequestFormatter
	versions  map[int16]int16 // by API key
	timeout   time.Duration
	throttle  time.Duration // of the last response; the broker delays the next one by that much
	roundTrip time.Duration // of a request that is no work for the broker

	request, response []byte
}

// Dial connects to a broker with the dialer, the credentials and the client id of cl. timeout also applies to each response.
func Dial(ctx context.Context, cl *kgo.Client, address string, timeout time.Duration) (c *Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	mechanisms, _ := cl.OptValue(kgo.SASL).([]sasl.Mechanism)
	if len(mechanisms) == 0 {
		mechanisms = []sasl.Mechanism{nil}
	}
	for _, m := range mechanisms {
		if c, err = dialWith(ctx, cl, address, timeout, m); !errors.Is(err, kerr.UnsupportedSaslMechanism) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", address, err)
	}
	return c, nil
}

func dialWith(ctx context.Context, cl *kgo.Client, address string, timeout time.Duration, m sasl.Mechanism) (*Conn, error) {
	socket, err := cl.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	id, _ := cl.OptValue(kgo.ClientID).(string)
	c := &Conn{socket: socket, in: bufio.NewReader(socket), formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(id)),
		versions: map[int16]int16{}, timeout: timeout}
	defer context.AfterFunc(ctx, c.Close)()
	if err = c.negotiate(); err == nil && m != nil {
		err = c.authenticate(ctx, m, address)
	}
	if err != nil {
		c.Close()
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, err
	}
	return c, nil
}

// Close closes the connection, and so ends calls that wait.
func (c *Conn) Close() { c.socket.Close() }

func (c *Conn) negotiate() error {
	begun := time.Now()
	resp, err := c.Request(kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		return err
	}
	c.roundTrip = time.Since(begun)
	offered := resp.(*kmsg.ApiVersionsResponse)
	for _, api := range offered.ApiKeys {
		c.versions[api.ApiKey] = min(api.MaxVersion, newestVersions[kmsg.Key(api.ApiKey)])
	}
	return kerr.ErrorForCode(offered.ErrorCode)
}

func (c *Conn) authenticate(ctx context.Context, m sasl.Mechanism, address string) error {
	resp, err := c.Request(&kmsg.SASLHandshakeRequest{Mechanism: m.Name()})
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.(*kmsg.SASLHandshakeResponse).ErrorCode); err != nil {
		return err
	}
	session, out, err := m.Authenticate(ctx, address)
	for done := false; err == nil && (!done || len(out) > 0); {
		if resp, err = c.Request(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: out}); err != nil {
			return err
		}
		challenge := resp.(*kmsg.SASLAuthenticateResponse)
		if err := responseError(challenge.ErrorCode, challenge.ErrorMessage); err != nil || done {
			return err
		}
		done, out, err = session.Challenge(challenge.SASLAuthBytes)
	}
	return err
}

func responseError(code int16, message *string) error {
	if message == nil {
		return kerr.ErrorForCode(code)
	}
	return kafkaclient.SayWhy(kerr.ErrorForCode(code), *message)
}

// Request sends a request, and waits for its response. The bytes in that are valid until the next call.
func (c *Conn) Request(req kmsg.Request) (kmsg.Response, error) {
	if _, err := c.socket.Write(c.encode(req)); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	return resp, c.receive(resp)
}

// encode sets the version of a request. The result is valid until the next call.
func (c *Conn) encode(req kmsg.Request) []byte {
	req.SetVersion(c.versions[req.Key()])
	c.request = c.formatter.AppendRequest(c.request[:0], req, 1)
	return c.request
}

// receive reads the next response. Another goroutine may write meanwhile.
func (c *Conn) receive(resp kmsg.Response) error {
	if err := c.socket.SetReadDeadline(time.Now().Add(c.timeout + c.throttle)); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(c.in, size[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxResponse {
		return fmt.Errorf("invalid response: got %d bytes, want at most %d", n, maxResponse)
	}
	c.response = slices.Grow(c.response[:0], int(n))[:n]
	if _, err := io.ReadFull(c.in, c.response); err != nil {
		return err
	}
	body := kbin.Reader{Src: c.response}
	body.Int32() // the correlation id
	if resp.IsFlexible() {
		kmsg.SkipTags(&body)
	}
	if err := resp.ReadFrom(body.Src); err != nil {
		return fmt.Errorf("invalid response to %s: %w", kmsg.NameForKey(resp.Key()), err)
	}
	if r, ok := resp.(kmsg.ThrottleResponse); ok {
		ms, _ := r.Throttle()
		c.throttle = time.Duration(ms) * time.Millisecond
	}
	return nil
}

// disconnected reports whether a connection was lost or rejected, which another attempt may cure.
func disconnected(err error) bool {
	var op *net.OpError
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &op) && !op.Timeout()
}

// ProduceRequest returns a request with acks=all, and with the same batch for each partition.
func ProduceRequest(topic string, batch record.Batch, partitions ...int32) *kmsg.ProduceRequest {
	t := kmsg.ProduceRequestTopic{Topic: topic}
	for _, p := range partitions {
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, 30_000, []kmsg.ProduceRequestTopic{t}
	return req
}
