package produce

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
	all := New(Options{Clock: clock.NewVirtual(now)})
	q := &Queue{all: all, validations: make(chan struct{}, 1)}
	for waited, want := range map[time.Duration]error{maxValidationWait: nil, 2 * maxValidationWait: kerr.ThrottlingQuotaExceeded} {
		e := &Entry{memory: all.newMemory(), config: &msg.TopicConfig{}, now: now.Add(-waited), Unheard: true}
		if err := q.validate(e, nil); err != nil {
			t.Errorf("after %v, without a reply subject: got %v, want no error", waited, err)
		}
		e.Unheard = false
		if err := q.validate(e, nil); !errors.Is(err, want) {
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
	q := &Queue{validations: make(chan struct{}, 1)}
	q.all = New(Options{Clock: clock.NewVirtual(now), Schemas: emptyRegistry(func() { held = len(q.validations) })})
	e := &Entry{memory: q.all.newMemory(), config: &msg.TopicConfig{ValueSchema: msg.AnySchema + 1}, now: now}
	e.Batches = []record.Batch{record.Build([]record.Record{{Value: []byte{0, 0, 0, 0, 1, 0}}}, now)}
	if err := q.validate(e, nil); !errors.Is(err, kerr.InvalidRecord) || held != 0 {
		t.Errorf("got %v and %d slots held during the wait, want %v and 0", err, held, kerr.InvalidRecord)
	}
}
