package sdk

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

const (
	killedTopic      = "killed"
	killedPartitions = 6
	killedPublishers = 3
	killedMembers    = 2
	killedKeys       = 10 // of each publisher
)

// Nodes are killed one after the other while publishers and group members work, over each protocol. All acknowledged
// messages are in the log, once and in order by key, and the members have handled all of them in that order.
//
// TROUPE_FAULT_MINUTES makes it longer. It runs alone: under the race detector, nodes beside saturated clusters miss their heartbeats.
func TestClientsLoseNothingWhenNodesDie(t *testing.T) {
	long.Test(t)
	for name, url := range map[string]func(*cluster.Cluster) string{
		"nats":  (*cluster.Cluster).NATS,
		"kafka": func(c *cluster.Cluster) string { return "kafka://" + strings.Join(c.Bootstrap(), ",") },
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster.Start(t, cluster.Nodes(3), cluster.Direct(), cluster.Room(0), cluster.LogLevel("warn"))
			killNodesUnderClients(t, c, url(c))
		})
	}
}

func killNodesUnderClients(t *testing.T, c *cluster.Cluster, url string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*patience+faultTime())
	defer cancel()
	l := newLedger()
	main, err := client.Connect(ctx, url, client.WithTimeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer main.Close()
	if err := main.Admin().CreateTopic(ctx, killedTopic, client.TopicConfig{Partitions: killedPartitions, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	handling, leave := context.WithCancel(ctx)
	defer leave()
	var publishers, members sync.WaitGroup
	for i := range killedPublishers {
		publishers.Go(func() { l.note(publishWhile(working, ctx, url, i, l)) })
	}
	for range killedMembers {
		members.Go(func() { l.note(handleWhile(handling, url, l)) })
	}
	l.await(t, "the first 500 messages", func() bool { return l.handled >= 500 })
	kills := killInTurn(t, c, l)
	stop()
	publishers.Wait()
	l.await(t, "everything that was acknowledged is handled", l.allHandled)
	leave()
	members.Wait()
	l.checkLog(ctx, t, main)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, wrong := range l.wrong {
		t.Error(wrong)
	}
	t.Logf("%d kills; %d acknowledged, %d handled again; longest time without any acknowledgement %v, of one partition with messages "+
		"waiting %v; longest time without any message handled %v",
		kills, len(l.acked), l.again, l.ackGap.longest.Round(time.Millisecond), l.worstPartition().Round(time.Millisecond),
		l.handleGap.longest.Round(time.Millisecond))
}

func faultTime() time.Duration {
	minutes, err := strconv.Atoi(os.Getenv("TROUPE_FAULT_MINUTES"))
	if err != nil {
		return 0
	}
	return time.Duration(minutes) * time.Minute
}

// killInTurn kills each node once, or continues for the time that TROUPE_FAULT_MINUTES sets.
func killInTurn(t *testing.T, c *cluster.Cluster, l *ledger) (kills int) {
	t.Helper()
	until := time.Now().Add(faultTime())
	for kills < 3 || time.Now().Before(until) {
		n := c.All()[kills%3]
		before := l.count()
		n.Kill()
		kills++
		l.await(t, "work goes on without a node", func() bool { return len(l.acked) >= before+300 })
		n.Start()
		before = l.count()
		l.await(t, "work goes on with it", func() bool { return len(l.acked) >= before+300 })
	}
	return kills
}

// publishWhile publishes numbered messages until working ends, and waits for their outcomes.
func publishWhile(working, ctx context.Context, url string, number int, l *ledger) error {
	c, err := client.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer c.Close()
	p := c.Publisher(client.Buffer(200_000))
	for i := 0; working.Err() == nil; i++ {
		m := client.Message{
			Topic: killedTopic, Key: fmt.Appendf(nil, "p%d-k%d", number, i%killedKeys),
			Value: fmt.Appendf(nil, "p%d-k%d %07d", number, i%killedKeys, i),
		}
		partition := client.ByKey(&m, killedPartitions)
		l.waits(partition)
		p.PublishAsync(ctx, m).Then(func(ack client.Ack, err error) { l.decided(partition, string(m.Value), ack, err) })
		if i%20 == 0 {
			time.Sleep(5 * time.Millisecond) // leaves the nodes some of the machine
		}
	}
	return p.Flush(ctx)
}

// handleWhile is a member of the group until ctx ends.
func handleWhile(ctx context.Context, url string, l *ledger) error {
	c, err := client.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Group("killed", []string{killedTopic}, client.Concurrency(4)).Run(ctx, func(_ context.Context, m client.Message) error {
		l.handle(string(m.Key), string(m.Value))
		return nil
	})
}

// gap measures the longest time between two events.
type gap struct {
	last    time.Time
	longest time.Duration
}

func (g *gap) now() {
	now := time.Now()
	if !g.last.IsZero() {
		g.longest = max(g.longest, now.Sub(g.last))
	}
	g.last = now
}

// ledger records which messages were acknowledged, and which were handled.
type ledger struct {
	mu        sync.Mutex
	changed   chan struct{} // has room for one
	acked     map[string]client.Ack
	unknown   map[string]bool   // failed, or not
	seen      map[string]int    // how often each was handled
	newest    map[string]string // by key: the greatest that was handled
	handled   int
	again     int
	wrong     []string
	ackGap    gap
	handleGap gap
	waiting   [killedPartitions]int
	since     [killedPartitions]gap
}

func newLedger() *ledger {
	return &ledger{
		changed: make(chan struct{}, 1), acked: map[string]client.Ack{}, unknown: map[string]bool{},
		seen: map[string]int{}, newest: map[string]string{},
	}
}

func (l *ledger) tell() {
	select {
	case l.changed <- struct{}{}:
	default:
	}
}

func (l *ledger) note(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.wrong = append(l.wrong, err.Error())
	}
	l.tell()
}

// waits records that a message waits for its acknowledgement.
func (l *ledger) waits(partition int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting[partition]++; l.waiting[partition] == 1 {
		l.since[partition].last = time.Now()
	}
}

func (l *ledger) decided(partition int32, value string, ack client.Ack, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting[partition]--
	if err != nil {
		l.wrong = append(l.wrong, fmt.Sprintf("publishing %s: %v", value, err))
		l.unknown[value] = true
	} else {
		l.acked[value] = ack
		l.ackGap.now()
		l.since[partition].now()
	}
	l.tell()
}

func (l *ledger) handle(key, value string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handleGap.now()
	l.handled++
	switch l.seen[value]++; {
	case l.seen[value] > 1:
		l.again++
	case value <= l.newest[key]:
		l.wrong = append(l.wrong, fmt.Sprintf("handled %s for the first time after %s", value, l.newest[key]))
	}
	l.newest[key] = max(l.newest[key], value)
	l.tell()
}

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

func (l *ledger) worstPartition() (worst time.Duration) {
	for _, g := range l.since {
		worst = max(worst, g.longest)
	}
	return worst
}

// allHandled reports whether all acknowledged messages were handled. The caller holds mu.
func (l *ledger) allHandled() bool {
	for value := range l.acked {
		if l.seen[value] == 0 {
			return false
		}
	}
	return true
}

// await waits until it is so.
func (l *ledger) await(t *testing.T, what string, so func() bool) {
	t.Helper()
	late := time.After(patience)
	for {
		l.mu.Lock()
		ok, acked, handled := so(), len(l.acked), l.handled
		l.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-l.changed:
		case <-late:
			t.Fatalf("not within %v: %s; %d messages are acknowledged, %d handled", patience, what, acked, handled)
		}
	}
}

// checkLog reads all messages, and compares them with the acknowledged ones.
func (l *ledger) checkLog(ctx context.Context, t *testing.T, c client.Client) {
	t.Helper()
	places, newest := map[string][]string{}, map[string]string{}
	for m, err := range c.Consumer(killedTopic, client.UntilEnd()).Messages(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		key, value := string(m.Key), string(m.Value)
		places[value] = append(places[value], fmt.Sprintf("%d/%d", m.Partition, m.Offset))
		if value < newest[key] {
			t.Errorf("%s lies behind %s", value, newest[key])
		}
		newest[key] = value
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for value, ack := range l.acked {
		if !slices.Contains(places[value], fmt.Sprintf("%d/%d", ack.Partition, ack.Offset)) {
			t.Errorf("%s was acknowledged at %d/%d, and lies at %v", value, ack.Partition, ack.Offset, places[value])
		}
	}
	for value, at := range places {
		if len(at) > 1 {
			t.Errorf("%s is there %d times, at %s", value, len(at), strings.Join(at, ", "))
		}
	}
}
