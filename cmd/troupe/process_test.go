package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// child is a node in a process of its own.
type child struct {
	*process.Child
	ready string // the ready line
}

// spawn starts `troupe serve` on dir and waits for its ready line.
func spawn(t testing.TB, dir string, args ...string) *child {
	t.Helper()
	c := launch(t, dir, args...)
	var err error
	if c.ready, err = c.AwaitReady(); err != nil {
		t.Fatal(err)
	}
	return c
}

func launch(t testing.TB, dir string, args ...string) *child {
	t.Helper()
	args = append([]string{"serve", "--data", dir, "--kafka", "127.0.0.1:0", "--http", "off", "--peer", "off", "--nats-routes", "off",
		"--nats", "off", "--log-format", "json"}, args...)
	c := &child{Child: process.New(t, "the node")}
	if err := c.Start(exec.Command(program.Troupe(t), args...)); err != nil {
		t.Fatal(err)
	}
	return c
}

// addr is the address of the child's Kafka listener.
func (c *child) addr() string {
	addr, _, _ := strings.Cut(strings.TrimPrefix(c.ready, "ready kafka="), " ")
	return addr
}

func (c *child) client(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	k, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.addr()), kgo.RetryTimeout(hangAfter), kgo.AlwaysRetryEOF()},
		opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return k
}

func TestAcknowledgedRecordsSurviveAKill(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	c := spawn(t, dir)
	if _, err := kadm.NewClient(c.client(t)).CreateTopic(context.Background(), 1, -1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	working, stop := context.WithCancel(context.Background())
	producer := c.client(t, kgo.DefaultProduceTopic("orders"))
	var mu sync.Mutex
	acknowledged := map[int64]string{}
	enough := make(chan struct{})
	var once sync.Once
	go func() {
		for i := 0; working.Err() == nil; i++ {
			producer.Produce(working, kgo.StringRecord(fmt.Sprint(i)), func(r *kgo.Record, err error) {
				mu.Lock()
				defer mu.Unlock()
				if err == nil && working.Err() == nil {
					acknowledged[r.Offset] = string(r.Value)
				}
				if len(acknowledged) >= 2000 {
					once.Do(func() { close(enough) })
				}
			})
		}
	}()
	<-enough
	c.Signal(syscall.SIGKILL)
	// What is still in flight has an unknown outcome, so that the client would wait for its broker for ever.
	stop()
	mu.Lock()
	defer mu.Unlock()
	c.Kill()
	c = spawn(t, dir)
	consumer := c.client(t, kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	for len(acknowledged) > 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d acknowledged records missing: %v", len(acknowledged), err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if want, ok := acknowledged[r.Offset]; ok && want != string(r.Value) {
				t.Errorf("offset %d holds %s, acknowledged was %s", r.Offset, r.Value, want)
			}
			delete(acknowledged, r.Offset)
		})
	}
}

func TestOneProcessPerDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	first := spawn(t, dir)
	second := launch(t, dir)
	if code := second.ExitCode(); code != cli.ExitFailed || !strings.Contains(second.Log(), "in use by another process") {
		t.Errorf("the second process: exit code %d, %s", code, second.Log())
	}
	first.Signal(syscall.SIGTERM)
	if code := first.ExitCode(); code != cli.ExitDone {
		t.Errorf("the first process, stopped: exit code %d", code)
	}
	other := launch(t, dir, "--node-id", "2")
	if code := other.ExitCode(); code != cli.ExitFailed || !strings.Contains(other.Log(), "--node-id 1") {
		t.Errorf("another node: exit code %d, %s", code, other.Log())
	}
}

func TestSignalsStopCleanly(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		c := spawn(t, filepath.Join(t.TempDir(), "data dir"))
		if want := `ready kafka=` + c.addr() + ` data="`; !strings.HasPrefix(c.ready, want) {
			t.Errorf("ready line %q, want it to begin with %q", c.ready, want)
		}
		c.Signal(sig)
		code, rest := c.ExitCode(), strings.TrimPrefix(c.Output(), c.ready+"\n")
		if code != cli.ExitDone || len(rest) > 0 {
			t.Errorf("%v: exit code %d, and on standard output %q", sig, code, rest)
		}
		if !strings.Contains(c.Log(), `"message":"stopped"`) {
			t.Errorf("%v: the log does not say that it stopped: %s", sig, c.Log())
		}
	}
}

// BenchmarkStart measures what a user waits for on an empty directory: from exec to the first answer. The promise is
// 0.3 s.
func BenchmarkStart(b *testing.B) {
	for b.Loop() {
		c := spawn(b, filepath.Join(b.TempDir(), "data"))
		if err := c.client(b).Ping(context.Background()); err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		c.Kill()
		b.StartTimer()
	}
}
