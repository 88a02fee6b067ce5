//troupe:norace

package top

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// world has the monitors of two nodes in virtual time, and a topic with four partitions.
type world struct {
	*testing.T
	clock   *clock.Virtual
	nodes   [2]*activity.Monitor
	traffic [2][]msg.PartitionTraffic
	missing []msg.NodeID
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, clock: clock.NewVirtual(time.Unix(1e9, 0))}
	for i := range w.nodes {
		w.nodes[i] = activity.New(activity.Options{Clock: w.clock, Partitions: func() (taken []msg.PartitionTraffic) {
			taken, w.traffic[i] = w.traffic[i], nil
			return taken
		}})
		w.nodes[i].Report()
	}
	return w
}

// run calls step 20 times a second for a whole window, and returns the snapshot.
func (w *world) run(step func(w *world, i int)) *Snapshot {
	for i := range 20 * activity.Window {
		step(w, i)
		w.clock.Advance(50 * time.Millisecond)
	}
	topic := &metadata.Topic{Name: "orders"}
	topic.Partitions = slices.Grow(topic.Partitions, 4)[:4]
	all := newSum(func(msg.TopicID) (*metadata.Topic, bool) { return topic, true })
	all.missing = w.missing
	for i, n := range w.nodes {
		var r activity.Report
		if text := n.Report(); json.Unmarshal(text, &r) != nil || len(text) > 2<<20 {
			w.Fatalf("got a report of %d bytes, want valid JSON of at most 2 MiB", len(text))
		}
		all.add(msg.NodeID(i+1), &r)
	}
	return all.snapshot(Query{"records", maxRows})
}

func named(id ...any) activity.Client {
	return activity.Client{Protocol: activity.Kafka, User: "ann", Address: netip.MustParseAddr("192.0.2.1"), ID: fmt.Sprint(id...)}
}

// produce opens a connection to the first node, after the producer has got its id from the second.
func (w *world) produce(c activity.Client, producerIDs, records int) *activity.Connection {
	w.nodes[1].Client(c).Add(activity.Producers, producerIDs)
	var conn activity.Connection
	conn.Use(w.nodes[0], c).Produced(msg.TopicPartition{}, 1, records)
	conn.Carried(records)
	return &conn
}

func (w *world) append(from string, partition int, bytes, keyed int64) {
	id, node := msg.TopicPartition{Partition: int32(partition)}, partition%2
	w.nodes[node].Client(named(from)).Produced(id, 1, 10)
	w.traffic[node] = append(w.traffic[node], msg.PartitionTraffic{ID: id, BytesIn: bytes, RecordsIn: 10, Keyed: keyed})
}

func (w *world) commit(offsets ...int) {
	var all []msg.CommittedOffset
	for p, o := range offsets {
		all = append(all, msg.CommittedOffset{Topic: "orders", Partition: int32(p), Offset: int64(o)})
	}
	w.nodes[0].Client(named("app")).Committed("billing", all)
}

// publishBriefly is a NATS connection to the first node, whose records the second appends.
func (w *world) publishBriefly(i, records int) {
	w.nodes[0].Claim(activity.InboxOf(fmt.Appendf(nil, "_INBOX.%d.*", i)), new(named("app"))).Add(activity.SingleUses, 1)
	w.nodes[1].Sender(fmt.Appendf(nil, "_INBOX.login-1.a._INBOX.%d.r", i)).Produced(msg.TopicPartition{}, 1, records)
}

var behaviours = []struct {
	name, want string
	step       func(w *world, i int)
}{
	{"a producer per record", "producer-per-record app", func(w *world, _ int) { w.produce(named("app"), 1, 1).Close() }},
	{"with random ids", "producer-per-record app-*", func(w *world, i int) { w.produce(named("app-f", i, "e"), 1, 1).Close() }},
	{"never closed", "producer-per-record producer-*", func(w *world, i int) { w.produce(named("producer-", i), 1, 1) }},
	{"a connection per record", "connection-per-record app", func(w *world, _ int) { w.produce(named("app"), 0, 1).Close() }},
	{"beside a namesake", "connection-per-record app", func(w *world, _ int) {
		w.produce(named("app"), 0, 1).Close()
		w.produce(named("app"), 0, 1000)
	}},
	{"over NATS", "connection-per-record app", func(w *world, i int) { w.publishBriefly(i, 1) }},
	{"more inboxes than fit", "connection-per-record app", func(w *world, i int) {
		for j := range 200 {
			w.publishBriefly(200*i+j, 1)
		}
	}},
	{"short jobs", "", func(w *world, _ int) { w.produce(named("app"), 1, 100).Close() }},
	{"short jobs over NATS", "", func(w *world, i int) { w.publishBriefly(i, 100) }},
	{"a fleet starts", "", func(w *world, i int) { w.produce(named("app-", i), 1, 1) }},
	{"a burst", "", func(w *world, i int) {
		if i < 50 {
			w.produce(named("app"), 1, 1).Close()
		}
	}},
	{"a commit per record", "commit-per-record app", func(w *world, i int) { w.commit(i/2, (i+1)/2, 7) }},
	{"a trickle", "", func(w *world, i int) {
		if i%4 == 0 {
			w.commit(i / 4)
		}
	}},
	{"as fast as a slow cluster allows", "commit-per-record app", func(w *world, i int) {
		if i%4 == 0 {
			w.nodes[0].Read(w.clock.Now().Add(-time.Second))
			w.commit(i / 4)
		}
	}},
	{"a commit per batch", "", func(w *world, i int) { w.commit(i, i, i) }},
	{"commits without progress", "", func(w *world, _ int) { w.commit(1) }},
	{"a hot key", "hot-partition app", func(w *world, i int) {
		w.append("app", 1, 1000, 10)
		w.append("other", i%4, 100, 10)
	}},
	{"a flood without keys", "hot-partition app", func(w *world, _ int) { w.append("app", 1, 20<<10, 0) }},
	{"a sticky partitioner", "", func(w *world, _ int) { w.append("app", 1, 600, 0) }},
	{"even load", "", func(w *world, i int) { w.append("app", i%4, 1<<20, 10) }},
	{"a silent node may have the rest", "", func(w *world, _ int) {
		w.missing = []msg.NodeID{3}
		w.append("app", 1, 1<<20, 10)
	}},
}

