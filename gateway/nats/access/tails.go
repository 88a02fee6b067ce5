package access

import (
	"maps"
	"strings"
	"sync/atomic"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// maxIdleTails limits a principal's tails of topics that don't exist or that it may not read. All principals share twice as many.
// Further ones get no error, and begin a moment after their topic can be read. The relay could not subscribe to any number.
const maxIdleTails = 10_000

// tails are the tails that clients subscribe to. The node's own server has a subscription for each of their topics, so that
// the leaders send the records.
type tails struct {
	// changes, image and generation are those of the last check.
	changes    uint64
	image      *metadata.Image
	generation uint64
	topics     map[string]*tail
}

func newTails() tails { return tails{topics: map[string]*tail{}} }

// tail is the tail of one topic.
type tail struct {
	subscription *wire.Subscription
	// accounts have clients that subscribe to the tail, with false for one that may not read the topic.
	accounts atomic.Pointer[map[*account]bool]
}

// checkTails looks for new and ended subscriptions, and returns the number of accounts.
func (a *API) checkTails() (accounts int) {
	t := &a.tails
	changes, image, generation := a.server.SubscriptionChanges(), a.o.Image(), a.generation.Load()
	if changes == t.changes && image == t.image && generation == t.generation {
		return a.Stats().Accounts
	}
	wanted, accounts, err := a.tailSubscribers(image, a.server.Subscriptions)
	if err != nil {
		a.sampled.Warn().Err(err).Msg("new tails of NATS clients are not served at the moment")
		return accounts
	}
	t.changes, t.image, t.generation = changes, image, generation
	for topic, subscribers := range wanted {
		a.serveTail(topic, subscribers)
	}
	for topic, old := range t.topics {
		if wanted[topic] == nil {
			old.subscribe(a, topic, false)
			delete(t.topics, topic)
		}
	}
	return accounts
}

// tailSubscribers returns the accounts that subscribe to each topic's tail. list is server.LoginServer.Subscriptions.
func (a *API) tailSubscribers(image *metadata.Image, list func(func(account, subject string)) error) (
	wanted map[string]map[*account]bool, accounts int, err error) {
	a.mu.Lock()
	byName := maps.Clone(a.byName) // names stay valid, as only this goroutine frees them; newer accounts cause another check
	a.mu.Unlock()
	wanted = map[string]map[*account]bool{}
	add := func(acc *account, topic string, may bool) {
		if wanted[topic] == nil {
			wanted[topic] = map[*account]bool{}
		}
		wanted[topic][acc] = may
	}
	wildcards, idle := map[*account]bool{}, budget.New(2*maxIdleTails)
	err = list(func(name, subject string) {
		acc, token := byName[name], strings.TrimPrefix(subject, tailPrefix)
		if acc == nil || token == subject {
			return
		}
		if topic, ok := protocol.Topic(token); ok {
			if _, known := wanted[topic][acc]; known {
				return
			}
			_, exists := image.Topic(topic)
			may := rights.Consume.Allows(a.o.Authority, acc.client, topic)
			if slot := idle.For(acc.client.Principal); may && exists || slot.TryGrow(1) {
				add(acc, topic, may)
			}
			return
		}
		if wildcards[acc] {
			return
		}
		wildcards[acc] = true
		for _, topic := range image.Topics() { // the subscription has a wildcard
			if rights.ListedRecords.Shows(a.o.Authority, acc.client, topic.Name) {
				add(acc, topic.Name, true)
			}
		}
	})
	return wanted, len(byName), err
}

var tailPrefix = strings.TrimSuffix(protocol.TailSubject("t"), "t")

// serveTail sends a topic's tail to these accounts. Those that may not read it get an error once.
func (a *API) serveTail(topic string, subscribers map[*account]bool) {
	t, before := a.tails.topics[topic], map[*account]bool{}
	if t != nil {
		before = *t.accounts.Load()
	} else {
		t = &tail{}
		a.tails.topics[topic] = t
	}
	t.accounts.Store(&subscribers)
	some := false
	for acc, may := range subscribers {
		some = some || may
		if could, known := before[acc]; !may && (!known || could) {
			acc.sendError([]byte(protocol.TailSubject(topic)), "", rights.Consume.Denied(acc.client, topic))
		}
	}
	t.subscribe(a, topic, some)
}

// subscribe starts or ends the subscription at the node's own server.
func (t *tail) subscribe(a *API, topic string, on bool) {
	switch subject := []byte(protocol.TailSubject(topic)); {
	case on && t.subscription == nil:
		t.subscription = a.relay.Subscribe(string(subject), "", func(m *wire.Message) { t.receive(subject, topic, m) })
	case !on && t.subscription != nil:
		t.subscription.Close()
		t.subscription = nil
	}
}

// receive passes a record on, on the reading goroutine of the relay.
func (t *tail) receive(subject []byte, topic string, m *wire.Message) {
	for acc := range *t.accounts.Load() {
		if acc.reads([]byte(topic)) && acc.affords(m) {
			acc.deliver(subject, m)
		}
	}
}
