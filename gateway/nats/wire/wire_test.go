package wire

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/test/poll"
)

const patience = time.Minute

// testServer is a NATS server, with connections of a node to it and one client.
type testServer struct {
	bus    *server.NodeServer
	client *nats.Conn

	mu    sync.Mutex
	conns []net.Conn
}

func newTestServer(t *testing.T) *testServer {
	b, err := server.Start(server.Options{Bus: bus.Options{Node: 1, Cluster: "test", Log: zerolog.Nop()}, Clients: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	client, err := nats.Connect(b.ClientsAddress(), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &testServer{bus: b, client: client}
}

func (h *testServer) dial() (net.Conn, error) {
	conn, err := h.bus.InProcessConn()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = append(h.conns, conn)
	return conn, err
}

// breakConnection breaks the newest connection.
func (h *testServer) breakConnection() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns[len(h.conns)-1].Close()
}

func (h *testServer) open(t *testing.T, change func(*Options)) *Conn {
	t.Helper()
	o := Options{Dial: h.dial, Name: "test", Token: bus.GatewayToken, Clock: clock.System(), Log: zerolog.Nop()}
	if change != nil {
		change(&o)
	}
	c, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// flush waits until the server has processed everything sent before.
func flush(t *testing.T, c *Conn) {
	t.Helper()
	done := make(chan bool)
	c.Flush(func() { close(done) })
	select {
	case <-done:
	case <-time.After(patience):
		t.Fatal("the server did not answer")
	}
}

// echo answers each message with its own header and payload.
func echo(c *Conn) func(m *Message) {
	return func(m *Message) { c.Publish(m.Reply, m.Header, m.Payload) }
}

func TestRequestReply(t *testing.T) {
	h := newTestServer(t)
	c := h.open(t, nil)
	c.Subscribe("troupe.echo", "doors", echo(c))
	flush(t, c)
	for _, size := range []int{0, 1, 1000, initialBufferSize, bus.MaxPayload - 100} {
		q := nats.NewMsg("troupe.echo")
		q.Header.Set("Troupe-Key", "k")
		q.Data = []byte(strings.Repeat("x", size))
		answer, err := h.client.RequestMsg(q, patience)
		if err != nil || answer.Header.Get("Troupe-Key") != "k" || len(answer.Data) != size {
			t.Fatalf("%d bytes: %v", size, err)
		}
	}
	if answer, err := h.client.Request("troupe.echo", []byte("bare"), patience); err != nil || string(answer.Data) != "bare" ||
		len(answer.Header) > 0 {
		t.Errorf("without a header: %v", err)
	}
}

// Messages alias the buffer, so they must not change until Idle returns.
func TestMessagesArriveInOrderAndTogether(t *testing.T) {
	h := newTestServer(t)
	const n = 20_000
	var held [][]byte
	rounds, next := 0, 0
	all := make(chan bool)
	c := h.open(t, func(o *Options) {
		o.Idle = func() {
			if len(held) == 0 {
				return
			}
			for _, p := range held {
				if string(p) != strconv.Itoa(next) {
					t.Errorf("message %q came as number %d", p, next)
				}
				next++
			}
			held = held[:0]
			rounds++
			if next == n {
				close(all)
			}
		}
	})
	c.Subscribe("troupe.x", "", func(m *Message) { held = append(held, m.Payload) })
	flush(t, c)
	for i := range n {
		if err := h.client.Publish("troupe.x", []byte(strconv.Itoa(i))); err != nil {
			t.Fatal(err)
		}
	}
	if err := h.client.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	<-all
	t.Logf("%d messages came in %d rounds", n, rounds)
	if rounds > n/4 {
		t.Errorf("%d messages came in %d rounds: they are not taken together", n, rounds)
	}
}

func TestIdleFollowsMessagesBeforeProtocolError(t *testing.T) {
	idle := 0
	c := &Conn{o: Options{Idle: func() { idle++ }}}
	if _, err := c.dispatch([]byte("MSG troupe.x 1 1\r\nx\r\nBAD\r\n")); err == nil || idle != 1 {
		t.Errorf("got error %v and %d calls of Idle, want an error and 1", err, idle)
	}
}

func TestReconnectRestoresSubscriptions(t *testing.T) {
	h := newTestServer(t)
	lost := make(chan bool, 1)
	c := h.open(t, func(o *Options) { o.Lost = func() { lost <- true } })
	c.Subscribe("troupe.echo", "doors", echo(c))
	gone := c.Subscribe("troupe.gone", "doors", echo(c))
	flush(t, c)
	h.breakConnection()
	<-lost
	gone.Close()
	c.Publish([]byte("_INBOX.x"), nil, make([]byte, 1000))
	for end := time.Now().Add(patience); ; {
		answer, err := h.client.Request("troupe.echo", []byte("x"), 100*time.Millisecond)
		if err == nil && string(answer.Data) == "x" {
			break
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
	flush(t, c)
	err := nats.ErrTimeout // until the server has noticed that the old connection broke, it delivers there
	for end := time.Now().Add(patience); err == nats.ErrTimeout && time.Now().Before(end); {
		_, err = h.client.Request("troupe.gone", nil, time.Second)
	}
	if err != nats.ErrNoResponders {
		t.Errorf("a subscription that was closed: got %v, want %v", err, nats.ErrNoResponders)
	}
	// The server may respond before a write returns.
	poll.NoError(t, func() error { return poll.Want(c.Pending() == 0, "got %d pending bytes, want 0", c.Pending()) })
}

func TestCloseReleasesSync(t *testing.T) {
	c := newTestServer(t).open(t, nil)
	go c.Close()
	for range 100 {
		c.Sync()
	}
	c.Close()
	c.Sync()
}

// No request is lost if the new subscription begins before the old one ends.
func TestSubscriptionHandoverLosesNothing(t *testing.T) {
	h := newTestServer(t)
	old, young := h.open(t, nil), h.open(t, nil)
	s := old.Subscribe("troupe.echo", "doors", echo(old))
	flush(t, old)
	stop := make(chan bool)
	asked := make(chan error, 1)
	go func() {
		for {
			if _, err := h.client.Request("troupe.echo", nil, patience); err != nil {
				asked <- err
				return
			}
			select {
			case <-stop:
				asked <- nil
				return
			default:
			}
		}
	}()
	young.Subscribe("troupe.echo", "doors", echo(young))
	flush(t, young)
	s.Close()
	flush(t, old)
	if _, still := old.subs.Load(s.sid); still {
		t.Error("a closed subscription is kept")
	}
	close(stop)
	if err := <-asked; err != nil {
		t.Errorf("a request was lost: %v", err)
	}
}

func TestFields(t *testing.T) {
	for _, tt := range []struct{ header, want string }{
		{"", ""},
		{"NATS/1.0\r\n\r\n", ""},
		{"NATS/1.0\r\nA: 1\r\nb:2\r\nA:  3 \r\nC:\r\n\r\n", "A=1 b=2 A=3 C= "},
		{"NATS/1.0 503\r\n\r\n", "bad "},
		{"HTTP/1.1\r\nA: 1\r\n\r\n", "bad "},
		{"NATS/1.0\r\nA: 1\r\nno colon\r\n\r\n", "A=1 bad "},
		{"NATS/1.0\r\n: 1\r\n\r\n", "bad "},
		{"NATS/1.0\r\nA: 1", "bad "},
		{"NATS/1.0", "bad "},
	} {
		got := ""
		for f, ok := range Fields([]byte(tt.header)) {
			if got += fmt.Sprintf("%s=%s ", f.Name, f.Value); !ok {
				got = strings.TrimSuffix(got, "= ") + "bad "
			} else if f.Value == nil {
				t.Errorf("%q: the value of %s is nil, want an empty one", tt.header, f.Name)
			}
		}
		if got != tt.want && !(tt.want == "bad " && got == tt.want) {
			t.Errorf("%q is %q, want %q", tt.header, got, tt.want)
		}
	}
	h := EndHeader(AppendField(AppendField(AppendHeader(nil), "A", "1"), "B", ""))
	if string(h) != "NATS/1.0\r\nA: 1\r\nB: \r\n\r\n" {
		t.Errorf("written %q", h)
	}
}

func TestParse(t *testing.T) {
	for _, tt := range []struct {
		in   string
		what op
		n    int
		bad  bool
	}{
		{"PING\r\nx", opPing, 6, false}, {"PONG\r\n", opPong, 6, false}, {"+OK\r\n", opIgnored, 5, false},
		{"-ERR 'no'\r\n", opErr, 11, false}, {"INFO {}\r\n", opIgnored, 9, false}, {"PIN", 0, 0, false},
		{"MSG a 1 2\r\nhi\r\n", opMessage, 15, false}, {"MSG a 1 r 2\r\nhi\r\n", opMessage, 17, false},
		{"MSG a 1 2\r\nhi", opMessage, 0, false}, {"HMSG a 1 12 14\r\nNATS/1.0\r\n\r\nhi\r\n", opMessage, 32, false},
		{"MSG a 2\r\n", 0, 0, true}, {"MSG a x 2\r\n", 0, 0, true}, {"MSG a 1 r r 2\r\n", 0, 0, true},
		{"HMSG a 1 4 2\r\nhihi\r\n", 0, 0, true},
		{"MSG a 1 9999999999\r\n", 0, 0, true}, {"MSG a 1 99999999\r\n", 0, 0, true}, {"HELLO\r\n", 0, 0, true},
		{strings.Repeat("x", maxLineLength+1), 0, 0, true},
	} {
		var m Message
		what, _, n, err := parse([]byte(tt.in), &m)
		if (err != nil) != tt.bad || err == nil && (n != tt.n || n > 0 && what != tt.what) {
			t.Errorf("%.40q is %d, %d bytes, %v", tt.in, what, n, err)
		}
	}
	var m Message
	if _, _, _, err := parse([]byte("HMSG a.b 7 r 12 14\r\nNATS/1.0\r\n\r\nhi\r\n"), &m); err != nil ||
		string(m.Subject) != "a.b" || m.sid != 7 || string(m.Reply) != "r" || string(m.Header) != "NATS/1.0\r\n\r\n" ||
		string(m.Payload) != "hi" {
		t.Errorf("read as %+v %v", m, err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("HMSG a.b 7 r 12 14\r\nNATS/1.0\r\n\r\nhi\r\nPING\r\n"))
	f.Add([]byte("MSG a 1 2\r\nhi\r\n"))
	f.Fuzz(func(t *testing.T, p []byte) {
		var m Message
		var n int
		var err error
		// Only an error allocates: it quotes the input.
		fuzzing.CheckMemory(t, 16*len(p)+1<<10, func() {
			_, _, n, err = parse(p, &m)
			for range Fields(p) { // must end
			}
		})
		if n > len(p) || err != nil && n != 0 {
			t.Errorf("%d of %d bytes are used, %v", n, len(p), err)
		}
	})
}
