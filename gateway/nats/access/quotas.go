package access

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// throttled reports whether the client has read more than its quota allows. Then a fetch is answered with an error.
func (acc *account) throttled(fetch *wire.Message) bool {
	pause := acc.api.o.Quotas.Pause(acc.client, quota.Consumed)
	if pause > 0 && receivable(fetch.Reply) {
		acc.sendThrottled(fetch.Reply, pause)
	}
	return pause > 0
}

func (acc *account) sendThrottled(reply []byte, pause time.Duration) {
	acc.api.o.Activity.Sender(reply).Throttled(acc.api.o.Clock.Now(), pause)
	acc.sendError(reply, protocol.StatusEnd, consume.QuotaError(pause))
}

// fetchToken begins the token with a fetch's number, which follows the account's inbox in the reply subject. A client may use one subject
// for several fetches.
const fetchToken = "fetch-"

// numberFetch adds a number to the result of replySubject, if there are quotas.
func (acc *account) numberFetch(reply []byte) []byte {
	if reply == nil || !acc.api.o.Quotas.Active() {
		return reply
	}
	acc.fetches++
	return slices.Insert(reply, len(acc.caller.ID), []byte(fetchToken+strconv.FormatUint(acc.fetches, 36)+".")...)
}

// holdsBack reports whether a message of a fetch's response is dropped. A leader knows nothing of the quota here, which may have been
// overdrawn while the fetch waited. The first record decides for all. An error replaces the status, as that would make the client skip
// the records.
func (acc *account) holdsBack(number, reply []byte, isRecord bool) bool {
	pause, begun := acc.answering[string(number)]
	switch {
	case isRecord && !begun:
		if acc.answering == nil {
			acc.answering = map[string]time.Duration{}
		}
		pause = acc.api.o.Quotas.Pause(acc.client, quota.Consumed)
		acc.answering[string(number)] = pause
	case !isRecord:
		delete(acc.answering, string(number))
		if pause > 0 {
			acc.sendThrottled(reply, pause)
		}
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
		acc.api.limited.Warn("records of a tail are dropped, because its client has used up its quota (consumer_byte_rate)",
			acc.client.Principal.String(), "").Stringer("principal", acc.client.Principal).Send()
		return false
	}
	acc.charge(m)
	return true
}
