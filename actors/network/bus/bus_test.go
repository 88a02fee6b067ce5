package bus

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
)

func TestAllNodesReceiveMessagesInOrder(t *testing.T) {
	began := time.Now()
	buses := join(t, 3)
	t.Logf("three nodes heard each other after %v", time.Since(began))
	var boxes []inbox
	for _, b := range buses {
		boxes = append(boxes, listen(t, b, "troupe.news.*"))
	}
	for _, box := range boxes {
		reaches(t, buses[1], box, "troupe.news.y")
	}
	publish(t, buses[1], "troupe.news.a", "one")
	publish(t, buses[1], "troupe.news.a", "two")
	publish(t, buses[1], "troupe.actor.a", "never")
	publish(t, buses[1], "troupe.news.b", "three")
	for i, box := range boxes {
		for _, want := range []string{"troupe.news.a one", "troupe.news.a two", "troupe.news.b three"} {
			got := box.next(t)
			for isProbe(got) {
				got = box.next(t)
			}
			if got != want {
				t.Errorf("node %d received %q, want %q", i+1, got, want)
			}
		}
	}
}

func TestBusWithoutRoutes(t *testing.T) {
	o := node(1)
	o.Routes, o.Secret = "", ""
	b := start(t, o)
	box := listen(t, b, "troupe.news.y")
	publish(t, b, "troupe.news.y", "hello")
	if got := box.next(t); got != "troupe.news.y hello" {
		t.Errorf("heard %q", got)
	}
	if b.RoutesAddress() != "" || b.server.Addr() != nil {
		t.Errorf("a listener is open: %q %v", b.RoutesAddress(), b.server.Addr())
	}
	peer(t, b, "127.0.0.1:1")
	if b.Heard(1) {
		t.Error("the node counts itself as a peer")
	}
}

func TestForeignSubjectsAreRefused(t *testing.T) {
	b := start(t, node(1))
	for _, subject := range []string{"", "orders", "troup.x", "$SYS.x", ">", "*.x"} {
		if b.Publish(subject, nil) == nil {
			t.Errorf("published on %q", subject)
		}
		if b.Subscribe(subject, func(string, []byte) {}) == nil {
			t.Errorf("subscribed to %q", subject)
		}
	}
}

func TestOversizedMessageIsRefused(t *testing.T) {
	b := start(t, node(1))
	box := listen(t, b, "troupe.news.y")
	if err := b.Publish("troupe.news.y", make([]byte, MaxPayload+1)); err == nil {
		t.Error("it was taken")
	}
	publish(t, b, "troupe.news.y", "small")
	if got := box.next(t); got != "troupe.news.y small" {
		t.Errorf("heard %.40q", got)
	}
}

func TestClosedBusReturnsErrors(t *testing.T) {
	b := start(t, node(1))
	b.Close()
	b.Close()
	if b.Publish("troupe.news.y", nil) == nil {
		t.Error("published on a closed bus")
	}
	if b.Subscribe("troupe.news.y", func(string, []byte) {}) == nil {
		t.Error("subscribed to a closed bus")
	}
}

func TestCloseLeavesNoGoroutine(t *testing.T) {
	before, _ := busGoroutines()
	buses := join(t, 3)
	listen(t, buses[0], "troupe.news.y")
	if during, _ := busGoroutines(); during == before {
		t.Fatal("goroutines are not counted")
	}
	for _, b := range buses {
		b.Close()
	}
	var n int
	var stacks string
	defer func() {
		if t.Failed() {
			t.Logf("%d goroutines, %d before:\n%s", n, before, stacks)
		}
	}()
	poll.Until(t, "the goroutines end", func() bool { n, stacks = busGoroutines(); return n <= before })
}

func TestNothingIsDeliveredAfterClose(t *testing.T) {
	b := start(t, node(1))
	entered, leave := make(chan bool), make(chan bool)
	if err := b.Subscribe("troupe.news.y", func(string, []byte) { entered <- true; <-leave }); err != nil {
		t.Fatal(err)
	}
	publish(t, b, "troupe.news.y", "")
	<-entered
	closed := make(chan bool)
	go func() { b.Close(); close(closed) }()
	poll.Until(t, "the connection is closed", b.conn.IsClosed)
	select {
	case <-closed:
		t.Error("Close returned while a subscriber's function ran")
	default:
	}
	close(leave)
	<-closed
}

func TestSlowSubscriberDelaysNoOther(t *testing.T) {
	b := start(t, node(1))
	free := make(chan bool)
	if err := b.Subscribe("troupe.news.y", func(string, []byte) { <-free }); err != nil {
		t.Fatal(err)
	}
	defer close(free)
	var heard atomic.Int64
	if err := b.Subscribe("troupe.news.y", func(string, []byte) { heard.Add(1) }); err != nil {
		t.Fatal(err)
	}
	// The quick one has a bounded queue, too: it is given time, now and then, to read what waits for it.
	for sent := int64(1); sent <= 2*pendingMessages; sent++ {
		publish(t, b, "troupe.news.y", "")
		if sent%(pendingMessages/2) == 0 {
			poll.Until(t, "all messages arrive", func() bool { return heard.Load() == sent })
		}
	}
	// One is in the slow one's hand, the queue is full, the rest was dropped.
	poll.Until(t, "messages are dropped", func() bool { return b.Stats().Dropped >= pendingMessages })
}

func TestInvalidOptionsAreRefused(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cases := []struct {
		name   string
		change func(o *Options)
		says   string
	}{
		{"no cluster", func(o *Options) { o.Cluster = "" }, "cluster's id"},
		{"no secret", func(o *Options) { o.Secret = "" }, "secret"},
		{"no port", func(o *Options) { o.Routes = "127.0.0.1" }, "HOST:PORT"},
		{"a large port", func(o *Options) { o.Routes = "127.0.0.1:65536" }, "65535"},
		{"a named port", func(o *Options) { o.RoutesAdvertise = "host:kafka" }, "65535"},
		{"route port taken", func(o *Options) { o.Routes = taken.Addr().String() }, "address already in use"},
	}
	before, _ := busGoroutines()
	for _, c := range cases {
		o := node(7)
		c.change(&o)
		b, err := Start(o)
		if err == nil {
			b.Close()
			t.Errorf("%s: it started", c.name)
			continue
		}
		if !strings.Contains(err.Error(), c.says) || !strings.Contains(err.Error(), "node 7") {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	poll.Until(t, "the goroutines end", func() bool { n, _ := busGoroutines(); return n <= before })
}

func BenchmarkPublish(b *testing.B) {
	bus, err := Start(Options{Node: 1, Cluster: "house"})
	if err != nil {
		b.Fatal(err)
	}
	defer bus.Close()
	data := make([]byte, 200)
	b.ReportAllocs()
	for b.Loop() {
		if err := bus.Publish("troupe.news.y", data); err != nil {
			b.Fatal(err)
		}
	}
}
