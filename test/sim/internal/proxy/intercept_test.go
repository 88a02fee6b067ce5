package proxy

import (
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRejectedRequestNeverArrivesAndLostOneDoes(t *testing.T) {
	near, far := net.Pipe()
	arrived := make(chan string, 3)
	go func() { // the broker reads all requests before it responds
		var calls []*call
		for range cap(arrived) {
			c, _ := readCall(far, "")
			arrived <- kmsg.NameForKey(c.request.Key())
			calls = append(calls, c)
		}
		for _, c := range calls {
			c.encode(c.request.ResponseKind())
			_ = writeFrame(far, c.responseFrame) // the client notices an error
		}
	}()
	conn := Intercept(near, func(q kmsg.Request) (kmsg.Response, bool) {
		if q.Key() == kmsg.LeaveGroup.Int16() {
			return &kmsg.LeaveGroupResponse{ErrorCode: 14}, false
		}
		return nil, q.Key() == kmsg.OffsetCommit.Int16()
	})
	for n, q := range []kmsg.Request{&kmsg.HeartbeatRequest{}, &kmsg.LeaveGroupRequest{}, &kmsg.OffsetCommitRequest{}} {
		if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, int32(n))); err != nil {
			t.Fatal(err)
		}
	}
	got := fmt.Sprintln(<-arrived, <-arrived, <-arrived)
	frame, err := readFrame(conn)
	for ; err == nil; frame, err = readFrame(conn) {
		r := kbin.Reader{Src: frame}
		got += fmt.Sprintf("response %d has error %d\n", r.Int32(), r.Int16())
	}
	if want := "Heartbeat ApiVersions OffsetCommit\nresponse 0 has error 0\nresponse 1 has error 14\n"; got != want || err != io.EOF {
		t.Errorf("got %q and %v, want %q and EOF", got, err, want)
	}
}
