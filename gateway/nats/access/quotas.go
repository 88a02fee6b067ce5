package access

import (
	"bytes"

	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// checkPause returns the error for a fetch if the client has read more than its quota allows.
func (acc *account) checkPause(reply []byte) error {
	pause := acc.api.o.Quotas.Pause(acc.client, quota.Consumed)
	if pause <= 0 {
		return nil
	}
	acc.api.o.Activity.Sender(reply).Throttled(acc.api.o.Clock.Now(), pause)
	return consume.QuotaError(pause)
}

// checkQuota decides about a response by its first record. A leader knows nothing of the quota here, which may have been overdrawn while
// the fetch waited.
func (acc *account) checkQuota(reply []byte, first *wire.Message) error {
	if !acc.api.o.Quotas.Active() || isDelivery(first) {
		return nil
	}
	return acc.checkPause(reply)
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
		acc.api.limited.Warn("records of a tail are dropped, because its client has used up its quota (consumer_byte_rate)",
			acc.client.Principal.String(), "").Stringer("principal", acc.client.Principal).Send()
		return false
	}
	acc.charge(m)
	return true
}
