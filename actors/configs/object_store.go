package configs

import (
	"math"

	"github.com/troupe/troupe/actors/msg"
)

// StoreRatesOf returns the bytes per second that a node may write to its object store and read from it, or 0 for no limit.
func StoreRatesOf(node Layers) (uploads, fetches int64) {
	read := func(name string) int64 {
		v := Resolve(msg.BrokerResource, name, node)
		p, _ := v.Key.parse(*v.Value) // validated when it was set
		if p.whole == math.MaxInt64 {
			return 0
		}
		return p.whole
	}
	return read("remote.log.manager.copy.max.bytes.per.second"), read("remote.log.manager.fetch.max.bytes.per.second")
}
