//go:build e2e

package guards

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

// The work is the system calls with which the subscribers' node writes. They cost more than all else that it does for them.
func TestCrowdOfTailsAtAnotherNodeGetsABurstInFewWrites(t *testing.T) {
	long.Test(t)
	const subscribers, records, recordsPerWrite, topic = 1000, 200, 4, "news"
	at := ports.Free(t, 6)
	leader := process.Start(t, process.Args("--node-id", "1", "--peer", at[0], "--nats-routes", at[1], "--nats", at[2]))
	producer, err := franz.NewClient(kgo.SeedBrokers(leader.Bootstrap), kgo.DefaultProduceTopic(topic), kgo.ManualFlushing())
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if _, err := franz.CreateTopic(t.Context(), producer, 1, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	other := process.Start(t, process.Args("--node-id", "2", "--peer", at[3], "--nats-routes", at[4], "--nats", at[5], "--seeds", at[0]))
	produce := func(count int, value string) {
		for range count {
			producer.Produce(t.Context(), kgo.StringRecord(value), nil)
		}
		if err := producer.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	var crowd []*rawTail
	for range subscribers {
		crowd = append(crowd, openRawTail(t, at[5], topic))
	}
	poll.NoError(t, func() error {
		produce(1, "begun")
		return crowd[0].await("begun", 1, time.Second)
	})

	before, value := writesOf(t, other), strings.Repeat("x", 1000)
	produce(records, value)
	failures := make([]error, subscribers)
	var reading sync.WaitGroup
	for i, tail := range crowd {
		reading.Go(func() { failures[i] = tail.await(value, records, bystanderDeadline) })
	}
	reading.Wait()
	if err := errors.Join(failures...); err != nil {
		t.Fatalf("%.300v", err)
	}
	got, most := writesOf(t, other)-before, subscribers*records/recordsPerWrite
	t.Logf("%d writes, of at most %d", got, most)
	if got > most {
		t.Errorf("got %d writes for %d records to %d subscribers, want at most %d", got, records, subscribers, most)
	}
}

// rawTail is a subscriber that costs less than one of a client library.
type rawTail struct {
	net.Conn
	lines *bufio.Reader
}

func openRawTail(t *testing.T, address, topic string) *rawTail {
	conn, err := net.DialTimeout("tcp", address, bystanderDeadline)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	tail := &rawTail{conn, bufio.NewReaderSize(conn, 32<<10)}
	fmt.Fprintf(conn, "CONNECT {\"verbose\":false}\r\nSUB %s 1\r\nPING\r\n", protocol.TailSubject(topic))
	if err := tail.await("PONG", 1, bystanderDeadline); err != nil {
		t.Fatal(err)
	}
	return tail
}

// await reads until a line has come that many times.
func (r *rawTail) await(line string, count int, limit time.Duration) error {
	_ = r.SetReadDeadline(time.Now().Add(limit)) // fails only if the reads do
	for got := 0; got < count; {
		next, err := r.lines.ReadSlice('\n')
		if err != nil {
			return fmt.Errorf("got %d times %.10q, want %d: %w", got, line, count, err)
		}
		switch string(bytes.TrimSpace(next)) {
		case line:
			got++
		case "PING":
			fmt.Fprint(r, "PONG\r\n")
		}
	}
	return nil
}

// writesOf returns the number of system calls with which a node has written.
func writesOf(t *testing.T, n *process.Node) (count int) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.Pid()))
	if err != nil {
		t.Skipf("the system does not count a process's writes: %v", err)
	}
	_, rest, _ := strings.Cut(string(text), "syscw:")
	if _, err := fmt.Sscan(rest, &count); err != nil {
		t.Fatalf("reading the count of writes: %v", err)
	}
	return count
}
