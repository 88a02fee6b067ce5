package overview

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// serveOldBroker responds as a broker that coordinates all groups, and has no API for share groups.
func serveOldBroker(conn net.Conn) {
	defer conn.Close()
	host, port := "127.0.0.1", int32(conn.LocalAddr().(*net.TCPAddr).Port)
	for size := make([]byte, 4); ; {
		if _, err := io.ReadFull(conn, size); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		response := map[kmsg.Key]kmsg.Response{
			kmsg.ApiVersions: &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
				{ApiKey: int16(kmsg.Produce)}, {ApiKey: int16(kmsg.Metadata), MaxVersion: 1}, {ApiKey: int16(kmsg.FindCoordinator)},
				{ApiKey: int16(kmsg.ApiVersions), MaxVersion: 3},
			}},
			kmsg.Metadata:        &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{Host: host, Port: port}}},
			kmsg.FindCoordinator: &kmsg.FindCoordinatorResponse{Host: host, Port: port},
		}[kmsg.Key(binary.BigEndian.Uint16(frame))]
		if response == nil {
			return
		}
		response.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		body := response.AppendTo(frame[4:8:8])
		conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}

func TestAClusterWithoutShareGroupsIsNamedAsTheCause(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serveOldBroker(conn)
		}
	}()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if share, err := IsShareGroup(t.Context(), admin, "mailer"); share || err != nil {
		t.Errorf("IsShareGroup: got %t, %v, want false without an error", share, err)
	}
	if err := ShareOffsets(t.Context(), admin, "mailer")["mailer"].Err; !errors.Is(err, ErrNoShareAPI) {
		t.Errorf("ShareOffsets: got %v, want %v", err, ErrNoShareAPI)
	}
	if err := SetShareStarts(t.Context(), admin, "mailer", kadm.Offsets{"jobs": {0: {}}}); !errors.Is(err, ErrNoShareAPI) {
		t.Errorf("SetShareStarts: got %v, want %v", err, ErrNoShareAPI)
	}
}
