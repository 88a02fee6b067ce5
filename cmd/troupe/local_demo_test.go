package main

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/demo"
	"github.com/troupe/troupe/cmd/demo/revenue"
	"github.com/troupe/troupe/test/long"
)

// runningDemo is `troupe local --demo`, and what it has printed.
type runningDemo struct {
	*town
	bootstrap, console, dir string
	toPaste                 []string
}

func startDemo(t *testing.T, args ...string) *runningDemo {
	t.Helper()
	d := &runningDemo{town: localTown(t, append([]string{"--demo"}, args...)...)}
	lines, ready := d.until("ready bootstrap=")
	d.bootstrap, d.dir, _ = strings.Cut(strings.TrimPrefix(ready, "ready bootstrap="), " data=")
	for _, line := range lines {
		if url, ok := strings.CutPrefix(line, "Console: "); ok {
			d.console = url
		} else if strings.HasPrefix(line, "     ") {
			d.toPaste = append(d.toPaste, line)
		}
	}
	return d
}

type measurement func(context.Context, *kadm.Client) (int64, error)

// await returns the first result of measure that is above a number. Each attempt has a new client, since franz-go keeps sending
// OffsetFetch to a coordinator that is dead.
func (d *runningDemo) await(what string, above int64, measure measurement) int64 {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	for {
		admin, err := kadm.NewOptClient(kgo.SeedBrokers(strings.Split(d.bootstrap, ",")[0]), kgo.RequestRetries(0))
		if err != nil {
			d.t.Fatal(err)
		}
		got, err := measure(ctx, admin)
		admin.Close()
		if err == nil && got > above {
			return got
		}
		if ctx.Err() != nil {
			d.t.Fatalf("%s: got %d (%v), want more than %d", what, got, err, above)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// committed measures the sum of a group's committed offsets.
func committed(group string) measurement {
	return func(ctx context.Context, admin *kadm.Client) (sum int64, err error) {
		offsets, err := admin.FetchOffsets(ctx, group)
		offsets.Each(func(o kadm.OffsetResponse) { sum += o.At })
		return sum, err
	}
}

// heldBack measures the number of payments that a read_committed consumer can't read yet.
func heldBack(ctx context.Context, admin *kadm.Client) (int64, error) {
	end, err1 := admin.ListEndOffsets(ctx, demo.Payments)
	stable, err2 := admin.ListCommittedOffsets(ctx, demo.Payments)
	return end[demo.Payments][0].Offset - stable[demo.Payments][0].Offset, errors.Join(err1, err2, end.Error(), stable.Error())
}

// results measures the number of offsets of the application's results that are committed.
func results(ctx context.Context, admin *kadm.Client) (int64, error) {
	stable, err := admin.ListCommittedOffsets(ctx, revenue.Results.Name)
	return stable[revenue.Results.Name][0].Offset, errors.Join(err, stable.Error())
}

// interrupt presses Ctrl-C, and checks that the demo exits and removes its directory.
func (d *runningDemo) interrupt() {
	d.t.Helper()
	hang := time.AfterFunc(hangAfter, func() { d.cmd.Process.Kill() })
	defer hang.Stop()
	d.cmd.Process.Signal(syscall.SIGINT)
	for range d.lines {
	}
	if err := d.cmd.Wait(); err != nil {
		d.t.Errorf("after an interrupt: got %v, want exit code 0", err)
	}
	if _, err := os.Stat(d.dir); !errors.Is(err, fs.ErrNotExist) || d.dir == "" {
		d.t.Errorf("directory %q: got %v, want it removed", d.dir, err)
	}
}

func TestTheDemoShowsWhatItPromisesAndSurvivesAKill(t *testing.T) {
	long.Test(t)
	t.Parallel()
	d := startDemo(t, "--restart-after", "0")
	for _, path := range []string{"/", "/subjects/orders-value/versions/latest"} {
		response, err := http.Get(d.console + path)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("GET %s%s: got %v, %v, want 200", d.console, path, response, err)
		}
		response.Body.Close()
	}
	d.await("payments behind the transaction", 1, heldBack)
	d.await("results of "+revenue.Application, 0, results)
	d.await("dead letters of "+demo.Queue, 0, func(ctx context.Context, admin *kadm.Client) (int64, error) {
		ends, err := admin.ListEndOffsets(ctx, demo.DeadLetters)
		return ends[demo.DeadLetters][0].Offset, err
	})
	wants := []string{`^(\{.*"product":"\w+".*\}\n){5}$`, "verdict: group analytics", "verdict: group billing", "created orders-test", "^$"}
	if len(d.toPaste) != len(wants) {
		t.Fatalf("got the lines %q, want %d", d.toPaste, len(wants))
	}
	d.await("mentions of the transaction by "+d.toPaste[2], 0, func(ctx context.Context, _ *kadm.Client) (int64, error) {
		out, err := exec.CommandContext(ctx, "sh", "-c", d.toPaste[2]).Output()
		return int64(strings.Count(string(out), "waits for the transaction "+demo.Transaction)), err
	})
	for i, line := range d.toPaste {
		out, err := exec.Command("sh", "-c", line).CombinedOutput()
		if err != nil || !regexp.MustCompile(wants[i]).Match(out) {
			t.Errorf("%s: got %v and\n%s\nwant a match of %s", line, err, out, wants[i])
		}
	}
	d.until("node 3 died (signal: killed)")
	for _, group := range []string{demo.HealthyGroup, demo.SlowGroup} {
		d.await("offsets of "+group+" after the kill", d.await("offsets of "+group, 0, committed(group))+10, committed(group))
	}
	d.await("payments behind the transaction after the kill", d.await("payments", 0, heldBack), heldBack)
	d.interrupt()
}

func TestTheDemoOpensAnotherTransactionAfterATimeout(t *testing.T) {
	long.Test(t)
	t.Parallel()
	d := startDemo(t, "--nodes", "1", "--port", strconv.Itoa(freePort(t)), "--set", "transaction.max.timeout.ms=3000", "--set",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=100")
	firstOpen := func(ctx context.Context, admin *kadm.Client) (offset int64, err error) {
		described, err := admin.DescribeProducers(ctx, kadm.TopicsSet{demo.Payments: {0: {}}})
		described.EachProducer(func(p kadm.DescribedProducer) { offset = max(offset, p.CurrentTxnStartOffset) })
		return offset, err
	}
	first := d.await("the offset of the first transaction", 0, firstOpen)
	d.await("the offset of the next transaction", first, firstOpen)
	d.await("the offset of "+demo.BlockedGroup, first, committed(demo.BlockedGroup))
	d.interrupt()
}

func TestTheDemoRejectsFlagsThatItWouldIgnore(t *testing.T) {
	for _, flag := range []string{"--secure", "--data=" + t.TempDir()} {
		name, _, _ := strings.Cut(flag, "=")
		got := runShell(t, nil, "", "local", "--demo", flag)
		if !strings.Contains(got, "remove "+name) || !strings.HasSuffix(got, "exit 2\n") {
			t.Errorf("%s: got %q, want exit code 2 and advice", flag, got)
		}
	}
}
