package txn

import (
	"math"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// settings are the broker configs that coordinators use, parsed.
type settings struct {
	maxTimeout     time.Duration // transaction.max.timeout.ms
	abortInterval  time.Duration // transaction.abort.timed.out.transaction.cleanup.interval.ms
	expiryInterval time.Duration // transaction.remove.expired.transaction.cleanup.interval.ms
	expiration     time.Duration // transactional.id.expiration.ms
	maxRecord      int           // max.message.bytes of the transactions topic
	maxIDs         int           // max.transactional.ids.per.coordinator, 0 for no limit
	shares         configs.StateShares
}

// settingsOf resolves a node's configs in an image.
func settingsOf(image *metadata.Image, node msg.NodeID, static map[string]string) settings {
	on := configs.Node{ID: node, Static: static}
	layers := on.Broker(image)
	number := func(name string) (n int64) {
		if v := configs.Resolve(msg.BrokerResource, name, layers).Value; v != nil {
			n, _ = strconv.ParseInt(*v, 10, 64) // validated when it was set
		}
		return n
	}
	duration := func(name string) time.Duration {
		return time.Duration(min(number(name), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
	}
	return settings{
		maxTimeout:     duration("transaction.max.timeout.ms"),
		abortInterval:  duration("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
		expiryInterval: duration("transaction.remove.expired.transaction.cleanup.interval.ms"),
		expiration:     duration("transactional.id.expiration.ms"),
		maxRecord:      configs.Topic(on.Topic(image, msg.TransactionsTopic)).MaxMessageBytes,
		maxIDs:         int(number("max.transactional.ids.per.coordinator")),
		shares:         configs.StateSharesIn(image.Overrides(msg.BrokerResource, "")),
	}
}
