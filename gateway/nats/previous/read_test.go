package previous

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// messagesOf returns the response of a leader with three batches, of which the second is split in three, and a status.
func messagesOf(status model.FetchStatus) (all []*wire.Message) {
	for offset, parts := range []int{1, 3, 1} {
		b := record.Build([]record.Record{{Value: make([]byte, 300)}}, time.UnixMilli(7))
		b.Stamp(int64(offset), 1)
		for i := range parts {
			h := wire.AppendField(wire.AppendHeader(nil), protocol.OffsetHeader, fmt.Sprint(offset))
			if h = wire.AppendField(h, protocol.NextHeader, fmt.Sprint(offset+1)); i < parts-1 {
				h = wire.AppendField(h, protocol.ContinuesHeader, "1")
			}
			all = append(all, &wire.Message{Header: wire.EndHeader(h), Payload: b[i*len(b)/parts : (i+1)*len(b)/parts]})
		}
	}
	text, _ := json.Marshal(status)
	h := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.StatusHeader, protocol.StatusEnd))
	return append(all, &wire.Message{Header: h, Payload: text})
}

func collect(messages []*wire.Message, room int) fetch.Result {
	r := &runs{keep: func(n int) bool { room -= n; return room >= 0 }}
	for _, m := range messages {
		r.receive(0, m)
	}
	return r.result(nil)
}

func TestReadEndsBeforeWhatIsLostOrHasNoMemory(t *testing.T) {
	all := messagesOf(model.FetchStatus{Next: 3, End: 3})
	for lost, want := range []int{0, 1, 1, 1, 2} {
		got := collect(slices.Delete(slices.Clone(all), lost, lost+1), 1<<20)
		if got.Err != nil || got.Status.Next != int64(want) || len(got.Batches.Chunks) != want {
			t.Errorf("without message %d: got %d batches up to %d and %v, want %d", lost, len(got.Batches.Chunks), got.Status.Next, got.Err,
				want)
		}
	}
	size := len(all[0].Payload)
	for want := range 4 {
		got := collect(all, want*size+size/2)
		if got.Status.Next != int64(want) || got.Batches.Bytes != want*size || (got.Needs == size) != (want == 0) || got.Time != 7 {
			t.Errorf("got %+v, want %d batches of time 7, and Needs only without any", got, want)
		}
	}
}

// The texts are those of release 28375a93.
func TestLackOfMemoryAtTheLeaderIsNoQuotaError(t *testing.T) {
	for text, want := range map[string]bool{
		"the node's memory for large records is in use (--memory): try again":     true,
		"the leader has more than 8 MiB of records queued for sending: try again": true,
		"the quota consumer_byte_rate is used up: try again in 1s":                false,
	} {
		got := collect(messagesOf(model.FetchStatus{Error: &model.Error{Code: 89, Message: text}}), 0)
		if got.Err == nil || errors.Is(got.Err, fetch.ErrNoMemory) != want {
			t.Errorf("%s: got %v, want an error, and ErrNoMemory: %v", text, got.Err, want)
		}
	}
}

func TestMalformedResponseIsAnError(t *testing.T) {
	for _, c := range []struct{ header, payload, want string }{
		{"NATS/1.0 503\r\n\r\n", "", "no leader"},
		{"NATS/1.0\r\nTroupe-Offset: x\r\n\r\n", "", "can't be read"},
		{"NATS/1.0\r\nTroupe-Offset\r\n\r\n", "", "can't be read"},
		{"NATS/1.0\r\nTroupe-Status: end\r\n\r\n", "{", "can't be read"},
		{"NATS/1.0\r\nTroupe-Status: end\r\n\r\n", `{"error":{"code":6,"name":"NOT_LEADER_OR_FOLLOWER","message":"it moved"}}`, "it moved"},
	} {
		err := collect([]*wire.Message{{Header: []byte(c.header), Payload: []byte(c.payload)}}, 100).Err
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q %s: got %v, want an error with %q", c.header, c.payload, err, c.want)
		}
	}
}
