//go:build e2e

package streams

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/parallel"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

// With this variable, the test binary is an instance of the shop. Its arguments are a URL and the instance's name.
const instanceVariable = "TROUPE_TEST_STREAMS_INSTANCE"

func TestMain(m *testing.M) {
	if os.Getenv(instanceVariable) == "" {
		debug.SetGCPercent(400) // a simulation makes much garbage and holds little
		parallel.Main(m, 8)
		return
	}
	flag.Parse()
	if err := runInstance(flag.Arg(0), flag.Arg(1)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runInstance runs until SIGTERM.
func runInstance(url, name string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // it ends with the test's process
		os.Exit(1)
	}()
	fmt.Println("ready")
	for ctx.Err() == nil {
		c, err := client.Connect(ctx, url, client.WithLogger(slog.Default().With("instance", name)))
		if err != nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		defer c.Close()
		return streams.New(c, shop(), streams.InstanceName(name), streams.SessionTimeout(sessionTimeout)).Run(ctx)
	}
	return nil
}

// shopProcess is an instance of the shop in a child process.
type shopProcess struct {
	*process.Child
	t         *testing.T
	url, name string
}

func startProcess(t *testing.T, url, name string) *shopProcess {
	p := &shopProcess{process.New(t, "instance "+name), t, url, name}
	p.start()
	return p
}

func (p *shopProcess) start() {
	p.t.Helper()
	binary, err := os.Executable()
	must(p.t, err)
	cmd := exec.Command(binary, p.url, p.name)
	cmd.Env = append(os.Environ(), instanceVariable+"=1")
	_, err = cmd.StdinPipe()
	must(p.t, err)
	must(p.t, p.Start(cmd))
	_, err = p.AwaitReady() // it handles SIGTERM from now on
	must(p.t, err)
}

func (p *shopProcess) signal(s syscall.Signal) {
	p.t.Helper()
	must(p.t, p.Signal(s))
}

func (p *shopProcess) killAndRestart() {
	p.t.Helper()
	p.signal(syscall.SIGKILL)
	if p.ExitCode() >= 0 {
		p.t.Errorf("instance %s: got %v, want it to run until it is killed", p.name, p.Cmd.ProcessState)
	}
	p.start()
}

func (p *shopProcess) stop() {
	p.t.Helper()
	if err := p.Stop(); err != nil {
		p.t.Errorf("stopping instance %s: got %v, want no error", p.name, err)
	}
}

// business is a shop that gets orders in real time.
type business struct {
	*testing.T
	client client.Client
}

func openBusiness(t *testing.T, url string, replicas int16) business {
	c, err := client.Connect(t.Context(), url, client.WithTimeout(2*time.Minute))
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	for _, topic := range shopTopics {
		must(t, c.Admin().CreateTopic(t.Context(), topic, client.TopicConfig{Partitions: partitions, Replicas: replicas}))
	}
	return business{t, c}
}

// awaitCommit waits until the group's offsets advance.
func (b business) awaitCommit() {
	b.Helper()
	first := int64(-1)
	poll.NoError(b, func() error {
		group, err := b.client.Admin().Group(b.Context(), "shop")
		sum := int64(0)
		for _, offset := range group.Committed {
			sum += offset
		}
		if err == nil && first < 0 {
			first = sum
		} else if err == nil && sum > first {
			return nil
		}
		return errors.New("got no commit, want the shop to go on")
	})
}

// check publishes orders during the faults, and then wants each of their results once.
func (b business) check(instances []*shopProcess, faults func()) {
	m, publisher := newModel(1), b.client.Publisher(client.DeliveryTimeout(5*time.Minute))
	var published []*client.Future
	publish := func(messages []client.Message) {
		for _, message := range messages {
			published = append(published, publisher.PublishAsync(b.Context(), message))
		}
	}
	ordering, end := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ordering.Err() == nil && m.orders < 30_000; time.Sleep(50 * time.Millisecond) { // no payment is then late for its join
			publish(m.next(3))
		}
		publish(m.last())
	})
	defer running.Wait()
	defer end()
	b.awaitCommit()
	faults()
	end()
	running.Wait()
	for _, f := range published {
		_, err := f.Wait(b.Context())
		must(b.T, err)
	}
	must(b.T, m.want.await(b.Context(), b.client, shopOutputs...))
	for _, p := range instances {
		p.stop()
	}
	must(b.T, m.want.await(b.Context(), b.client, shopOutputs...))
}

