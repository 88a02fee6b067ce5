package main

import (
	"net"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

func TestServiceManagerIsNotifiedWhenTheNodeServesAndStops(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "notify")
	manager, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	c := spawn(t, t.TempDir())
	expectState(t, manager, "READY=1")
	conn, err := net.Dial("tcp", c.addr())
	if err != nil {
		t.Fatalf("clients can't connect although the node is ready: %v", err)
	}
	conn.Close()
	if err := c.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	expectState(t, manager, "STOPPING=1")
	expectState(t, manager, "EXTEND_TIMEOUT_USEC=40001000") // with the one replica of the metadata log
	if code := c.ExitCode(); code != cli.ExitDone {
		t.Errorf("got exit code %d, want %d", code, cli.ExitDone)
	}
}

func TestNodeServesWithoutItsServiceManager(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", filepath.Join(t.TempDir(), "gone"))
	spawn(t, t.TempDir())
}

func expectState(t *testing.T, manager net.PacketConn, want string) {
	t.Helper()
	if err := manager.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	text := make([]byte, 100)
	n, _, err := manager.ReadFrom(text)
	if err != nil {
		t.Fatalf("waiting for %s: %v", want, err)
	}
	if got := string(text[:n]); got != want {
		t.Fatalf("got state %q, want %q", got, want)
	}
}
