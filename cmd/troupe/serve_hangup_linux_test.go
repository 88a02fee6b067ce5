package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// serveInSession starts a node with SIGHUP ignored or not, and with a controlling terminal unless that is nil.
func serveInSession(t *testing.T, ignoreHangups bool, terminal *os.File, args ...string) *pipedNode {
	disposition, troupe, dir := "--default-signal=HUP", program.Troupe(t), t.TempDir()
	if ignoreHangups {
		disposition = "--ignore-signal=HUP"
	}
	cmd := exec.Command("env", append([]string{disposition, troupe, "serve", "--data", filepath.Join(dir, "data"),
		"--kafka", "127.0.0.1:0", "--http", "off", "--peer", "off", "--nats-routes", "off", "--nats", "off"}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: terminal != nil}
	if terminal != nil {
		cmd.Stdin = terminal
	}
	n := &pipedNode{Child: process.Launch(t, cmd), t: t}
	n.AwaitLog("ready kafka=")
	return n
}

func newTerminal(t *testing.T) (master, terminal *os.File) {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { master.Close() })
	number, err := unix.IoctlGetUint32(int(master.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { terminal.Close() })
	return master, terminal
}

func TestHangupRereadsCertificatesAndKeepsTheNodeRunning(t *testing.T) {
	t.Parallel()
	_, open := newTerminal(t)
	for name, terminal := range map[string]*os.File{"service": nil, "terminal": open} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			node := filepath.Join(dir, "node")
			runShell(t, nil, "", "cert", "ca", "--dir", dir)
			runShell(t, nil, "", "cert", "node", "--dir", dir, "--out", node)
			n := serveInSession(t, false, terminal, "--tls", node)
			if err := os.Remove(filepath.Join(node, "node.key")); err != nil {
				t.Fatal(err)
			}
			n.Signal(syscall.SIGHUP)
			n.AwaitLog("got SIGHUP")
			n.AwaitLog("changed certificates can't be used")
			n.stop()
			n.AwaitLog(`"cause":"terminated`)
		})
	}
}

func TestNodeStopsCleanlyWhenItsTerminalCloses(t *testing.T) {
	t.Parallel()
	for _, signalFirst := range []bool{false, true} {
		master, terminal := newTerminal(t)
		n := serveInSession(t, false, terminal)
		if signalFirst {
			n.Signal(syscall.SIGHUP)
			n.AwaitLog("got SIGHUP")
		}
		master.Close()
		n.AwaitLog("the terminal was closed")
		n.Signal(syscall.SIGHUP)
		n.wantExit(cli.ExitDone)
		n.AwaitLog(`"message":"stopped"`)
	}
}

func TestIgnoredHangupStaysIgnored(t *testing.T) {
	t.Parallel()
	master, terminal := newTerminal(t)
	n := serveInSession(t, true, terminal)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Pid()))
	_, mask, _ := strings.Cut(string(status), "SigIgn:")
	var ignored uint64
	fmt.Sscanf(mask, "%x", &ignored)
	if ignored&(1<<(syscall.SIGHUP-1)) == 0 {
		t.Errorf("got the ignored signals %#x (%v), want SIGHUP among them", ignored, err)
	}
	master.Close()
	n.stop()
	n.AwaitLog(`"cause":"terminated`)
}
