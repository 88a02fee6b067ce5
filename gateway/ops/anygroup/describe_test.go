package anygroup

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// coordinator is a broker that has the given APIs for describing the group g, and responds to each with an error code.
type coordinator map[kmsg.Key]int16

func (c coordinator) respond(key kmsg.Key) kmsg.Response {
	versions := []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.Produce)}, {ApiKey: int16(kmsg.Metadata), MaxVersion: 1},
		{ApiKey: int16(kmsg.FindCoordinator)}, {ApiKey: int16(kmsg.ApiVersions), MaxVersion: 3}}
	for key := range c {
		versions = append(versions, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key)})
	}
	code := c[key]
	return map[kmsg.Key]kmsg.Response{
		kmsg.ApiVersions:     &kmsg.ApiVersionsResponse{ApiKeys: versions},
		kmsg.Metadata:        &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{Host: "pipe", Port: 1}}},
		kmsg.FindCoordinator: &kmsg.FindCoordinatorResponse{Host: "pipe", Port: 1},
		kmsg.DescribeGroups:  &kmsg.DescribeGroupsResponse{Groups: []kmsg.DescribeGroupsResponseGroup{{Group: "g", ErrorCode: code}}},
		kmsg.ConsumerGroupDescribe: &kmsg.ConsumerGroupDescribeResponse{
			Groups: []kmsg.ConsumerGroupDescribeResponseGroup{{Group: "g", ErrorCode: code}}},
		kmsg.StreamsGroupDescribe: &kmsg.StreamsGroupDescribeResponse{
			Groups: []kmsg.StreamsGroupDescribeResponseGroup{{Group: "g", ErrorCode: code}}},
		kmsg.ShareGroupDescribe: &kmsg.ShareGroupDescribeResponse{
			Groups: []kmsg.ShareGroupDescribeResponseGroup{{GroupID: "g", ErrorCode: code}}},
	}[key]
}

func (c coordinator) serve(conn net.Conn) {
	defer conn.Close()
	for size := uint32(0); binary.Read(conn, binary.BigEndian, &size) == nil; {
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		key, header := kmsg.Key(binary.BigEndian.Uint16(frame)), frame[4:8:8]
		response := c.respond(key)
		if response == nil {
			return
		}
		response.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		if response.IsFlexible() && key != kmsg.ApiVersions {
			header = append(header, 0)
		}
		body := response.AppendTo(header)
		conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}

func (c coordinator) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go c.serve(server)
	return client, nil
}

func TestSearchContinuesOnlyIfThereIsNoGroupOfAType(t *testing.T) {
	const classic, consumer = kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe
	const streams, share = kmsg.StreamsGroupDescribe, kmsg.ShareGroupDescribe
	none, off, loading, denied := kerr.GroupIDNotFound, kerr.UnsupportedVersion, kerr.CoordinatorLoadInProgress,
		kerr.TopicAuthorizationFailed
	for name, tt := range map[string]struct {
		coordinator coordinator
		kind        string
		err         error
	}{
		"classic":          {coordinator{classic: 0, consumer: none.Code}, Classic, nil},
		"consumer":         {coordinator{classic: none.Code, consumer: 0}, Consumer, nil},
		"streams":          {coordinator{classic: none.Code, consumer: none.Code, streams: 0}, Streams, nil},
		"types turned off": {coordinator{classic: none.Code, consumer: off.Code, streams: off.Code, share: 0}, Share, nil},
		"an old cluster":   {coordinator{classic: none.Code}, Share, none},
		"a failover":       {coordinator{classic: loading.Code, consumer: none.Code}, Classic, loading},
		"hidden members":   {coordinator{classic: none.Code, consumer: denied.Code}, Consumer, denied},
	} {
		cl, err := kgo.NewClient(kgo.SeedBrokers("pipe:1"), kgo.Dialer(tt.coordinator.dial), kgo.RequestRetries(0))
		if err != nil {
			t.Fatal(err)
		}
		if g := Find(t.Context(), cl, "g"); g.Type != tt.kind || !errors.Is(g.Err, tt.err) {
			t.Errorf("%s: got the type %s and the error %v, want %s and %v", name, g.Type, g.Err, tt.kind, tt.err)
		}
		cl.Close()
	}
}
