package produce

import (
	"errors"
	"testing"
	"testing/synctest"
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
		e := &Entry{memory: all.newMemory(nil), config: &msg.TopicConfig{}, now: now.Add(-waited), Append: msg.Append{Unheard: true}}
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
	e := &Entry{memory: q.all.newMemory(nil), config: &msg.TopicConfig{ValueSchema: msg.AnySchema + 1}, now: now}
	e.Batches = []record.Batch{record.Build([]record.Record{{Value: []byte{0, 0, 0, 0, 1, 0}}}, now)}
	if err := q.validate(e, nil); !errors.Is(err, kerr.InvalidRecord) || held != 0 {
		t.Errorf("got %v and %d slots held during the wait, want %v and 0", err, held, kerr.InvalidRecord)
	}
}

func TestPublisherWithManyBatchesLeavesTheNextSlotToAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := New(Options{})
		finish, validating := make(chan struct{}), make(chan *Publisher, 4*cap(all.validations)+1)
		add := func(p *Publisher) {
			go func() {
				m := all.newMemory(p)
				m.takeSlot()
				validating <- p
				<-finish
				m.yieldSlot()
			}()
			synctest.Wait()
		}
		defer close(finish)
		ann, bob := all.NewPublisher("ann"), all.NewPublisher("bob")
		for range 4 * cap(all.validations) {
			add(ann)
		}
		add(bob)
		for range cap(all.validations) {
			<-validating
		}
		finish <- struct{}{}
		if got := <-validating; got != bob {
			t.Errorf("got a batch of %v, want that of bob", got.Principal())
		}
	})
}
