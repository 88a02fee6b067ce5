package access

import (
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// TailAudience implements consume.Logins.
func (a *API) TailAudience(topic string) (all bus.Audience) {
	a.eachTailAccount(topic, func(subject string, acc *account) { all = all.Plus(a.server.Audience(acc.name, subject)) })
	return all
}

// FlushTail implements consume.Logins. Without it, the records of a busy topic would exceed maxQueued, and be dropped.
func (a *API) FlushTail(topic string, done func()) {
	a.relay.Flush(func() {
		var all []*wire.Conn
		a.eachTailAccount(topic, func(_ string, acc *account) {
			if conn := acc.connection(); conn != nil {
				all = append(all, conn)
			}
		})
		flushAll(all, done)
	})
}

// eachTailAccount calls f for the accounts that subscribe to each of a topic's two tails.
func (a *API) eachTailAccount(topic string, f func(subject string, acc *account)) {
	for _, name := range []tailName{{topic, false}, {topic, true}} {
		a.tails.mu.Lock()
		t := a.tails.topics[name]
		a.tails.mu.Unlock()
		if t == nil {
			continue
		}
		subject := name.subject()
		for _, acc := range *t.accounts.Load() {
			f(subject, acc)
		}
	}
}
