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
	topics     map[tailName]*tail
}

func newTails() tails { return tails{topics: map[tailName]*tail{}} }

// tailName is a topic, and which of its two tails is meant.
type tailName struct {
	topic string
	ascii bool
}

func (n tailName) subject() string {
	if n.ascii {
		return protocol.ASCIITailSubject(n.topic)
	}
	return protocol.TailSubject(n.topic)
}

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
		a.limited.Warn("new tails of NATS clients are not served at the moment", "", err.Error()).Err(err).Send()
		return accounts
	}
	t.changes, t.image, t.generation = changes, image, generation
	for name, subscribers := range wanted {
		a.serveTail(name, subscribers)
	}
	for name, old := range t.topics {
		if wanted[name] == nil {
			old.subscribe(a, name, false)
			delete(t.topics, name)
		}
	}
	return accounts
}

// tailSubscribers returns the accounts that subscribe to each topic's tail. list is server.LoginServer.Subscriptions.
func (a *API) tailSubscribers(image *metadata.Image, list func(func(account, subject string)) error) (
	wanted map[tailName]map[*account]bool, accounts int, err error) {
	a.mu.Lock()
	byName := maps.Clone(a.byName) // names stay valid, as only this goroutine frees them; newer accounts cause another check
	a.mu.Unlock()
	wanted = map[tailName]map[*account]bool{}
	add := func(acc *account, name tailName, may bool) {
		if wanted[name] == nil {
			wanted[name] = map[*account]bool{}
		}
		wanted[name][acc] = may
	}
	type wildcard struct {
		acc   *account
		ascii bool
	}
	wildcards, idle := map[wildcard]bool{}, budget.New(2*maxIdleTails)
	err = list(func(name, subject string) {
		token, ascii := strings.CutPrefix(subject, asciiTailPrefix)
		if !ascii {
			token = strings.TrimPrefix(subject, tailPrefix)
		}
		acc := byName[name]
		if acc == nil || token == subject {
			return
		}
		if topic, ok := protocol.Topic(token); ok {
			if _, known := wanted[tailName{topic, ascii}][acc]; known {
				return
			}
			_, exists := image.Topic(topic)
			may := rights.Consume.Allows(a.o.Authority, acc.client, topic)
			if slot := idle.For(acc.client.Principal); may && exists || slot.TryGrow(1) {
				add(acc, tailName{topic, ascii}, may)
			}
			return
		}
		if wildcards[wildcard{acc, ascii}] {
			return
		}
		wildcards[wildcard{acc, ascii}] = true
		for _, topic := range image.Topics() { // the subscription has a wildcard
			if rights.ListedRecords.Shows(a.o.Authority, acc.client, topic.Name) {
				add(acc, tailName{topic.Name, ascii}, true)
			}
		}
	})
	return wanted, len(byName), err
}

var tailPrefix, asciiTailPrefix = protocol.TailSubject(""), protocol.ASCIITailSubject("")

// serveTail sends a topic's tail to these accounts. Those that may not read it get an error once.
func (a *API) serveTail(name tailName, subscribers map[*account]bool) {
	t, before := a.tails.topics[name], map[*account]bool{}
	if t != nil {
		before = *t.accounts.Load()
	} else {
		t = &tail{}
		a.tails.topics[name] = t
	}
	t.accounts.Store(&subscribers)
	some := false
	for acc, may := range subscribers {
		some = some || may
		if could, known := before[acc]; !may && (!known || could) {
			acc.sendError([]byte(name.subject()), "", rights.Consume.Denied(acc.client, name.topic))
		}
	}
	t.subscribe(a, name, some)
}

// subscribe starts or ends the subscription at the node's own server.
func (t *tail) subscribe(a *API, name tailName, on bool) {
	switch subject := []byte(name.subject()); {
	case on && t.subscription == nil:
		t.subscription = a.relay.Subscribe(string(subject), "", func(m *wire.Message) { t.receive(subject, name.topic, m) })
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
