package conn

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

// fileAnswer is an answer that consists of a file.
type fileAnswer struct {
	file *os.File
	size int
}

func (a fileAnswer) Encode(o *Outgoing) {
	o.AppendRecords(&msg.ReadResult{Bytes: a.size, Sections: []msg.Section{{File: a.file, Size: int64(a.size)}}})
}

// Done closes the file, which the connection reads until then.
func (a fileAnswer) Done() { a.file.Close() }

// answerWithFile makes the server answer one Fetch with a file of this many bytes.
func (env *testEnv) answerWithFile(t *testing.T, size int) {
	file, err := os.Create(filepath.Join(t.TempDir(), "segment"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := file.Write(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	env.answer = func() Answer { return fileAnswer{file, size} }
}

// A client that stops reading in the middle of a file transfer is disconnected after the stall timeout.
func TestStalledFileTransferClosesTheConnection(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	env := startServer(t, func(o *Options) { o.Clock, o.StallTimeout, o.IdleTimeout = virtual, time.Second, 1000*time.Hour })
	env.answerWithFile(t, 40<<20)
	env.dial(t).send(fetchKey)
	poll.Until(t, "a stall", func() bool {
		for _, c := range env.Connections() {
			if c.writeStall.since.Load() != 0 {
				return true
			}
		}
		return false
	})
	poll.Until(t, "the connection to be closed", func() bool {
		for _, c := range env.Connections() { // time passes only until a stall has lasted twice its timeout
			if since := c.writeStall.since.Load(); since != 0 && virtual.Now().UnixNano()-since < int64(2*time.Second) {
				virtual.Advance(time.Second)
			}
		}
		return len(env.Connections()) == 0
	})
}

// A client that reads slowly is not disconnected.
func TestSlowFileTransferContinues(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	env := startServer(t, func(o *Options) { o.Clock = virtual })
	env.answerWithFile(t, 40<<20)
	c := env.dial(t)
	c.send(fetchKey)
	for range 8 {
		if _, err := io.ReadFull(c, make([]byte, 4<<20)); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the next portion", func() bool {
			for _, conn := range env.Connections() {
				if since := conn.writeStall.since.Load(); since == 0 || since == virtual.Now().UnixNano() {
					return true
				}
			}
			return false
		})
		virtual.Advance(20 * time.Second)
	}
}

func TestOnlyPlainTCPUsesSendfile(t *testing.T) {
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	if fileSender(a) != nil {
		t.Error("a pipe is treated as capable of sendfile")
	}
	env := startServer(t)
	want := bytes.Repeat([]byte("in memory"), 1<<17)
	env.answer = func() Answer { return memoryAnswer(want) }
	env.admit(a, Listener{Name: "PLAINTEXT"})
	c := &client{TB: t, Conn: b}
	c.send(fetchKey)
	if got := c.receive(); !bytes.Equal(got, want) {
		t.Errorf("got %d bytes through a pipe, or others, want %d", len(got), len(want))
	}
}

// memoryAnswer is an answer that consists of records in memory.
type memoryAnswer []byte

func (a memoryAnswer) Encode(o *Outgoing) {
	o.AppendRecords(&msg.ReadResult{Bytes: len(a), Chunks: [][]byte{a}})
}
func (memoryAnswer) Done() {}
