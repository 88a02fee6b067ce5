package registry

import (
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/quota"
)

// maxQuotaDelay is the longest delay of a request whose client has exceeded a quota. Beyond it, the request is rejected. Serializers
// don't all retry, and a client that Kafka's protocol throttles has always just exceeded its quota.
const maxQuotaDelay = 10 * time.Second

// throttle delays or rejects a request if its client has exceeded request_percentage, or the byte rate of the request's direction.
func (q *request) throttle() error {
	quotas, bytes, name := q.registry.o.Quotas, quota.Produced, "producer_byte_rate"
	if q.Method == http.MethodGet || q.Method == http.MethodHead {
		bytes, name = quota.Consumed, "consumer_byte_rate"
	}
	delay := quotas.Pause(q.client, bytes)
	if d := quotas.Pause(q.client, quota.Processing); d > delay {
		delay, name = d, "request_percentage"
	}
	if delay == 0 || delay <= maxQuotaDelay && clock.Sleep(q.ctx, q.registry.o.Clock, delay) {
		return nil
	}
	seconds := int(math.Ceil(delay.Seconds()))
	q.writer.Header().Set("Retry-After", strconv.Itoa(seconds))
	return fail(http.StatusTooManyRequests, "the quota %s of %s is exceeded: try again in %d s", name, q.client.Principal, seconds)
}

// chargeQuotas charges a request that has been served.
func (q *request) chargeQuotas() {
	quotas := q.registry.o.Quotas
	quotas.Charge(q.client, quota.Produced, float64(max(q.received, q.written)))
	quotas.Charge(q.client, quota.Consumed, float64(q.sent))
	quotas.Charge(q.client, quota.Processing, 100*q.busy.Seconds())
}
