package configs

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// ScrubberOf returns the configs of a node's scrubber.
func ScrubberOf(node Layers) (bytesPerSecond int64, interval time.Duration) {
	read := func(name string) int64 {
		v := Resolve(msg.BrokerResource, name, node)
		p, _ := v.Key.parse(*v.Value)
		return p.whole
	}
	return read("log.scrubber.io.max.bytes.per.second"), toDuration(read("log.scrubber.interval.ms"))
}
