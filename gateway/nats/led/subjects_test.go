package led

import (
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/nats/wire"
)

var topicID = msg.TopicID{5}

// Whatever partitions the node leads, each message to one of them arrives once, and messages to others find nobody.
func TestMessagesArriveForLedPartitions(t *testing.T) {
	b, err := server.Start(server.Options{Bus: bus.Options{Node: 1, Cluster: "c", Log: zerolog.Nop()}, Clients: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	conn, err := wire.Open(wire.Options{Dial: b.InProcessConn, Token: bus.GatewayToken, Clock: clock.System(), Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client, err := nats.Connect(b.ClientsAddress(), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	now, virtual := metadata.Empty(), clock.NewVirtual(time.Unix(0, 0))
	arrived := make(chan int32, 10)
	s := NewSubjects(Options{
		Conn: conn, Queue: "q", Subject: protocol.LeaderSubject, Image: func() *metadata.Image { return now }, Clock: virtual,
		Handle:  func(id msg.TopicPartition, _ string, _ *wire.Message) { arrived <- id.Partition },
		Unknown: func(*wire.Message) { arrived <- -1 },
	})
	partition := func(n int32) msg.TopicPartition { return msg.TopicPartition{Topic: topicID, Partition: n} }
	for _, c := range []struct {
		name   string
		change func()
		want   []int32
	}{
		{"the topic is not known yet", func() { s.Lead(partition(0), partition(1), partition(2)) }, nil},
		{"all are led", func() { now = metadatatest.New(t).Topic("t", topicID, 3).Image(); s.Changed() }, []int32{-1, 0, 1, 2}},
		{"other nodes may not know that one was moved", func() { s.Leave(partition(1)); virtual.Advance(handoverDelay) }, []int32{0, 1, 2}},
		{"one was moved away", func() { virtual.Advance(time.Second) }, []int32{0, 2}},
		{"another one, too", func() { s.Leave(partition(0)); virtual.Advance(time.Second) }, []int32{2}},
		{"the first one is back", func() { s.Lead(partition(1)) }, []int32{1, 2}},
		{"all are back", func() { s.Lead(partition(0)) }, []int32{-1, 0, 1, 2}},
		{"one returns while it is given up", func() { s.Leave(partition(2)); s.Lead(partition(2)); virtual.Advance(time.Second) },
			[]int32{-1, 0, 1, 2}},
		{"the topic was deleted", func() { now = metadata.Empty(); s.Changed() }, nil},
	} {
		c.change()
		conn.Sync()
		for n := range int32(4) { // the topic has no partition 3
			if err := client.Publish(protocol.LeaderSubject("t", n), nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := client.FlushTimeout(time.Minute); err != nil {
			t.Fatal(err)
		}
		conn.Sync()
		var got []int32
		for len(arrived) > 0 {
			got = append(got, <-arrived)
		}
		slices.Sort(got)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: messages arrived for partitions %v, want %v", c.name, got, c.want)
		}
	}
}
