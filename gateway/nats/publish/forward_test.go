package publish

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// ledElsewhere is a Directory in which node 2 leads every partition.
type ledElsewhere struct{ damagedPartition }

func (*ledElsewhere) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 2, Epoch: 1}, true
}

// The API's clock stands still, so the leader never counts as stalled, however busy the machine is.
func TestFloodWaitsForItsLeaderAndLosesNothing(t *testing.T) {
	b, api, c := open(t, &damagedPartition{}, func(o *Options) {
		o.Directory, o.Clock = &ledElsewhere{}, clock.NewVirtual(time.Now())
		o.HasSubscribers = func(string) bool { return true }
	})
	t.Cleanup(func() { api.Close(context.Background()) })
	leader, err := nats.Connect("", nats.InProcessServer(b), nats.Token(bus.GatewayToken), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer leader.Close()
	forwarded, err := leader.SubscribeSync(protocol.LeaderSubject("t", 0))
	if err != nil || leader.FlushTimeout(patience) != nil {
		t.Fatal(err, leader.LastError())
	}
	const size = 10_000
	const flood = maxForwardedBytes / size * 5 / 4
	published := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < flood && err == nil; i++ {
			err = c.Publish("troupe.t", make([]byte, size))
		}
		published <- err
	}()
	poll.NoError(t, func() error {
		return poll.Want(api.stats.stalls.Load() > 0,
			"%d of %d messages were forwarded without an acknowledgement, want a pause", api.stats.forwarded.Load(), flood)
	})
	for received := 0; received < flood; {
		m, err := forwarded.NextMsg(patience)
		switch {
		case err != nil:
			t.Fatalf("got %d messages, and %d are counted as lost, want %d: %v", received, api.stats.lost.Load(), flood, err)
		case m.Header.Get(protocol.Mark) == "":
			received++
		case m.Respond(nil) != nil:
			t.Fatal(leader.LastError())
		}
	}
	if err := <-published; err != nil {
		t.Error(err)
	}
}
