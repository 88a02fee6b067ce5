//go:build e2e

package mixed

import (
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// patience is a time that only a hang reaches. A node waits up to ten seconds for a coordinator before it responds.
const patience = 2 * time.Minute

// beforeSessionEnds is less than a member's default session timeout, after which its partitions move in any case.
const beforeSessionEnds = 40 * time.Second

// testCluster is a cluster with a client for each protocol.
type testCluster struct {
	*testing.T
	*cluster.Cluster
	kafka *kgo.Client
	adm   *kadm.Client
}

func newTestCluster(t *testing.T, opts ...cluster.Option) *testCluster {
	// Members hear of a rebalance when they beat.
	c := cluster.Start(t, append([]cluster.Option{
		cluster.Set("group.consumer.min.heartbeat.interval.ms", "200"), cluster.Set("group.consumer.heartbeat.interval.ms", "200"),
		cluster.Set("offsets.topic.num.partitions", "6"),
	}, opts...)...)
	client, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &testCluster{T: t, Cluster: c, kafka: client, adm: kadm.NewClient(client)}
}

func (h *testCluster) topic(name string, partitions int32, replicas int16) {
	h.Helper()
	if _, err := h.adm.CreateTopic(h.Context(), partitions, replicas, nil, name); err != nil {
		h.Fatal(err)
	}
}

// produce writes n records to a partition over Kafka's protocol. Their values are first, first+1 and so on.
func (h *testCluster) produce(topic string, partition int32, first, n int) {
	h.Helper()
	var all []*kgo.Record
	for i := range n {
		all = append(all, &kgo.Record{
			Topic: topic, Partition: partition, Key: []byte("k" + strconv.Itoa(first+i)), Value: []byte(strconv.Itoa(first + i)),
			Headers: []kgo.RecordHeader{{Key: "origin", Value: []byte("kafka")}, {Key: "raw", Value: []byte{0, 1, 2}}},
		})
	}
	if err := h.kafka.ProduceSync(h.Context(), all...).FirstErr(); err != nil {
		h.Fatal(err)
	}
}

// connect returns a NATS client of the given nodes.
func (h *testCluster) connect(urls string) *nats.Conn {
	h.Helper()
	conn, err := nats.Connect(urls, nats.Timeout(patience), nats.ReconnectWait(20*time.Millisecond), nats.MaxReconnects(-1),
		nats.DontRandomize())
	if err != nil {
		h.Fatal(err)
	}
	h.Cleanup(conn.Close)
	return conn
}

// ask sends a request and returns the messages up to the status. It retries, as the leader of a new topic subscribes a
// moment after the topic is created.
func ask[S any](t testing.TB, conn *nats.Conn, subject string, body any) (messages []*nats.Msg, status S) {
	t.Helper()
	messages, status, err := tryAsk[S](conn, subject, body, patience)
	for late := time.Now().Add(patience); len(messages) == 0 && again(err) && time.Now().Before(late); {
		time.Sleep(20 * time.Millisecond)
		messages, status, err = tryAsk[S](conn, subject, body, patience)
	}
	if err != nil {
		t.Fatalf("%s: %v", subject, err)
	}
	return messages, status
}

// again reports whether to retry the request, because the partition or the group has no leader at the moment.
func again(err error) bool {
	var said *model.Error
	return errors.Is(err, nats.ErrNoResponders) || errors.As(err, &said) && said.Retriable
}

// errorOf returns the error of a response, or nil.
func errorOf(m *nats.Msg) error {
	if name := m.Header.Get(protocol.ErrorName); name != "" {
		return protocol.ParseError(name, m.Data)
	}
	return nil
}

func tryAsk[S any](conn *nats.Conn, subject string, body any, within time.Duration) (messages []*nats.Msg, status S, err error) {
	inbox := nats.NewInbox()
	sub, err := conn.SubscribeSync(inbox)
	if err != nil {
		return nil, status, err
	}
	defer sub.Unsubscribe()
	text, err := json.Marshal(body)
	if err != nil {
		return nil, status, err
	}
	if err := conn.PublishRequest(subject, inbox, text); err != nil {
		return nil, status, err
	}
	for {
		m, err := sub.NextMsg(within)
		if err != nil {
			return messages, status, err
		}
		if m.Header.Get("Status") == "503" {
			return messages, status, nats.ErrNoResponders
		}
		if m.Header.Get(protocol.StatusHeader) == "" {
			messages = append(messages, m)
			continue
		}
		if err := errorOf(m); err != nil {
			return messages, status, err
		}
		return messages, status, json.Unmarshal(m.Data, &status)
	}
}

func values(messages []*nats.Msg) string {
	var all []string
	for _, m := range messages {
		all = append(all, string(m.Data))
	}
	return strings.Join(all, " ")
}

func number(n int64) *int64 { return &n }

// A client reads the same records through any node, wherever the leader is.
func TestAnyNodeServesFetches(t *testing.T) {
	t.Parallel()
	h := newTestCluster(t)
	h.topic("fetched.twice", 1, 3)
	h.produce("fetched.twice", 0, 0, 5)
	for _, n := range h.All() {
		conn := h.connect("nats://" + n.NATS)
		got, status := ask[model.FetchStatus](t, conn, protocol.FetchSubject("fetched.twice", 0),
			model.FetchRequest{Start: model.Start{Offset: number(1)}, MaxRecords: 3})
		if values(got) != "1 2 3" || status.Next != 4 || status.HighWatermark != 5 || status.Messages != 3 {
			t.Fatalf("node %d: %s, %+v", n.ID, values(got), status)
		}
		m := got[0]
		if m.Header.Get(protocol.Key) != "k1" || m.Header.Get("origin") != "kafka" || m.Header.Get(protocol.OffsetHeader) != "1" ||
			m.Header.Get(protocol.EncodedHeader) != "cmF3 AAEC" || m.Header.Get(protocol.TopicHeader) != "fetched.twice" {
			t.Fatalf("node %d: %v", n.ID, m.Header)
		}
	}
	conn := h.connect(h.NATS())
	if _, _, err := tryAsk[model.FetchStatus](conn, protocol.LeaderFetchSubject("fetched.twice", 1), model.FetchRequest{},
		patience); err != nats.ErrNoResponders {
		t.Errorf("the leader of a partition that is not there: %v", err)
	}
}

// A waiting fetch is answered when a record arrives, also if another node leads the partition.
func TestWaitingFetchIsAnsweredByNewRecords(t *testing.T) {
	h := newTestCluster(t)
	h.topic("slow", 1, 3)
	for i, n := range h.All() {
		conn := h.connect("nats://" + n.NATS)
		inbox := conn.NewInbox()
		sub, err := conn.SubscribeSync(inbox)
		if err != nil {
			t.Fatal(err)
		}
		fetch := func() {
			err := conn.PublishRequest(protocol.FetchSubject("slow", 0), inbox, []byte(`{"from":"latest","wait_ms":60000}`))
			if err := errors.Join(err, conn.FlushTimeout(patience)); err != nil {
				t.Fatal(err)
			}
		}
		fetch()
		// The fetch may arrive after this record and begin behind it, so the test continues to write.
		for first, timesOut := i*1000, time.Now().Add(50*time.Second); ; first++ {
			h.produce("slow", 0, first, 1)
			m, err := sub.NextMsg(100 * time.Millisecond)
			if err == nil && again(errorOf(m)) { // the node has not heard yet of a new topic, or of its leader
				time.Sleep(100 * time.Millisecond)
				fetch()
			} else if err == nil {
				if !strings.HasPrefix(string(m.Data), strconv.Itoa(first/1000)) && first >= 1000 {
					t.Fatalf("node %d: %s after %d was written", n.ID, m.Data, first)
				}
				break
			}
			if time.Now().After(timesOut) {
				t.Fatalf("node %d: got nothing before the end of the fetch's wait, want a record", n.ID)
			}
		}
	}
}

// A group has a NATS client and a Kafka client. Each record is read once, and either continues from the other's
// committed offsets.
func TestGroupUsesBothProtocols(t *testing.T) {
	t.Parallel()
	for _, protocolOf := range []string{"classic", "consumer"} {
		t.Run(protocolOf, func(t *testing.T) {
			t.Parallel()
			oneGroup(t, protocolOf == "consumer")
		})
	}
}

func oneGroup(t *testing.T, next bool) {
	h := newTestCluster(t)
	const partitions, each = 6, 20
	h.topic("shared", partitions, 3)
	for p := range int32(partitions) {
		h.produce("shared", p, int(p)*1000, each)
	}
	conn := h.connect(h.NATS())
	subject := protocol.GroupSubject("both protocols", protocol.VerbPull)
	seen := map[string]int{}
	pull := model.PullRequest{
		Membership: model.Membership{Member: "n", Topics: []string{"shared"}, Reset: "earliest"}, Batch: 7, WaitMillis: 500,
	}
	round := func() model.Status {
		got, status := ask[model.Status](t, conn, subject, pull)
		var done []model.Position
		for _, m := range got {
			seen[string(m.Data)]++
			p, _ := strconv.Atoi(m.Header.Get(protocol.PartitionHeader))
			o, _ := strconv.ParseInt(m.Header.Get(protocol.NextHeader), 10, 64)
			done = append(done, model.Position{Topic: "shared", Partition: int32(p), Offset: o})
		}
		if len(done) > 0 {
			ask[model.OffsetsAnswer](t, conn, protocol.GroupSubject("both protocols", protocol.VerbCommit),
				model.CommitRequest{Member: "n", Offsets: done})
		}
		return status
	}
	for len(seen) < partitions*each {
		round()
	}
	for v, n := range seen {
		if n != 1 {
			t.Errorf("record %s came %d times", v, n)
		}
	}
	// A Kafka client joins, gets some partitions, and continues from the offsets that the NATS client has committed.
	opts := []kgo.Opt{kgo.SeedBrokers(h.Bootstrap()...), kgo.ConsumerGroup("both protocols"), kgo.ConsumeTopics("shared"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxWait(100 * time.Millisecond), kgo.HeartbeatInterval(200 * time.Millisecond)}
	if next {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	kafka, err := franz.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	polled := make(chan string, 1000)
	go func() {
		for {
			fetches := kafka.PollFetches(t.Context())
			if fetches.IsClientClosed() || t.Context().Err() != nil {
				return
			}
			fetches.EachRecord(func(r *kgo.Record) { polled <- string(r.Value) })
		}
	}()
	share := 0
	for deadline := time.Now().Add(patience); share != partitions/2; {
		share = count(round().Assignment)
		if time.Now().After(deadline) {
			t.Fatalf("the NATS client still has %d partitions", share)
		}
	}
	for p := range int32(partitions) {
		h.produce("shared", p, int(p)*1000+500, each)
	}
	again := map[string]int{}
	for deadline := time.Now().Add(patience); len(again) < partitions*each; {
		clear(seen)
		round()
		for v, n := range seen {
			again[v] += n
		}
		for len(polled) > 0 {
			again[<-polled]++
		}
		if time.Now().After(deadline) {
			t.Fatalf("only %d of %d records came", len(again), partitions*each)
		}
	}
	for v, n := range again {
		if at, _ := strconv.Atoi(v); n != 1 || at%1000 < 500 {
			t.Errorf("record %s came %d times", v, n)
		}
	}
	// It leaves, and the NATS client gets all partitions again.
	kafka.Close()
	for deadline := time.Now().Add(beforeSessionEnds); count(round().Assignment) != partitions; {
		if time.Now().After(deadline) {
			t.Fatal("the NATS client does not get back what the Kafka client had")
		}
	}
	_, d := ask[model.Description](t, conn, protocol.GroupSubject("both protocols", protocol.VerbDescribe), struct{}{})
	if d.State != "Stable" || len(d.Members) != 1 || d.Members[0].Member != "n" || len(d.Offsets) != partitions {
		t.Errorf("described as %+v", d)
	}
}

func count(all []model.Partitions) (n int) {
	for _, t := range all {
		n += len(t.Partitions)
	}
	return n
}

// knock produces to a partition until its leader, which may be another node, has learned of the subscription to its
// tail.
func knock(t *testing.T, h *testCluster, tail *nats.Subscription, topic string, partition int32) {
	t.Helper()
	for range 100 {
		h.produce(topic, partition, 1, 1)
		for {
			m, err := tail.NextMsg(300 * time.Millisecond)
			if err != nil {
				break
			}
			if m.Header.Get(protocol.PartitionHeader) == strconv.Itoa(int(partition)) {
				return
			}
		}
	}
	t.Fatalf("the tail got no message of partition %d", partition)
}

// A tail delivers the records that are committed after the subscription, also after a leader change.
func TestTailDeliversRecordsCommittedAfterSubscribing(t *testing.T) {
	t.Parallel()
	h := newTestCluster(t)
	h.topic("tail", 3, 3)
	h.produce("tail", 0, 0, 3)
	conn := h.connect(h.NATS())
	sub, err := conn.SubscribeSync(protocol.TailSubject("tail"))
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	for p := range int32(3) {
		knock(t, h, sub, "tail", p)
	}
	var want, got []string
	for p := range int32(3) {
		h.produce("tail", p, 100*int(p+1), 10)
		for i := range 10 {
			want = append(want, strconv.Itoa(100*int(p+1)+i))
		}
	}
	for len(got) < len(want) {
		m, err := sub.NextMsg(patience)
		if err != nil {
			t.Fatalf("after %d: %v", len(got), err)
		}
		if v := string(m.Data); len(v) == 3 { // the subscription may include messages from just before
			got = append(got, v)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("heard %v", got)
	}
}
