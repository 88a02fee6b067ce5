package group

import (
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// expireOffsets removes expired offsets, and then groups without any remaining state. It runs every
// offsets.retention.check.interval.ms. While a transaction has an offset for a partition, none expires there.
func (c *core) expireOffsets() {
	if c.expirySuspended {
		return
	}
	for _, g := range c.sorted() {
		c.dropOffsets(g, func(at namedPartition, v offset) bool { return c.expired(g, at.topic, v) && !g.isPending(at) })
		if !g.hasOffsets() && g.kind.mayExpire() {
			c.forget(g)
		}
	}
	c.forgetProducers()
}

// streamsMetadata begins the metadata that gateway/client/streams commits. The state and the output of such an application outlast any
// stop, and would count all records twice without their offsets.
const streamsMetadata = "streams/1 "

func (c *core) expired(g *group, topic string, v offset) bool {
	if strings.HasPrefix(g.id, msg.DelayGroupPrefix) { // without its cursor, a scheduler would deliver records again
		return false
	}
	if v.expires >= 0 {
		return c.now.UnixMilli() >= v.expires
	}
	if strings.HasPrefix(v.metadata, streamsMetadata) && g.kind.empty() {
		return false
	}
	base, may := g.kind.expiryBase(c, topic, time.UnixMilli(v.committed))
	return may && !c.now.Before(base.Add(c.settings.retention))
}
