//go:build e2e

package mixed

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// A record that is larger than a NATS message is delivered in pieces, from any node, in both formats.
func TestLargeRecordsAreDeliveredInPieces(t *testing.T) {
	t.Parallel()
	h := newTestCluster(t)
	if _, err := h.adm.CreateTopic(t.Context(), 1, 3, map[string]*string{"max.message.bytes": ptr("8000000")}, "large"); err != nil {
		t.Fatal(err)
	}
	big := bytes.Repeat([]byte("0123456789abcdef"), 3<<20/16)
	large, err := franz.NewClient(kgo.SeedBrokers(h.Bootstrap()...), kgo.ProducerBatchMaxBytes(8_000_000),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer large.Close()
	if err := large.ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: big}, &kgo.Record{Topic: "large", Value: []byte("small")}).
		FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, n := range h.All() {
		conn := h.connect("nats://" + n.NATS)
		pull := model.PullRequest{Membership: model.Membership{Member: "m", Topics: []string{"large"}, Reset: model.FromEarliest},
			WaitMillis: 5000}
		for _, format := range []string{model.FormatRecords, model.FormatBatches} {
			pull.Format = format
			group := fmt.Sprintf("g-%d-%s", n.ID, format)
			var got []*nats.Msg
			for deadline := time.Now().Add(patience); len(got) == 0 && time.Now().Before(deadline); {
				got, _ = ask[model.Status](t, conn, protocol.GroupSubject(group, protocol.VerbPull), pull)
			}
			if whole := join(got); !bytes.Contains(whole[0], big) || len(got) < 4 {
				t.Errorf("node %d, %s: %d messages, the first of %d bytes", n.ID, format, len(got), len(whole[0]))
			}
		}
		readsLarge(t, "nats://"+n.NATS, fmt.Sprintf("sdk-%d", n.ID), big)
	}
}

// readsLarge reads the topic with the Go client, without a group and as a member of one.
func readsLarge(t *testing.T, url, group string, big []byte) {
	t.Helper()
	c, err := client.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for what, messages := range map[string]iter.Seq2[client.Message, error]{
		"a consumer": c.Consumer("large").Messages(ctx), "a member": c.Group(group, []string{"large"}).Messages(ctx),
	} {
		var got []client.Message
		for m, err := range messages {
			if err != nil {
				t.Fatal(err)
			}
			if got = append(got, m); len(got) == 2 {
				break
			}
		}
		if len(got) != 2 || !bytes.Equal(got[0].Value, big) || string(got[1].Value) != "small" {
			t.Errorf("%s at %s has read %d records", what, url, len(got))
		}
	}
}

func ptr(s string) *string { return &s }

// join joins messages that continue each other.
func join(got []*nats.Msg) (whole [][]byte) {
	whole = [][]byte{nil}
	for _, m := range got {
		last := len(whole) - 1
		whole[last] = append(whole[last], m.Data...)
		if m.Header.Get(protocol.ContinuesHeader) == "" {
			whole = append(whole, nil)
		}
	}
	return whole
}

