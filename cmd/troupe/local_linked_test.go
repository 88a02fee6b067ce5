package main

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/demo"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/long"
)

// portsOfWest is how far the ports of west are above those of east.
const portsOfWest = 10

// rehearsal is `troupe local --linked`, and what it has printed.
type rehearsal struct {
	*town
	shown, toPaste      []string
	source, target, dir string
}

func startRehearsal(t *testing.T, args ...string) *rehearsal {
	t.Helper()
	r := &rehearsal{town: localTown(t, append([]string{"--linked"}, args...)...)}
	var ready string
	r.shown, ready = r.until("ready ")
	m := regexp.MustCompile(`^ready bootstrap=(\S+) target=(\S+) data=(.+)$`).FindStringSubmatch(ready)
	if m == nil {
		t.Fatalf("got %q, want the addresses of both clusters, and the directory", ready)
	}
	r.source, r.target, r.dir = m[1], m[2], m[3]
	for _, line := range r.shown {
		if strings.HasPrefix(line, "     ") {
			r.toPaste = append(r.toPaste, line)
		}
	}
	return r
}

// paste runs the next printed commands, one for each pattern that its output must match.
func (r *rehearsal) paste(wants ...string) {
	r.t.Helper()
	for _, want := range wants {
		if len(r.toPaste) == 0 {
			r.t.Fatalf("got no more commands in %q, want one that prints %s", r.shown, want)
		}
		out, err := exec.Command("sh", "-c", r.toPaste[0]).CombinedOutput()
		if err != nil || !regexp.MustCompile(want).Match(out) {
			r.t.Fatalf("%s: got %v and\n%s\nwant a match of %s", r.toPaste[0], err, out, want)
		}
		r.toPaste = r.toPaste[1:]
	}
}

func (r *rehearsal) stop() {
	r.t.Helper()
	r.cmd.Process.Signal(syscall.SIGINT)
	for range r.lines {
	}
	if err := r.cmd.Wait(); err != nil {
		r.t.Errorf("after an interrupt: got %v, want exit code 0", err)
	}
}

// rehearsed is what the commands print from the switchover on.
var rehearsed = []string{"writes were paused", "^$", "open to producers: .*orders", "^$", "produced 1 record", "orders-unreplicated-"}

func TestLinkedClustersRehearseWithThePrintedCommands(t *testing.T) {
	long.Test(t)
	t.Parallel()
	r := startRehearsal(t, "--nodes", "1", "--data", t.TempDir(), "--port", strconv.Itoa(freePort(t, portsOfWest)))
	if got := runShell(t, nil, "x\n", "produce", "orders", "-b", r.target); !strings.Contains(got, msg.ReadOnlyLink) {
		t.Errorf("producing to the copy: got %q, want %q", got, msg.ReadOnlyLink)
	}
	r.paste("produced 1 record", "orders +following")
	r.paste(rehearsed...)
	if len(r.toPaste) > 0 {
		t.Errorf("got the further commands %q, want none", r.toPaste)
	}
	r.stop()
}

func TestLinkedClustersKeepTheDirectionOfTheirLinkAndItsPorts(t *testing.T) {
	long.Test(t)
	t.Parallel()
	args := []string{"--nodes", "1", "--data", t.TempDir(), "--port", strconv.Itoa(freePort(t, portsOfWest))}
	first := startRehearsal(t, args...)
	first.paste("produced 1 record", "orders +following", "writes were paused", "^$")
	first.stop() // west is frozen
	second := startRehearsal(t, args...)
	if second.source != first.target || !slices.Contains(second.shown, "Link dr copies from west to east.") {
		t.Errorf("got the source %s and %q, want %s, as after the switchover", second.source, second.shown, first.target)
	}
	second.paste("produced 1 record", "orders +following", "writes were paused")
	second.stop()
	moved := localTown(t, append(args[:len(args)-2], "--linked", "--port", strconv.Itoa(freePort(t, portsOfWest)))...)
	if _, got := moved.until("troupe: "); !strings.Contains(got, "use the --port of the first run") {
		t.Errorf("on other ports: got %q, want advice on --port", got)
	}
}

func TestTheLinkedDemoContinuesAfterARehearsal(t *testing.T) {
	long.Test(t)
	t.Parallel()
	r := startRehearsal(t, "--demo", "--nodes", "1", "--port", strconv.Itoa(freePort(t, portsOfWest)))
	r.paste("payments +following")
	r.paste(rehearsed...)
	west := &runningDemo{town: r.town, bootstrap: r.target, dir: r.dir}
	shipped := committed(demo.HealthyGroup)
	west.await("offsets that are copied after the failback", west.await("offsets in west", 0, shipped)+20, shipped)
	west.await("the start offset of the queue in west", 0, func(ctx context.Context, admin *kadm.Client) (int64, error) {
		starts, _, err := overview.Positions(ctx, admin, demo.Queue)
		return starts[demo.Emails][0].At, err
	})
	west.interrupt()
}

func TestLinkedClustersRejectSecure(t *testing.T) {
	got := runShell(t, nil, "", "local", "--linked", "--secure")
	if !strings.Contains(got, "remove --secure or --linked") || !strings.HasSuffix(got, "exit 2\n") {
		t.Errorf("got %q, want exit code 2 and advice", got)
	}
}

func TestLinkedClustersDoNotStartIfAPortOfWestIsTaken(t *testing.T) {
	port, dir := freePort(t, portsOfWest), filepath.Join(t.TempDir(), "data")
	taken, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port+portsOfWest)))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	localTown(t, "--linked", "--nodes", "1", "--data", dir, "--port", strconv.Itoa(port)).until("troupe: node 1 of west did not start")
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("got the directory %s, want none", dir)
	}
}
