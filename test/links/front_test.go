//go:build e2e

package links

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/kafka"
)

// front is another address of a node, which it also advertises.
type front struct {
	address, node string
	// intercept gets SASL's requests, Metadata and DescribeACLs, and returns nil for those that the node is to get.
	intercept   func(kmsg.Request) kmsg.Response
	connections sync.Map
}

func startFront(t *testing.T, node string, intercept func(kmsg.Request) kmsg.Response) *front {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	f := &front{address: l.Addr().String(), node: node, intercept: intercept}
	t.Cleanup(func() { l.Close(); f.disconnect() })
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			f.connections.Store(client, true)
			go f.serve(client)
		}
	}()
	return f
}

func (f *front) disconnect() {
	for c := range f.connections.Range {
		c.(net.Conn).Close()
	}
}

func (f *front) serve(client net.Conn) {
	defer client.Close()
	node, err := net.Dial("tcp", f.node)
	if err != nil {
		return
	}
	defer node.Close()
	endpoint := func(address string) []byte {
		return binary.BigEndian.AppendUint32([]byte("127.0.0.1"), uint32(netip.MustParseAddrPort(address).Port()))
	}
	for request, err := kafka.ReadFrame(client); err == nil; request, err = kafka.ReadFrame(client) {
		response := f.respond(request)
		if response == nil {
			_, _ = node.Write(request) // the read fails, too
			if response, err = kafka.ReadFrame(node); err != nil {
				return
			}
		}
		_, _ = client.Write(bytes.ReplaceAll(response, endpoint(f.node), endpoint(f.address)))
	}
}

// respond gets a frame: size, key, version, correlation id, client id, no tags, and the request.
func (f *front) respond(frame []byte) []byte {
	key := kmsg.Key(binary.BigEndian.Uint16(frame[4:]))
	if key != kmsg.SASLHandshake && key != kmsg.SASLAuthenticate && key != kmsg.Metadata && key != kmsg.DescribeACLs {
		return nil
	}
	q, header, body := key.Request(), slices.Clone(frame[8:12]), frame[14+binary.BigEndian.Uint16(frame[12:]):]
	q.SetVersion(int16(binary.BigEndian.Uint16(frame[6:])))
	if q.IsFlexible() {
		header, body = append(header, 0), body[1:]
	}
	if q.ReadFrom(body) != nil {
		return nil
	}
	r := f.intercept(q)
	if r == nil {
		return nil
	}
	r.SetVersion(q.GetVersion())
	response := r.AppendTo(header)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...)
}

func testSlowAddressIsNoObstacle(t *testing.T, east, west *site) {
	slow := func(s *site) string {
		return startFront(t, s.kafka, func(kmsg.Request) kmsg.Response {
			<-t.Context().Done()
			return nil
		}).address
	}
	const name = "slow-address"
	east.create(name, 1)
	west.link("create", name, "--topic", name, "--from", east.kafka+","+slow(east))
	west.awaitFollowing(name, name)
	west.link(reversing("switchover", name, east, "--reverse-from", slow(west)+","+west.kafka)...)
	west.produce(name, "a")
	east.awaitValues(name, "a")
}
