package conn

import (
	"net"
	"testing"
)

// A call may be answered after its connection was closed, and before the writing goroutine has noticed that.
func TestAnswersAfterCloseAreReleased(t *testing.T) {
	serverSide, clientSide := net.Pipe()
	defer clientSide.Close()
	c := newConnection(startServer(t).Server, serverSide, Listener{Name: "kafka"})
	before, after := &Call{conn: c}, &Call{conn: c}
	c.queue = []*Call{before, after}
	c.writing = true // a goroutine is writing answers
	done := 0
	before.Finish(countingAnswer{&done})
	c.close()
	after.Finish(countingAnswer{&done})
	if c.collectAnswered(newOutgoing()) {
		t.Error("answers were collected for a closed connection")
	}
	if done != 2 {
		t.Errorf("%d of 2 answers were released", done)
	}
}

// Else the writer would release them again, and panic with the connection's lock, for which partitions wait.
func TestPanicOfHandlerLeavesAnswersToTheirWriter(t *testing.T) {
	serverSide, clientSide := net.Pipe()
	defer clientSide.Close()
	c := newConnection(startServer(t).Server, serverSide, Listener{Name: "kafka"})
	call := &Call{conn: c}
	c.queue = []*Call{call}
	c.writing = true // a goroutine is writing answers
	done := 0
	call.Finish(countingAnswer{&done})
	func() {
		defer c.recoverPanic(handlingRequest)
		panic("the test's own panic")
	}()
	if done != 0 {
		t.Fatalf("while it is written: the answer was released %d times, want 0", done)
	}
	if c.collectAnswered(newOutgoing()); done != 1 {
		t.Errorf("after the writer has ended: the answer was released %d times, want 1", done)
	}
}

// countingAnswer counts the calls of Done.
type countingAnswer struct{ releases *int }

func (countingAnswer) Encode(*Outgoing) {}
func (c countingAnswer) Done()          { *c.releases++ }

// Idle connections are closed at any time, even when a request has been read and its handler has not started.
func TestRequestStartedAfterCloseReleasesBudget(t *testing.T) {
	env := startServer(t, func(o *Options) {
		o.APIs[produceKey].Serve = func(c *Call) { c.Interrupt(c.Drop) } // waits for its partition
	})
	socket, client := net.Pipe()
	defer client.Close()
	c := newConnection(env.Server, socket, Listener{Name: "kafka"})
	env.mu.Lock()
	env.addConnectionLocked(c)
	env.mu.Unlock()
	f, err := c.newFrame(newRequest(produceKey, 1))
	if err != nil {
		t.Fatal(err)
	}
	call, err := c.decodeCall(f)
	if err != nil {
		t.Fatal(err)
	}
	c.close()
	if c.handle(call) {
		t.Error("handle returned true on a closed connection")
	}
	c.abandon()
	if n := env.Requests.InUse(); n != 0 {
		t.Errorf("%d bytes of the budget were not returned", n)
	}
}