func TestEachResultComesOnceWhileProcessesAreKilledAndStopped(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for name, urlOf := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Nodes(3), cluster.Room(0), cluster.LogLevel("warn"),
				cluster.Set("default.replication.factor", "3"), cluster.Set("group.initial.rebalance.delay.ms", "0"))
			b := openBusiness(t, urlOf(c), 3)
			all := []*shopProcess{startProcess(t, urlOf(c), "a"), startProcess(t, urlOf(c), "b"), startProcess(t, urlOf(c), "c")}
			b.check(all, func() {
				c.Node(1).Kill()
				b.awaitCommit()
				c.Node(1).Start()
				b.awaitCommit()
				all[0].signal(syscall.SIGSTOP)
				all[1].killAndRestart()
				time.Sleep(sessionTimeout + time.Second)
				all[0].signal(syscall.SIGCONT)
				b.awaitCommit()
				c.Node(2).Pause()
				time.Sleep(2 * time.Second)
				c.Node(2).Resume()
			})
		})
	}
}

var protocols = map[string]func(*cluster.Cluster) string{
	"nats":  (*cluster.Cluster).NATS,
	"kafka": func(c *cluster.Cluster) string { return "kafka://" + strings.Join(c.Bootstrap(), ",") },
}

func TestEachResultComesOnceWithApacheKafka(t *testing.T) {
	long.Test(t)
	t.Parallel()
	url := "kafka://" + kafka.Start(t, "group.initial.rebalance.delay.ms=0\n")
	b, a := openBusiness(t, url, 1), startProcess(t, url, "a")
	b.check([]*shopProcess{a}, func() {
		a.killAndRestart()
		b.awaitCommit()
	})
	alternateCommits(t, b.client)
	rollOutAndReset(t, b.client)
}

// alternateCommits commits transactions with and without messages, which end with different versions of EndTxn.
func alternateCommits(t *testing.T, c client.Client) {
	assigned, tp := make(chan struct{}), client.TopicPartition{Topic: "orders"}
	note := sync.OnceFunc(func() { close(assigned) })
	m, err := clientinternal.Join(t.Context(), c, "alternating", []string{tp.Topic}, client.SessionTimeout(2*time.Minute),
		client.OnAssigned(func(context.Context, []client.TopicPartition) { note() }))
	must(t, err)
	defer m.Leave()
	select {
	case <-assigned:
	case <-m.Done():
		t.Fatal(m.Err())
	}
	p := client.NewTransactionalPublisher(c, "alternating", client.TransactionTimeout(2*time.Minute))
	for n := range int64(6) {
		tx, err := p.Begin(t.Context())
		if must(t, err); n%3 == 1 {
			tx.PublishAsync(t.Context(), client.Message{Topic: "payments"})
		}
		want := map[client.TopicPartition]clientinternal.Offset{tp: {Offset: n, Metadata: fmt.Sprint("commit ", n)}}
		must(t, m.CommitWith(t.Context(), tx, want))
		var got map[client.TopicPartition]clientinternal.Offset
		poll.Until(t, "committed offsets", func() bool {
			got, err = m.Committed(t.Context(), tp)
			must(t, err)
			return len(got) > 0
		})
		if got[tp] != want[tp] {
			t.Errorf("got offsets %v, want %v", got, want)
		}
	}
}
