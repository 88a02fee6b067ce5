package configs

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// GarbageGrace is the broker config for how long an object must be garbage before it is deleted.
const GarbageGrace = "remote.log.gc.grace.ms"

// GarbageGraceOf returns a node's GarbageGrace.
func GarbageGraceOf(node Layers) time.Duration {
	v := Resolve(msg.BrokerResource, GarbageGrace, node)
	p, _ := v.Key.parse(*v.Value) // validated when it was set
	return toDuration(p.whole)
}
