package publish

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

func TestMessageThatWaitedTooLongForValidationIsRejected(t *testing.T) {
	now := time.UnixMilli(1_700_000_000_000)
	api := &API{o: Options{Clock: clock.NewVirtual(now)}}
	a := &appender{api: api, validations: make(chan struct{}, 1)}
	for waited, want := range map[time.Duration]error{maxValidationWait: nil, 2 * maxValidationWait: kerr.ThrottlingQuotaExceeded} {
		if err := a.validate(&pendingAppend{memory: api.newMemory()}, nil, &msg.TopicConfig{}, now.Add(-waited)); !errors.Is(err, want) {
			t.Errorf("after %v: got %v, want %v", waited, err, want)
		}
	}
}
