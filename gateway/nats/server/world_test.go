package server

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
)

// patience is how long a test waits for what must come.
const patience = time.Minute

// logBuffer collects a server's log lines.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logBuffer) has(text string) func() bool {
	return func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return strings.Contains(l.text.String(), text)
	}
}

// node makes options for a node without listeners for clients.
func node(id msg.NodeID) Options {
	return Options{Bus: bus.Options{Node: id, Cluster: "house", Secret: "open:sesame/@", Routes: "127.0.0.1:0", Log: zerolog.Nop()}}
}

func start(t *testing.T, o Options) *NodeServer {
	t.Helper()
	b, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	b.Announce()
	return b
}

func peer(t *testing.T, b *NodeServer, routes ...string) {
	t.Helper()
	if err := b.SetPeers(routes); err != nil {
		t.Fatal(err)
	}
}

func awaitHeard(t *testing.T, by, other *NodeServer) {
	t.Helper()
	await(t, "the nodes hear each other", func() bool { return by.Heard(other.o.Bus.Node) })
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s: not within %v", what, patience)
		}
	}
}
