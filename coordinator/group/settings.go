package group

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// settings are the broker configs that coordinators use, parsed.
type settings struct {
	minSession, maxSession time.Duration // group.min.session.timeout.ms, group.max.session.timeout.ms
	initialDelay           time.Duration // group.initial.rebalance.delay.ms
	maxSize                int           // group.max.size
	maxMetadata            int           // offset.metadata.max.bytes
	retention              time.Duration // offsets.retention.minutes
	expiryInterval         time.Duration // offsets.retention.check.interval.ms
	consumerMaxSize        int           // group.consumer.max.size
	shareMaxSize           int           // group.share.max.size
	streamsMaxSize         int           // group.streams.max.size
	assignors              []string      // group.consumer.assignors, the default one first
	migration              string        // group.consumer.migration.policy, in lower case
	maxRecord              int           // max.message.bytes of the offsets topic
	producerExpiry         time.Duration // producer.id.expiration.ms
	maxGroups              int           // max.groups.per.coordinator, 0 for no limit
	maxMemory              int           // max.group.memory.per.coordinator, 0 for no limit
	shares                 configs.StateShares
	// layers are the sources of a group's configs, except for Own.
	layers configs.Layers
}

// settingsOf resolves a node's configs in an image.
func settingsOf(image *metadata.Image, node msg.NodeID, static map[string]string) settings {
	on := configs.Node{ID: node, Static: static}
	layers := on.Broker(image)
	text := func(name string) string {
		if v := configs.Resolve(msg.BrokerResource, name, layers).Value; v != nil {
			return *v
		}
		return ""
	}
	number := func(name string) int64 { return parseNumber(configs.Resolve(msg.BrokerResource, name, layers).Value) }
	return settings{
		maxRecord:       configs.Topic(on.Topic(image, msg.OffsetsTopic)).MaxMessageBytes,
		minSession:      milliseconds(number("group.min.session.timeout.ms")),
		maxSession:      milliseconds(number("group.max.session.timeout.ms")),
		initialDelay:    milliseconds(number("group.initial.rebalance.delay.ms")),
		maxSize:         int(number("group.max.size")),
		maxMetadata:     int(number("offset.metadata.max.bytes")),
		retention:       milliseconds(number("offsets.retention.minutes") * time.Minute.Milliseconds()),
		expiryInterval:  milliseconds(number("offsets.retention.check.interval.ms")),
		consumerMaxSize: int(number("group.consumer.max.size")),
		shareMaxSize:    int(number("group.share.max.size")),
		streamsMaxSize:  int(number("group.streams.max.size")),
		assignors:       strings.Split(text("group.consumer.assignors"), ","),
		migration:       strings.ToLower(text("group.consumer.migration.policy")),
		producerExpiry:  milliseconds(number("producer.id.expiration.ms")),
		maxGroups:       int(number("max.groups.per.coordinator")),
		maxMemory:       int(number("max.group.memory.per.coordinator")),
		shares:          configs.StateSharesIn(image.Overrides(msg.BrokerResource, "")),
		layers:          on.Group(image, ""),
	}
}

// parseNumber parses a value that was validated when it was set.
func parseNumber(value *string) int64 {
	if value == nil {
		return 0
	}
	n, _ := strconv.ParseInt(*value, 10, 64)
	return n
}

func milliseconds(n int64) time.Duration {
	return time.Duration(min(max(n, 0), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}
