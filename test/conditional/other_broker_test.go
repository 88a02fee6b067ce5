//go:build e2e

package conditional

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
)

// A broker without conditions ignores unknown tagged fields, and would store the record with its header.
func TestClientSendsNoConditionToAnotherBroker(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serveWithoutConditions(t, c)
		}
	}()
	w := &world{TB: t, ctx: t.Context()}
	w.client = w.connect("kafka://" + l.Addr().String())
	_, lookup := client.Lookup(w.ctx, w.client, "t", []byte("k"))
	for _, err := range []error{lookup, w.publishIf(client.KeyAbsent(), "t", "k=v")} {
		if !errors.Is(err, kerr.UnsupportedVersion) {
			t.Errorf("got %v, want UNSUPPORTED_VERSION", err)
		}
	}
}

// serveWithoutConditions is a broker with one partition that responds to everything else with an empty success.
func serveWithoutConditions(t *testing.T, c net.Conn) {
	defer c.Close()
	for {
		var size uint32
		if binary.Read(c, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(c, frame); err != nil {
			return
		}
		r := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(frame)))
		r.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		switch r := r.(type) {
		case *kmsg.ApiVersionsResponse:
			for _, key := range []kmsg.Key{kmsg.Produce, kmsg.ListOffsets, kmsg.Metadata, kmsg.InitProducerID} {
				r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: key.Request().MaxVersion()})
			}
		case *kmsg.MetadataResponse:
			r.Brokers = []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: int32(c.LocalAddr().(*net.TCPAddr).Port)}}
			r.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)}}
		case *kmsg.ProduceResponse:
			t.Error("got a Produce request, want none")
		}
		response := frame[4:8:8] // the correlation id
		if r.IsFlexible() && r.Key() != kmsg.ApiVersions.Int16() {
			response = append(response, 0)
		}
		response = r.AppendTo(response)
		if _, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...)); err != nil {
			return
		}
	}
}