// Invalid requests are rejected with an error, and the gateway continues to answer.
func TestInvalidRequestsAreRefused(t *testing.T) {
	t.Parallel()
	h := newTestCluster(t)
	h.topic("plain", 1, 3)
	h.produce("plain", 0, 0, 1)
	conn := h.connect(h.NATS())
	long := strings.Repeat("m", 300)
	for _, c := range []struct{ subject, body, want string }{
		{"troupe.group.nobody.describe", ``, "GROUP_ID_NOT_FOUND"},
		{"troupe.group.g.pull", `{`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{}`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{"member":"` + long + `"}`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{"member":"m"}`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{"member":"m","topics":["a b"]}`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{"member":"m","topics":["plain"],"reset":"never"}`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{"member":"m","topics":["plain"],"format":"xml"}`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{"member":"m","topics":["plain"],"batch":"x"}`, "INVALID_REQUEST"},
		{"troupe.group.g.pull", `{"member":"p","pattern":"(","wait_ms":60000}`, "INVALID_REGULAR_EXPRESSION"},
		{"troupe.group.g.push", `{"member":"m","topics":["plain"],"deliver":"troupe.plain"}`, "INVALID_REQUEST"},
		{"troupe.group.g.push", `{"member":"m","topics":["plain"],"deliver":"deliver.*"}`, "INVALID_REQUEST"},
		{"troupe.group.g.credit", `{"member":"nobody"}`, "UNKNOWN_MEMBER_ID"},
		{"troupe.group.g.seek", `{"member":"nobody"}`, "UNKNOWN_MEMBER_ID"},
		{"troupe.group.g.commit", `{"member":"nobody","offsets":[]}`, "UNKNOWN_MEMBER_ID"},
		{"troupe.group.g.dance", `{"member":"m"}`, "INVALID_REQUEST"},
		{"troupe.group.=zz.pull", `{"member":"m"}`, "INVALID_REQUEST"},
		{"troupe.group.nobody.describe", ``, "GROUP_ID_NOT_FOUND"},
		{"troupe.fetch.plain.p1", `{"from":"earliest"}`, "UNKNOWN_TOPIC_OR_PARTITION"},
		{"troupe.fetch.nothing.p0", `{"from":"earliest"}`, "UNKNOWN_TOPIC_OR_PARTITION"},
		{"troupe.fetch.plain.0", `{"from":"earliest"}`, "INVALID_TOPIC_EXCEPTION"},
		{"troupe.fetch.__consumer_offsets.p0", `{"from":"earliest"}`, "INVALID_TOPIC_EXCEPTION"},
		{"troupe.fetch.plain.p0", `{`, "INVALID_REQUEST"},
		{"troupe.fetch.plain.p0", `{}`, "INVALID_REQUEST"},
		{"troupe.fetch.plain.p0", `{"offset":99}`, "OFFSET_OUT_OF_RANGE"},
		{"troupe.fetch.plain.p0", `{"from":"somewhere"}`, "INVALID_REQUEST"},
		{"troupe.fetch.plain.p0", `{"from":"earliest","format":"xml"}`, "INVALID_REQUEST"},
		{"troupe.fetch.plain.p0", `{"from":"earliest","isolation":"committed"}`, "INVALID_REQUEST"},
	} {
		answer, err := conn.Request(c.subject, []byte(c.body), patience)
		// The node may not know the topic, its leader or the group's coordinator yet.
		for late := time.Now().Add(patience); err == nil && answer.Header.Get(protocol.ErrorName) != c.want && again(errorOf(answer)) &&
			time.Now().Before(late); {
			time.Sleep(20 * time.Millisecond)
			answer, err = conn.Request(c.subject, []byte(c.body), patience)
		}
		if err != nil || answer.Header.Get(protocol.ErrorName) != c.want || !strings.Contains(string(answer.Data), `"error":{"code":`) {
			t.Errorf("%s %s: %v, %+v", c.subject, c.body, err, answer)
		}
	}
	// Any client may commit and reset the offsets of a group without members, as Kafka's tools do.
	seek := model.SeekRequest{Positions: []model.SeekPosition{{Topic: "plain", Start: model.Start{From: model.FromLatest}},
		{Topic: "none", Start: model.Start{From: model.FromLatest}}}}
	var moved model.OffsetsAnswer
	poll.Until(t, "a seek without a retriable error", func() bool {
		_, moved = ask[model.OffsetsAnswer](t, conn, protocol.GroupSubject("idle", protocol.VerbSeek), seek)
		return len(moved.Offsets) == 0 || moved.Offsets[0].Error == nil || !moved.Offsets[0].Error.Retriable
	})
	if len(moved.Offsets) != 2 || moved.Offsets[0].Offset != 1 || moved.Offsets[0].Error != nil || moved.Offsets[1].Error == nil {
		t.Errorf("%+v", moved)
	}
	_, d := ask[model.Description](t, conn, protocol.GroupSubject("idle", protocol.VerbDescribe), nil)
	if d.State != "Empty" || len(d.Offsets) != 1 || d.Offsets[0].Offset != 1 {
		t.Errorf("%+v", d)
	}
}

// A member that pulls once and does nothing more is removed from the group after its session timeout, and another
// member gets its partitions. Other members are not delayed meanwhile.
func TestSilentMemberLosesItsPartitions(t *testing.T) {
	t.Parallel()
	h := newTestCluster(t)
	h.topic("taken", 2, 3)
	h.produce("taken", 0, 0, 1000)
	h.produce("taken", 1, 0, 1000)
	conn := h.connect(h.NATS())
	push := model.PushRequest{
		Membership: model.Membership{Member: "taker", Topics: []string{"taken"}, Reset: model.FromEarliest, SessionMillis: 2000},
		Deliver:    "deliver.taker", Credit: 10,
	}
	sub, err := conn.SubscribeSync("deliver.taker")
	if err != nil {
		t.Fatal(err)
	}
	ask[model.Status](t, conn, protocol.GroupSubject("g", protocol.VerbPush), push)
	seen := map[string]bool{}
	pull := model.PullRequest{Membership: model.Membership{Member: "worker", Topics: []string{"taken"}, Reset: model.FromEarliest},
		Batch: 500, WaitMillis: 200}
	for deadline := time.Now().Add(beforeSessionEnds); len(seen) < 2000; {
		got, status := ask[model.Status](t, conn, protocol.GroupSubject("g", protocol.VerbPull), pull)
		for _, m := range got {
			seen[m.Header.Get(protocol.PartitionHeader)+"/"+m.Header.Get(protocol.OffsetHeader)] = true
		}
		pull.After = &status.Delivery
		if time.Now().After(deadline) {
			_, group := ask[model.Description](t, conn, protocol.GroupSubject("g", protocol.VerbDescribe), nil)
			t.Fatalf("the worker was given %d records, and has %v; the group is %+v", len(seen), status.Assignment, group)
		}
	}
	records := 0
	for {
		m, err := sub.NextMsg(10 * time.Millisecond)
		if err != nil {
			break
		}
		if m.Header.Get(protocol.StatusHeader) == "" {
			records++
		}
	}
	if records > 10 {
		t.Errorf("%d records were pushed to a client that allowed for 10", records)
	}
}
