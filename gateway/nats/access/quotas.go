package access

import (
	"bytes"

	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// throttled reports whether the client has read more than its quota allows. Then a fetch is answered with an error.
func (acc *account) throttled(fetch *wire.Message) bool {
	pause := acc.api.o.Quotas.Pause(acc.client, quota.Consumed)
	if pause > 0 && receivable(fetch.Reply) {
		acc.api.o.Activity.Sender(fetch.Reply).Throttled(acc.api.o.Clock.Now(), pause)
		acc.sendError(fetch.Reply, protocol.StatusEnd, consume.QuotaError(pause))
	}
	return pause > 0
}

var deliveryField, lockField = []byte("\r\n" + protocol.DeliveryHeader + ": "), []byte("\r\n" + protocol.LockHeader + ": ")

// isDelivery reports whether records are for a member of a group: only these have a delivery number or a lock.
func isDelivery(m *wire.Message) bool {
	if _, bare := protocol.PositionTopic(m.Reply); bare {
		return !bytes.HasSuffix(m.Reply, []byte(".0"))
	}
	return bytes.Contains(m.Header, deliveryField) || bytes.Contains(m.Header, lockField)
}

// charge charges records to the account's principal. The sessions of group members have charged theirs.
func (acc *account) charge(m *wire.Message) {
	if quotas := acc.api.o.Quotas; quotas.Active() && !isDelivery(m) {
		quotas.Charge(acc.client, quota.Consumed, float64(len(m.Header)+len(m.Payload)))
	}
}

// affords charges a record of a tail. It returns false if the quota is used up: nothing slows a tail down, so the record is
// dropped.
func (acc *account) affords(m *wire.Message) bool {
	if acc.api.o.Quotas.Pause(acc.client, quota.Consumed) > 0 {
		acc.api.stats.dropped.Add(1)
		acc.api.sampled.Warn().Stringer("principal", acc.client.Principal).
			Msg("records of a tail are dropped, because its client has used up its quota (consumer_byte_rate)")
		return false
	}
	acc.charge(m)
	return true
}
