package conn

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// conversationDriver drives a conversation, whose steps run when the test calls run.
type conversationDriver struct {
	*Conversation
	steps   []func()
	replies []byte
	closed  int
}

func (d *conversationDriver) run() {
	for len(d.steps) > 0 {
		step := d.steps[0]
		d.steps = d.steps[1:]
		step()
	}
}

func newConversationDriver(s *Server) *conversationDriver {
	d := &conversationDriver{}
	d.Conversation = s.Converse(ConversationOptions{
		Listener: "kafka", Client: fakeAddr("client"), Schedule: func(step func()) { d.steps = append(d.steps, step) },
		Reply: func(p []byte) { d.replies = append(d.replies, p...) }, Closed: func() { d.closed++ },
	})
	return d
}

type fakeAddr string

func (fakeAddr) Network() string  { return "test" }
func (p fakeAddr) String() string { return string(p) }

// correlationIDs returns the correlation ids of the replies so far.
func (d *conversationDriver) correlationIDs(t *testing.T) (all []int32) {
	t.Helper()
	for p := d.replies; len(p) > 0; {
		size := int(p[0])<<24 | int(p[1])<<16 | int(p[2])<<8 | int(p[3])
		all = append(all, int32(p[4])<<24|int32(p[5])<<16|int32(p[6])<<8|int32(p[7]))
		p = p[4+size:]
	}
	return all
}

// A conversation answers in order, like a connection, and handles pipelined requests concurrently. Everything happens
// in its steps, because it starts no goroutine.
func TestConversationAnswersInOrder(t *testing.T) {
	env := startServer(t)
	d := newConversationDriver(env.Server)
	request := func(key int16, number int32) {
		d.Send(newRequest(key, number))
		d.run()
	}
	request(produceKey, 1)
	request(produceKey, 2)
	request(apiVersionsKey, 3)
	if n := len(env.held); n != 2 || len(d.replies) != 0 {
		t.Fatalf("%d pipelined calls have begun, and %d bytes are replied, want 2 and none", n, len(d.replies))
	}
	first, second := <-env.held, <-env.held
	second.Reply(kmsg.NewPtrProduceResponse())
	first.Reply(kmsg.NewPtrProduceResponse())
	if len(d.replies) != 0 {
		t.Fatal("a reply was written outside of a step")
	}
	d.run()
	if got := d.correlationIDs(t); !slices.Equal(got, []int32{1, 2, 3}) {
		t.Errorf("got replies %v, want 1, 2, 3", got)
	}
	d.Send([]byte("this is no request at all"))
	d.run()
	if d.closed != 1 {
		t.Errorf("an invalid request closed the connection %d times, want once", d.closed)
	}
	d.Close()
	if d.closed != 1 {
		t.Errorf("the connection was closed %d times, want once", d.closed)
	}
}

func TestOldestConnectionComesFirst(t *testing.T) {
	env := startServer(t)
	var before []*Connection
	for range 20 {
		t.Cleanup(newConversationDriver(env.Server).Close)
		got := env.Connections()
		if !slices.Equal(got[:len(got)-1], before) {
			t.Fatalf("got %v, want %v and then the new one", got, before)
		}
		before = got
	}
}
