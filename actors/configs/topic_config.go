package configs

import (
	"math"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// codecs are the values of compression.type.
var codecs = map[string]record.Compression{
	"producer": record.Producer, "uncompressed": record.None, "gzip": record.Gzip, "snappy": record.Snappy, "lz4": record.Lz4,
	"zstd": record.Zstd,
}

// Topic returns the configuration that partitions and connections need of a topic. It can't fail: if a value can't be
// parsed, the next layer's is used.
func Topic(l Layers) msg.TopicConfig {
	r := topicReader{l, l.brokerLayers(msg.TopicResource)}
	policies := r.read("cleanup.policy").list
	c := msg.TopicConfig{
		Compact:            slices.Contains(policies, "compact"),
		Delete:             slices.Contains(policies, "delete"),
		Compression:        codecs[r.read("compression.type").text],
		GzipLevel:          int(r.read("compression.gzip.level").whole),
		Lz4Level:           int(r.read("compression.lz4.level").whole),
		ZstdLevel:          int(r.read("compression.zstd.level").whole),
		LogAppendTime:      r.read("message.timestamp.type").text == "LogAppendTime",
		TimestampBeforeMax: r.milliseconds("message.timestamp.before.max.ms"),
		TimestampAfterMax:  r.milliseconds("message.timestamp.after.max.ms"),
		MaxMessageBytes:    int(r.read("max.message.bytes").whole),
		MinInsyncReplicas:  int(r.read("min.insync.replicas").whole),
		RetentionBytes:     max(r.read("retention.bytes").whole, -1),
		RetentionTime:      r.milliseconds("retention.ms"),
		SegmentBytes:       r.read("segment.bytes").whole,
		SegmentTime:        r.milliseconds("segment.ms"),
		MinDirtyRatio:      r.read("min.cleanable.dirty.ratio").real,
		MinCompactionLag:   r.milliseconds("min.compaction.lag.ms"),
		MaxCompactionLag:   r.milliseconds("max.compaction.lag.ms"),
		DeleteRetention:    r.milliseconds("delete.retention.ms"),
		AbsentReplicaWait:  toDuration(brokerNumber("log.cleaner.absent.replica.wait.ms", r.brokerLayers)),
		WriteCaching:       r.read("write.caching").yes,
		TrustCompressed:    !r.read("validate.compressed.records").yes,
		StoredBatches:      r.read("accept.stored.batches").yes,
		MessageIDCount:     r.read("message.id.window.count").whole,
		MessageIDTime:      r.milliseconds("message.id.window.ms"),
		MaxProducerIDs:     int(brokerNumber("max.producer.ids.per.partition", r.brokerLayers)),
		KeySchema:          r.schemaRule("key"),
		ValueSchema:        r.schemaRule("value"),
	}
	r.readConditions(&c)
	r.applyDelay(&c)
	r.applyTiering(&c)
	if c.Compact { // as in Kafka, since the tail is never compacted
		c.SegmentTime = min(c.SegmentTime, c.MaxCompactionLag)
	}
	if c.StoredBatches { // the records are as old as the topic that they come from, which keeps their timestamps
		c.RetentionTime, c.RetentionBytes, c.LogAppendTime = -1, -1, false
		c.MaxProducerIDs = 0
		c.Imported = r.read("import.source").text != ""
		c.Linked = r.read(msg.LinkNameConfig).text != ""
	}
	return c
}

// topicReader reads the configs of a topic that are in force. It is used only for configs with a default, so there is
// always a value.
type topicReader struct {
	layers       Layers
	brokerLayers []brokerLayer
}

func (r topicReader) read(name string) parsed {
	k := byName[msg.TopicResource][name]
	v := k.resolve(msg.TopicResource, r.layers.Own, r.brokerLayers)
	p, _ := k.parse(*v.Value)
	return p
}

// milliseconds reads a time.
func (r topicReader) milliseconds(name string) time.Duration { return toDuration(r.read(name).whole) }

// toDuration converts milliseconds. A value that is too long for a Duration becomes the maximum Duration, and a negative
// one becomes -1 ns.
func toDuration(ms int64) time.Duration {
	if ms < 0 {
		return -1
	}
	if ms > math.MaxInt64/int64(time.Millisecond) {
		return math.MaxInt64
	}
	return time.Duration(ms) * time.Millisecond
}
