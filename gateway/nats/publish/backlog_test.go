package publish

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/access"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// keyLog is a partition that keeps the keys of its records. It is also a Directory that has it under every name.
type keyLog struct {
	damagedPartition
	mu   sync.Mutex
	keys []string
}

func (l *keyLog) Partition(msg.TopicPartition) (msg.Partition, bool) { return l, true }

func (l *keyLog) Post(m msg.Message) error {
	l.mu.Lock()
	for _, b := range m.(*msg.Append).Batches {
		for r := range b.Records() {
			l.keys = append(l.keys, string(r.Key))
		}
	}
	l.mu.Unlock()
	return l.damagedPartition.Post(m)
}

func (l *keyLog) stored() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.keys)
}

// crowdedNode has clients that authenticate, and a memory budget with room for a smallWindow and not for a largeWindow. Its clock stands
// still, so no wait ends by itself.
type crowdedNode struct {
	*testing.T
	api    *API
	logins *access.API
	server *server.NodeServer
	log    keyLog
	clock  *clock.Virtual
	memory *budget.Budget
	// held and overdraft are the memory of other requests.
	held, overdraft budget.Reservation
}

const smallWindow, largeWindow = 2 << 20, 32 << 20

func newCrowdedNode(t *testing.T) *crowdedNode {
	const memory = 1 << 30
	n := &crowdedNode{T: t, clock: clock.NewVirtual(time.Now()), memory: budget.New(memory)}
	n.held, n.overdraft = n.memory.For(auth.User("others")), n.memory.For(auth.User("others"))
	n.held.Correct(memory - largeWindow)
	n.overdraft.GrowAtOnce(memory)
	n.server, n.api, _ = open(t, &n.log.damagedPartition, func(o *Options) {
		o.Directory, o.Clock = &n.log, n.clock
		o.Broker = broker.New(broker.Options{Node: 1, Image: o.Image, Directory: &n.log, Memory: n.memory, Clock: n.clock})
	})
	t.Cleanup(func() { n.api.Close(t.Context()) })
	o := n.api.o
	authority, err := auth.New(auth.Options{Image: o.Image, Clock: clock.System(), Log: zerolog.Nop(), Static: map[string]string{
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required user_ann="secret" user_bob="secret";`,
	}})
	if err != nil {
		t.Fatal(err)
	}
	if n.logins, err = access.Open(access.Options{
		Node: 1, Clients: "127.0.0.1:0", Authority: authority, Dial: o.Dial, Token: o.Token, Image: o.Image,
		Published: n.api.conn.Flush, Clock: n.clock, Log: zerolog.Nop(), Random: rand.Reader,
	}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.logins.Close)
	return n
}

func (n *crowdedNode) freeMemory() {
	n.held.Release()
	n.overdraft.Release()
}

func (n *crowdedNode) connect(user string) *nats.Conn {
	n.Helper()
	address, _ := n.logins.Addresses()
	c, err := nats.Connect(address, nats.UserInfo(user, "secret"), nats.Timeout(patience))
	if err != nil {
		n.Fatal(err)
	}
	n.Cleanup(c.Close)
	return c
}

// block publishes a batch with the key "slow", which waits for memory.
func (n *crowdedNode) block(c *nats.Conn) {
	n.Helper()
	if err := c.PublishMsg(compressed(n.T, "troupe.t", "slow", largeWindow)); err != nil {
		n.Fatal(err)
	}
	poll.Until(n, "the batch waits for memory", func() bool { return n.memory.Waiting() == 1 })
}

func (n *crowdedNode) mustStore(c *nats.Conn, m *nats.Msg) {
	n.Helper()
	if response, err := c.RequestMsg(m, patience); err != nil || response.Header.Get(protocol.ErrorName) != "" {
		n.Fatalf("publishing to %s: got %v, %v, want an acknowledgement", m.Subject, response, err)
	}
}

func plain(key string, size int) *nats.Msg {
	return &nats.Msg{Subject: "troupe.t", Header: nats.Header{protocol.Key: {key}}, Data: make([]byte, size)}
}

// compressed returns a message with a batch whose validation needs as much memory as its zstd window.
func compressed(t *testing.T, subject, key string, window int) *nats.Msg {
	const lengthAt, crcAt, attributesAt = 8, 17, 21
	built := record.Build([]record.Record{{Key: []byte(key), Value: make([]byte, 1<<20)}}, time.Now()) // smaller ones need no window
	out := bytes.NewBuffer(slices.Clone(built[:record.HeaderSize]))
	w, err := zstd.NewWriter(out, zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(built[record.HeaderSize:]); err != nil || w.Flush() != nil || w.Close() != nil {
		t.Fatal("compressing failed", err)
	}
	b := out.Bytes()
	b[attributesAt+1] |= byte(record.Zstd)
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-lengthAt-4))
	binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	return &nats.Msg{Subject: subject, Header: nats.Header{protocol.Batch: {protocol.BatchMagic}}, Data: b}
}

func TestSlowBatchDelaysNoOtherPrincipal(t *testing.T) {
	for name, m := range map[string]*nats.Msg{
		"record in its partition":    plain("bob", 0),
		"batch in its partition":     compressed(t, "troupe.t", "bob", smallWindow),
		"batch in another partition": compressed(t, "troupe.p3", "bob", smallWindow),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newCrowdedNode(t)
			n.block(n.connect("ann"))
			n.mustStore(n.connect("bob"), m)
			if got := n.log.stored(); !slices.Equal(got, []string{"bob"}) {
				t.Errorf("got the keys %q, want only bob", got)
			}
		})
	}
}

// The flood is larger than any buffer on its way, and has no reply subjects, so it would be lost if it were rejected.
func TestFloodBehindSlowBatchPausesOnlyItsPrincipal(t *testing.T) {
	t.Parallel()
	n := newCrowdedNode(t)
	ann, bob := n.connect("ann"), n.connect("bob")
	n.block(ann)
	const size, flood = 100_000, 400
	want := []string{"bob", "slow"}
	for i := range flood {
		want = append(want, strconv.Itoa(i))
	}
	published := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < flood && err == nil; i++ {
			err = ann.PublishMsg(plain(strconv.Itoa(i), size))
		}
		published <- err
	}()
	poll.Until(n, "the flood is held", func() bool { return n.api.Stats().Stalls > 0 })
	for read := int64(0); read != n.api.Stats().Messages; time.Sleep(100 * time.Millisecond) { // without a pause, all of it arrives
		read = n.api.Stats().Messages
	}
	n.mustStore(bob, plain("bob", 0))
	n.freeMemory()
	if err := <-published; err != nil {
		t.Fatal(err)
	}
	n.mustStore(ann, plain("last", 0))
	if got, want := n.log.stored(), append(want, "last"); !slices.Equal(got, want) {
		t.Errorf("got the keys %q, want %q", got, want)
	}
	poll.Until(n, "nothing is held", func() bool { return n.api.Stats().Held == 0 })
	if got := n.api.Stats(); got.Acknowledged != 2 || got.Lost != 0 {
		t.Errorf("got %+v, want 2 acknowledged messages, and none lost", got)
	}
}

// The test takes the place of another node, which goes on sending in spite of the pause.
func TestBacklogBeyondItsShareIsRejectedAndStaysPaused(t *testing.T) {
	t.Parallel()
	n := newCrowdedNode(t)
	other, err := nats.Connect("", nats.InProcessServer(n.server), nats.Token(bus.GatewayToken), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	const inbox = protocol.RelayInbox + "2-x.account." + protocol.PublisherToken + "ann"
	received, err := other.SubscribeSync(inbox + ".>")
	if err != nil {
		t.Fatal(err)
	}
	send := func(m *nats.Msg, reply string) {
		m.Reply = reply
		sent := n.api.Stats().Messages
		if err := other.PublishMsg(m); err != nil {
			t.Fatal(err)
		}
		poll.Until(n, "the message is read", func() bool { return n.api.Stats().Messages > sent })
	}
	expect := func(subject, failure string) {
		t.Helper()
		m, err := received.NextMsg(patience)
		if err != nil || m.Subject != inbox+"."+subject || m.Header.Get(protocol.ErrorName) != failure {
			t.Fatalf("got %v, %v, want %s with the error %q", m, err, subject, failure)
		}
	}
	const size = 1_000_000
	send(compressed(t, "troupe.t", "slow", largeWindow), inbox)
	for range maxBacklogBytes / size {
		send(plain("fits", size), inbox)
	}
	send(plain("too much", size), inbox+"._INBOX.x")
	expect(protocol.Pause, "")
	expect("_INBOX.x", "THROTTLING_QUOTA_EXCEEDED")
	n.mustStore(n.connect("bob"), compressed(t, "troupe.t", "bob", smallWindow))
	n.clock.Advance(pauseInterval)
	expect(protocol.Pause, "")
	n.freeMemory()
	expect(protocol.Resume, "")
}
