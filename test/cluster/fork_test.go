package cluster

import (
	"encoding/json"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// fork forks a topic by a node's HTTP listener.
func (n *Node) fork(t testing.TB, source, name string) adminapi.Forked {
	t.Helper()
	body, err := json.Marshal(adminapi.Fork{Topic: name})
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	var forked adminapi.Forked
	if err := json.Unmarshal(n.post(t, "topics/"+source+"/fork", body), &forked); err != nil {
		t.Fatalf("forking %s: %v", source, err)
	}
	t.Logf("%s was forked in %.1f ms", source, ms(time.Since(began)))
	return forked
}

// produceNumbered produces records with the values from to to-1, and returns when all are acknowledged.
func produceNumbered(t testing.TB, c *Cluster, topic string, from, to int) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{Value: []byte(strconv.Itoa(i)), Timestamp: time.UnixMilli(int64(i))})
	}
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// checkNumbered checks that a topic of one partition has the values 0 to count-1, each at its offset.
func checkNumbered(t testing.TB, c *Cluster, topic string, count int) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumeTopics(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for next := 0; next < count; {
		fetched := franz.Poll(t, cl, 0)
		if err := fetched.Err(); err != nil {
			t.Fatal(err)
		}
		fetched.EachRecord(func(r *kgo.Record) {
			if string(r.Value) != strconv.Itoa(next) || r.Offset != int64(next) || r.Timestamp.UnixMilli() != int64(next) {
				t.Errorf("%s has %s at offset %d, time %d; want %d", topic, r.Value, r.Offset, r.Timestamp.UnixMilli(), next)
			}
			next++
		})
	}
}

// awaitInSync waits until a topic's partition 0 has n replicas, all in sync.
func (o operator) awaitInSync(t testing.TB, topic string, n int) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%s has %d replicas in sync", topic, n), func() bool {
		p, there := o.partitions(t, topic)[0]
		return there && len(p.Replicas) == n && len(p.ISR) == n
	})
}

// TestForkIsWholeWhileANodeIsDown forks a topic while one of its replicas is down, which gets the records later. Source and
// fork then go their own ways, also after all nodes were killed and the source was deleted.
func TestForkIsWholeWhileANodeIsDown(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Disks(2))
	adm := admin(t, c)
	if _, err := adm.CreateTopic(t.Context(), 1, 3, map[string]*string{"segment.bytes": kadm.StringPtr("1048576")}, "orders"); err != nil {
		t.Fatal(err)
	}
	produceNumbered(t, c, "orders", 0, 500)
	leader := adm.leaderOf(t, "orders", 0)
	down, asked := c.Node(leader%3+1), c.Node((leader+1)%3+1)
	down.Kill()
	produceNumbered(t, c, "orders", 500, 1000)

	forked := asked.fork(t, "orders", "copy")
	if p := forked.Partitions[0]; p.End != 1000 || len(p.Copying) != 1 || p.Copying[0] != down.ID {
		t.Errorf("got %+v, want offsets up to 1000, and a copy on node %d", p, down.ID)
	}
	produceNumbered(t, c, "copy", 1000, 1200)
	produceNumbered(t, c, "orders", 1000, 1100)
	checkNumbered(t, c, "copy", 1200)
	checkNumbered(t, c, "orders", 1100)

	down.Start()
	adm.awaitInSync(t, "copy", 3)
	if _, err := adm.DeleteTopics(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	c.KillAll()
	c.StartAll()
	adm.awaitInSync(t, "copy", 3)
	c.Node(adm.leaderOf(t, "copy", 0)).Kill()
	checkNumbered(t, c, "copy", 1200)
}
