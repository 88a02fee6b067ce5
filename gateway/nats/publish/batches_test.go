package publish

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

func TestMessageThatWaitedTooLongForValidationIsRejected(t *testing.T) {
	now := time.UnixMilli(1_700_000_000_000)
	api := &API{o: Options{Clock: clock.NewVirtual(now)}}
	a := &appender{api: api, validations: make(chan struct{}, 1)}
	for waited, want := range map[time.Duration]error{maxValidationWait: nil, 2 * maxValidationWait: kerr.ThrottlingQuotaExceeded} {
		q := &pendingAppend{memory: api.newMemory()}
		if err := a.validate(q, nil, &msg.TopicConfig{}, now.Add(-waited)); err != nil {
			t.Errorf("after %v, without a reply subject: got %v, want no error", waited, err)
		}
		q.answerTo([]byte("_INBOX.x"), 0, 0)
		if err := a.validate(q, nil, &msg.TopicConfig{}, now.Add(-waited)); !errors.Is(err, want) {
			t.Errorf("after %v: got %v, want %v", waited, err, want)
		}
	}
}

// emptyRegistry knows no schemas, and calls itself when it is read.
type emptyRegistry func()

func (emptyRegistry) Allows(msg.SchemaUse) bool { return false }
func (r emptyRegistry) Refresh() error          { r(); return nil }

func TestMessageThatWaitsForTheRegistryHoldsNoValidationSlot(t *testing.T) {
	now, held := time.UnixMilli(1_700_000_000_000), -1
	a := &appender{validations: make(chan struct{}, 1)}
	a.api = &API{o: Options{Clock: clock.NewVirtual(now), Schemas: emptyRegistry(func() { held = len(a.validations) })}}
	q := &pendingAppend{memory: a.api.newMemory()}
	q.Batches = []record.Batch{record.Build([]record.Record{{Value: []byte{0, 0, 0, 0, 1, 0}}}, now)}
	if err := a.validate(q, nil, &msg.TopicConfig{ValueSchema: msg.AnySchema + 1}, now); !errors.Is(err, kerr.InvalidRecord) || held != 0 {
		t.Errorf("got %v and %d slots held during the wait, want %v and 0", err, held, kerr.InvalidRecord)
	}
}
