package broker

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// maxAdministering is the maximum number of administrative requests in flight of one principal. All together may have twice as many.
	maxAdministering = 256
	// defaultChangeTimeout is the time limit for a change, and maxChangeTimeout the highest that a client can request, so that it can't
	// hold memory for longer.
	defaultChangeTimeout = 30 * time.Second
	maxChangeTimeout     = time.Hour
)

// AdminSlot reserves a place among the administrative requests in flight. A protocol whose connections don't bound their requests takes
// one before it decodes a request, and releases it with the response. request names the request in the error.
func (b *Broker) AdminSlot(client *auth.Client, request string) (*budget.Reservation, error) {
	principal := auth.PrincipalOf(client)
	slot := b.administering.For(principal)
	if !slot.TryGrow(1) {
		return nil, msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"%s: %s has used its share of the requests in flight on this node, at most %d; nothing was done, try again", request, principal,
			maxAdministering)
	}
	return &slot, nil
}

// ChangeTimeout returns the time limit for a change whose client asks for ms milliseconds.
func ChangeTimeout(ms int64) time.Duration {
	return time.Duration(min(max(0, ms), maxChangeTimeout.Milliseconds())) * time.Millisecond
}

// changeTimeoutOrDefault is ChangeTimeout for the requests of package model, which may leave the limit out.
func changeTimeoutOrDefault(ms int64) time.Duration {
	return cmp.Or(ChangeTimeout(ms), defaultChangeTimeout)
}

// authorize checks a rule for a resource that an administrative request names.
func (b *Broker) authorize(rule *rights.Rule, client *auth.Client, request, name string) error {
	if rule.Allows(b.o.Authority, client, name) {
		return nil
	}
	return rule.Denial(client, request+" for "+name)
}