func TestMistakesAreNamedWithinAWindowAndTheirLookalikesAreNot(t *testing.T) {
	for _, b := range behaviours {
		var got []string
		for _, f := range newWorld(t).run(b.step).Findings {
			got = append(got, f.Kind, f.Client.ID)
		}
		if strings.Join(got, " ") != b.want {
			t.Errorf("%s: got %q, want %q", b.name, got, b.want)
		}
	}
}

func TestRatesOfNodesAddUpAndEndWithTheirClients(t *testing.T) {
	w := newWorld(t)
	s := w.run(func(w *world, i int) { w.append("app", i%4, 100, 0) })
	if want := (Usage{RecordsIn: 200, BatchRecords: 10}); !s.Ready || len(s.Clients) != 1 || s.Users[0].Usage != want ||
		s.Topics[0].BytesIn != 2000 || len(s.Partitions) != 4 {
		t.Errorf("got %+v, want one client with %+v, and 2000 bytes/s in 4 partitions", s, want)
	}
	if s := w.run(func(*world, int) {}); len(s.Clients)+len(s.Topics) > 0 {
		t.Errorf("after a quiet window: got %+v, want no rows", s)
	}
	w.clock.Advance(61 * time.Second)
	if _, ticks := w.clock.Next(); ticks || w.nodes[0].Measuring() {
		t.Error("got a measurement a minute after the last report, want none")
	}
}

func TestSlowRequestsAreSplitByWhatTheyWaitedFor(t *testing.T) {
	s := newWorld(t).run(func(w *world, i int) {
		ago := func(ms time.Duration) time.Time { return w.clock.Now().Add(-ms * time.Millisecond) }
		w.nodes[0].Appended(&msg.Append{ProposedAt: ago(500).UnixMilli(), SyncedAt: ago(300).UnixMilli()}, ago(600))
		w.nodes[0].Appended(&msg.Append{}, ago(99))
		if i < 5 { // pipelined requests learn of the same pause
			w.nodes[1].Client(named("app")).Throttled(w.clock.Now(), 2*time.Second)
		}
	})
	want := []SlowNode{{Node: 1, Requests: 20, Queue: 100, Disk: 200, Replication: 300}, {Node: 2, Requests: 1, Quota: 2000}}
	if !slices.Equal(s.Slow, want) || s.Clients[0].Throttled != 0.44 {
		t.Errorf("got %+v and %+v, want %+v and a client that was throttled for 2.2 of 5 s", s.Slow, s.Clients, want)
	}
}

func TestInventedNamesAreBoundedAndHideNoOtherUser(t *testing.T) {
	long := strings.Repeat("<", 200)
	s := newWorld(t).run(func(w *world, i int) {
		for j := range 60 {
			c := named(i, "-", j, long)
			c.Library = long
			w.nodes[0].Client(c).Add(activity.Requests, 1)
		}
		if i > 90 {
			w.nodes[0].Client(activity.Client{User: "bob"}).Produced(msg.TopicPartition{}, 1, 1)
		}
	})
	if s.ActiveClients > 2050 || s.Clients[0].User != "bob" {
		t.Errorf("got %d clients, the first %+v; want at most 2050, and bob first", s.ActiveClients, s.Clients[0])
	}
}

func TestCountingAllocatesNothing(t *testing.T) {
	w, app, reply, offsets := newWorld(t), named("app"), []byte("_INBOX.a.1"), []msg.CommittedOffset{{Topic: "orders"}}
	var conn activity.Connection
	m := w.nodes[0]
	if got := testing.AllocsPerRun(100, func() {
		conn.Use(m, app).Produced(msg.TopicPartition{}, 1, 1)
		m.Sender(reply).Add(activity.Errors, 1)
		m.Client(app).Committed("billing", offsets)
		m.Appended(&msg.Append{}, w.clock.Now().Add(-time.Second))
	}); got != 0 {
		t.Errorf("got %v allocations, want none", got)
	}
}

func TestInvalidQueriesAreRejected(t *testing.T) {
	for _, q := range []url.Values{{"rows": {"0"}}, {"rows": {"1001"}}, {"rows": {"x"}}, {"sort": {"size"}}} {
		if got, err := parseQuery(q); err == nil {
			t.Errorf("%v: got %+v, want an error", q, got)
		}
	}
}
