package waves

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

const (
	// defaultBatchBytes is the limit of a source that reveals none, and maxBatchBytes stays below Kafka's limit for a request.
	defaultBatchBytes, maxBatchBytes = 1_000_000, 96 << 20
	// These are at least what the encoding adds to a batch, to each record, and to each header.
	batchOverhead, recordOverhead, headerOverhead = 70, 30, 10
	// agingMargin is how much older a record is expected to get between the preview and its transaction.
	agingMargin = 10 * time.Minute
	// latestTimestamp, in the year 2262, is the last one that the client can send, since it counts in nanoseconds.
	latestTimestamp = math.MaxInt64 / int64(time.Millisecond)
)

func sizeOf(r *record.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

func encodedSizeOf(r *record.Record) int {
	return sizeOf(r) + recordOverhead + headerOverhead*len(r.Headers)
}

// limitOf returns the value of a config, or the highest one if the cluster does not reveal it.
func limitOf(configs map[string]kadm.Config, name string) int64 {
	c := configs[name]
	if limit, err := strconv.ParseInt(c.MaybeValue(), 10, 64); err == nil {
		return limit
	}
	return math.MaxInt64
}

// extremes are what a topic's limits have to allow.
type extremes struct {
	largest        int
	oldest, newest int64
	keyless        bool
}

func (e *extremes) add(r *record.Record) {
	e.largest, e.keyless = max(e.largest, encodedSizeOf(r)+batchOverhead), e.keyless || r.Key == nil
	if r.Timestamp != record.NoTimestamp {
		e.oldest, e.newest = min(e.oldest, r.Timestamp), max(e.newest, r.Timestamp)
	}
}

// topicLimits are the configs of a topic in one cluster.
type topicLimits map[string]kadm.Config

func (l topicLimits) text(name string) string {
	c := l[name]
	return c.MaybeValue()
}

func (l topicLimits) stampsRecords() bool { return l.text("message.timestamp.type") == "LogAppendTime" }

func (l topicLimits) batchBytes() int32 {
	if l.text("max.message.bytes") == "" {
		return defaultBatchBytes
	}
	return int32(min(limitOf(l, "max.message.bytes"), limitOf(l, "segment.bytes"), maxBatchBytes))
}

// growth is what the topic's own codec may add to a batch that does not compress. The limits apply after that.
func (l topicLimits) growth(size int) int {
	switch l.text("compression.type") {
	case "", "producer", "uncompressed":
		return 0
	}
	const frame, bytesPerAddedByte = 64, 32
	return frame + size/bytesPerAddedByte
}

// room returns how many bytes of records to put into one batch.
func (l topicLimits) room() int {
	size := min(int(l.batchBytes()), defaultBatchBytes)
	return size - l.growth(size) - batchOverhead
}

// unwritable says why the topic takes no records at all.
func (l topicLimits) unwritable(t kadm.TopicDetail) (obstacles []string) {
	if l.text(msg.StoredBatchesConfig) == "true" {
		obstacles = append(obstacles, fmt.Sprintf("topic %s is a read-only copy in the source: open it there", t.Topic))
	}
	needed, _ := strconv.Atoi(l.text("min.insync.replicas"))
	for _, p := range t.Partitions {
		if len(p.ISR) < min(needed, len(p.Replicas)) {
			obstacles = append(obstacles, fmt.Sprintf("topic %s has fewer in-sync replicas in the source than min.insync.replicas: start "+
				"its brokers, or lower that", t.Topic))
		}
	}
	return obstacles
}

func (l topicLimits) compacts() bool { return strings.Contains(l.text("cleanup.policy"), "compact") }

const retentionTime, retentionBytes = "retention.ms", "retention.bytes"

// retention returns the limit that one of these configs sets, or the highest one if it has no effect.
func (l topicLimits) retention(config string) int64 {
	if limit := limitOf(l, config); limit >= 0 && strings.Contains(l.text("cleanup.policy"), "delete") {
		return limit
	}
	return math.MaxInt64
}

// obstacles says why the topic would reject some of the records.
func (l topicLimits) obstacles(topic string, e extremes, now time.Time) (all []string) {
	add := func(format string, args ...any) {
		all = append(all, "a record of "+topic+" "+fmt.Sprintf(format, args...))
	}
	if e.largest > 0 && msg.ParseConditionMode(l.text(msg.ConditionsConfig)) == msg.KeyConditions {
		add("needs a transaction, which a key index rejects: set %s=partition in the source until the way back is finished",
			msg.ConditionsConfig)
	}
	e.largest += l.growth(e.largest)
	if int64(e.largest) > limitOf(l, "segment.bytes") {
		add("is too large for the source: raise segment.bytes and max.message.bytes there to at least %d", e.largest)
	} else if e.largest > int(l.batchBytes()) {
		add("is too large for the source: raise max.message.bytes there to %d", e.largest)
	}
	if e.keyless && l.compacts() {
		add("has no key, which the source rejects: set cleanup.policy=delete there")
	}
	age, lead := now.Add(agingMargin).UnixMilli()-e.oldest, e.newest-now.UnixMilli()
	for kind, needed := range map[string]int64{"before": age, "after": lead, "difference": max(age, lead)} {
		if config := "message.timestamp." + kind + ".max.ms"; needed > limitOf(l, config) && !l.stampsRecords() {
			add("has a timestamp that the source rejects: raise %s there well above %d", config, needed)
		}
	}
	return all
}
