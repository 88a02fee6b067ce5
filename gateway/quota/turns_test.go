package quota

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
)

func consume(rate float64) metadata.QuotaSet {
	return metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("ann")}, Key: msg.ConsumerByteRate, Value: rate}
}

// All readers have a backlog. Each comes back a little later than it was told, and the last, over HTTP, is always the slowest.
func TestReadersThatShareAQuotaTakeTurns(t *testing.T) {
	const rate, span = 1000, 20 * time.Minute
	for _, tt := range []struct {
		readers, batch int
		longest        time.Duration
	}{{2, 10, 30 * time.Second}, {4, 10, 30 * time.Second}, {50, 10, 30 * time.Second}, {4, 10 * rate, 80 * time.Second}} {
		t.Run(fmt.Sprintf("%d readers of %d bytes", tt.readers, tt.batch), func(t *testing.T) {
			now := clock.NewVirtual(time.Unix(0, 0))
			q := New(now, nil)
			set(t, q, metadata.Empty(), consume(rate))
			got, servedAt, silences := 0, make([]time.Duration, tt.readers), make([]time.Duration, tt.readers)
			for i := range tt.readers {
				connection, late := &auth.Client{Principal: auth.User("ann")}, time.Duration(1+i)*time.Millisecond
				var read func()
				read = func() {
					c, delay := connection, late
					if i == tt.readers-1 {
						c, delay = connection.AsReader("curl", "/events/t"), time.Second
					}
					pause := q.Pause(c, Consumed)
					if pause == 0 {
						bytes := max(q.AtOnce(c, Consumed, 1<<20), tt.batch)
						pause, got = q.Charge(c, Consumed, float64(bytes)), got+bytes
						silences[i], servedAt[i] = max(silences[i], now.Passed()-servedAt[i]), now.Passed()
					}
					now.AfterFunc(pause+delay, read)
				}
				now.AfterFunc(late, read)
			}
			now.Advance(span)
			for i := range silences {
				if silence := max(silences[i], span-servedAt[i]); silence > tt.longest {
					t.Errorf("reader %d: got no records for %v, want at most %v", i, silence, tt.longest)
				}
			}
			if most := int(rate * (span + tt.longest).Seconds()); got > most || got < most*9/10 {
				t.Errorf("got %d bytes in all, want nearly %d", got, most)
			}
		})
	}
}

func TestReadersThatStayAwayLoseTheirPartOfTheBurst(t *testing.T) {
	now := clock.NewVirtual(time.Unix(0, 0))
	q := New(now, nil)
	set(t, q, metadata.Empty(), consume(1024))
	ann := &auth.Client{Principal: auth.User("ann")}
	q.Charge(ann, Consumed, 20*1024)
	for range 2 * maxReaders {
		q.Pause(&auth.Client{Principal: auth.User("ann")}, Consumed)
	}
	if got := q.AtOnce(ann, Consumed, 1<<20); got != 10 {
		t.Errorf("beside a crowd: got %d bytes at once, want 10", got)
	}
	now.Advance(time.Minute)
	if got := q.AtOnce(ann, Consumed, 1<<20); got != 10*1024 {
		t.Errorf("after the crowd has left: got %d bytes at once, want %d", got, 10*1024)
	}
}
