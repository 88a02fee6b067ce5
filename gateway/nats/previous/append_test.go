package previous

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

func TestRecordThatExceedsAMessageWithItsIDIsTooLarge(t *testing.T) {
	c := &Client{o: Options{Clock: clock.NewVirtual(time.UnixMilli(1))}}
	c.closed.Store(true) // it has no connection
	b := record.BuildTimed([]record.Record{{Value: make([]byte, protocol.MaxPayload-200),
		Headers: []record.Header{{Key: protocol.MessageID, Value: make([]byte, 200)}}}})
	for _, identified := range []bool{false, true} {
		var got error
		c.Append(2, "t", msg.AppendRecords{Batches: b, LeaderEpoch: -1, Identified: identified}, time.Second,
			func(_ msg.AppendedRecords, err error) { got = err })
		if !errors.Is(got, kerr.MessageTooLarge) {
			t.Errorf("with a window of ids %v: got %v, want %v", identified, got, kerr.MessageTooLarge)
		}
	}
}
