package brokersim

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

// keptTopic is tiered, and keeps its files until a fault changes that.
const keptTopic = "kept"

var keptWork = work{keptTopic, 30, tieredTopic, func(c *Cluster) {
	configs := tieredConfigs(false)
	delete(configs, "local.retention.ms")
	c.createTopic(keptTopic, 1, min(3, len(c.nodes)), configs)
	if t := c.topicNamed(keptTopic); t != nil {
		c.histories = append(c.histories, history{t.partitions[0], t.partitions[0], math.MaxInt64, false})
		c.ProduceEvery(keptTopic, 1, 200*time.Millisecond)
	}
}}

// faultOfKept has no effect until keptTopic has objects.
func faultOfKept(kind string, begin func(b *bucket, id msg.TopicPartition, oldest remote.Object)) faultKind {
	return faultOfBucket(kind, 0, func(b *bucket, _ Fault) {
		t := b.cluster.topicNamed(keptTopic)
		if t == nil {
			return
		}
		if all := b.objectsOf(t.partitions[0]); len(all) > 0 {
			begin(b, t.partitions[0], all[0])
		}
	})
}

func (b *bucket) objectsOf(id msg.TopicPartition) []remote.Object {
	all, _ := remote.ListObjects(b.check.get, b.check.needs[id].manifest, 0, math.MaxInt64) // a lost manifest has none
	return all
}

// lose removes a key, which has the records from the offset start on.
func (b *bucket) lose(key string, start int64) {
	delete(b.objects, b.check.prefix+key)
	b.check.lost[key] = start
}

// loseObject then has the replicas drop their files.
func (b *bucket) loseObject(_ msg.TopicPartition, o remote.Object) {
	b.lose(o.Key, o.Start)
	b.cluster.setConfigs(msg.TopicResource, keptTopic, "local.retention.ms=0", func(error) {})
}

// loseManifest strikes during the collector's next round, beside a failed upload that is being deleted.
func (b *bucket) loseManifest(id msg.TopicPartition, o remote.Object) {
	before := b.listed
	b.listed = func() {
		b.listed = before
		key := remote.Key{Topic: id.Topic, Term: uint64(b.check.needs[id].epoch), Sequence: math.MaxInt64}.String()
		var body bytes.Buffer
		if _, err := o.CopyTo(b.check.get, remote.NewWriter(&body, key)); err == nil {
			b.objects[b.check.prefix+key], b.check.garbage[key] = body.Bytes(), true
		}
		b.lose(b.check.needs[id].manifest.Key, math.MaxInt64)
	}
}

// stopTiering turns tiering off after a follower alone has dropped its files.
func (b *bucket) stopTiering(id msg.TopicPartition, _ remote.Object) {
	c := b.cluster
	c.histories = slices.DeleteFunc(c.histories, func(h history) bool { return h.id == id })
	follower := c.Leader(keptTopic, 0)%len(c.nodes) + 1
	c.setConfigs(msg.BrokerResource, strconv.Itoa(follower), "log.local.retention.ms=0", func(error) {})
	c.clock.AfterFunc(time.Second, func() {
		c.setConfigs(msg.TopicResource, keptTopic, "remote.storage.enable=false remote.log.delete.on.disable=true", func(error) {})
	})
}

// fillDisks leaves little more than their reserve free, for good.
func (b *bucket) fillDisks(Fault) {
	for _, n := range b.cluster.nodes {
		n.disk.low = true
	}
}

// setConfigs takes pairs such as "a=1 b=2".
func (c *Cluster) setConfigs(t msg.ResourceType, name, pairs string, done func(error)) {
	resource := &msg.AlteredResource{Type: t, Name: name}
	for pair := range strings.FieldsSeq(pairs) {
		key, value, _ := strings.Cut(pair, "=")
		resource.Ops = append(resource.Ops, msg.ConfigOp{Name: key, Value: &value})
	}
	c.ask(&msg.AlterConfigs{Resources: []*msg.AlteredResource{resource}}, func(err error) { done(errors.Join(err, resource.Err)) })
}
