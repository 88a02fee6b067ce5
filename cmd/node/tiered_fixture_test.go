package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// unreliableStore has a fault for the reads of each topic, a func([]byte) error that sees what was read.
type unreliableStore struct {
	objects.Store
	faults sync.Map
}

func (s *unreliableStore) Get(ctx context.Context, key string, at int64, into []byte) error {
	err := s.Store.Get(ctx, key, at, into)
	_, own, _ := strings.Cut(key, "/")
	parsed, _ := remote.ParseKey(own)
	if fault, found := s.faults.Load(kadm.TopicID(parsed.Topic)); found && err == nil {
		return fault.(func([]byte) error)(into)
	}
	return err
}

func startWithUnreliableStore(t *testing.T) *Node {
	o := options(t, scratch.Dir(t))
	o.NATS, o.Log, o.ObjectStore = "127.0.0.1:0", zerolog.Nop(), &unreliableStore{Store: objects.Directory(scratch.Dir(t))}
	o.Static = map[string]string{"log.retention.check.interval.ms": "50", "offsets.topic.num.partitions": "1",
		"transaction.state.log.num.partitions": "1", "group.initial.rebalance.delay.ms": "0"}
	return start(t, o)
}

// coldTopic has these records in partition 0, a minute apart and only in object storage:
//
//	offset  0      1       2      3       4      5      6
//	        rec-a  commit  rec-x  abort   rec-b  rec-c  commit
type coldTopic struct {
	*testing.T
	ctx   context.Context
	node  *Node
	kafka *kgo.Client
	name  string
	id    kadm.TopicID
	// began is the timestamp of rec-a.
	began time.Time
}

const coldEnd = 7

var coldTopics atomic.Int32

func newColdTopic(t *testing.T, n *Node) *coldTopic {
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	t.Cleanup(cancel)
	c := &coldTopic{T: t, ctx: ctx, node: n, name: fmt.Sprint("cold", coldTopics.Add(1)), began: time.Now().Add(-time.Hour)}
	toPartition := kgo.RecordPartitioner(kgo.ManualPartitioner())
	c.kafka = client(t, n, toPartition)
	c.id = createTopic(t, n, c.name, 2)
	producer := client(t, n, toPartition, kgo.TransactionalID(c.name), kgo.RecordDeliveryTimeout(2*time.Hour)) // from the timestamp
	at := c.began
	for _, values := range [][]string{{"rec-a"}, {"rec-x"}, {"rec-b", "rec-c"}} {
		c.check(producer.BeginTransaction())
		for _, v := range values {
			c.check(producer.ProduceSync(ctx, &kgo.Record{Topic: c.name, Value: []byte(v), Timestamp: at}).FirstErr())
			at = at.Add(time.Minute)
		}
		c.check(producer.EndTransaction(ctx, values[0] != "rec-x"))
	}
	poll.Until(c, "the last marker", func() bool { return c.state().LastStable == coldEnd })
	poll.Until(c, "tiering is enabled", func() bool {
		got, err := kadm.NewClient(c.kafka).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "remote.storage.enable", Value: new("true")},
			{Name: "segment.ms", Value: new("50")}, {Name: "local.retention.ms", Value: new("1")}}, c.name)
		return err == nil && got[0].Err == nil
	})
	poll.Until(c, "the local files are dropped", func() bool { return c.state().LocalStart() == coldEnd })
	return c
}

func (c *coldTopic) state() *msg.State {
	p, _ := c.node.actors.host.Partition(msg.TopicPartition{Topic: msg.TopicID(c.id)})
	return p.View().State()
}

func (c *coldTopic) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *coldTopic) setFault(f func(read []byte) error) {
	c.node.o.ObjectStore.(*unreliableStore).faults.Store(c.id, f)
}

var errStoreDown = errors.New("the store is down")

// failThenCrawl fails all attempts of the first load, and delays later requests. It returns their count.
func (c *coldTopic) failThenCrawl() *atomic.Int32 {
	var requests atomic.Int32
	c.setFault(func([]byte) error {
		if requests.Add(1) <= 3 {
			return errStoreDown
		}
		time.Sleep(200 * time.Millisecond)
		return nil
	})
	return &requests
}
