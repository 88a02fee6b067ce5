package access

import (
	"maps"
	"slices"
	"strings"
	"sync"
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
// the leaders send the records. A tail begins when the server reports its subscription. A regular check ends tails, applies changed
// permissions, and finds the subscriptions that were not reported.
type tails struct {
	// changes, image and generation are those of the last check.
	changes    uint64
	image      *metadata.Image
	generation uint64

	// mu guards the fields below. A check does not hold it while it lists the subscriptions, so that new tails don't wait for that.
	mu     sync.Mutex
	topics map[tailName]*tail
	// recent has the tails that have begun since the last check did, whose list may therefore lack them.
	recent *interest
	// wildcards are those of the last check, and those that have begun since.
	wildcards map[wildcard]bool
}

func newTails() tails {
	return tails{topics: map[tailName]*tail{}, recent: newInterest(), wildcards: map[wildcard]bool{}}
}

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
	// subscribers have clients that subscribe to the tail, with false for one that may not read the topic. tails.mu guards it.
	subscribers map[*account]bool
	// accounts are the keys of subscribers, for receive. It is only appended to or replaced.
	accounts atomic.Pointer[[]*account]
}

// checkTails looks for new and ended subscriptions, and returns the number of accounts.
func (a *API) checkTails() (accounts int) {
	t := &a.tails
	begun := t.forgetRecent() // first, so that the image and the list account for these
	changes, image, generation := a.server.SubscriptionChanges(), a.o.Image(), a.generation.Load()
	if !begun && changes == t.changes && image == t.image && generation == t.generation {
		return a.Stats().Accounts
	}
	listed, accounts, err := a.tailSubscribers(image, a.server.Subscriptions)
	if err != nil {
		a.limited.Warn("new tails of NATS clients are not served at the moment", "", err.Error()).Err(err).Send()
		return accounts
	}
	t.changes, t.image, t.generation = changes, image, generation
	a.replaceTails(listed)
	return accounts
}

// forgetRecent empties recent, and reports whether it had tails.
func (t *tails) forgetRecent() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	begun := len(t.recent.wanted) > 0
	t.recent = newInterest()
	return begun
}

// replaceTails serves the listed tails and those that have begun since the listing did, and ends all others.
func (a *API) replaceTails(listed *interest) {
	t := &a.tails
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wildcards = listed.wildcards
	maps.Copy(t.wildcards, t.recent.wildcards)
	for name, subscribers := range t.recent.wanted {
		for acc, may := range subscribers {
			listed.set(name, acc, may)
		}
	}
	for name, subscribers := range listed.wanted {
		a.serveTail(name, subscribers)
	}
	for name, old := range t.topics {
		if listed.wanted[name] == nil {
			old.subscribe(a, name, false)
			delete(t.topics, name)
		}
	}
}

// beginTails serves new subscriptions of an account, which would miss records if they waited for the next check.
func (a *API) beginTails(acc *account, subjects []string) {
	t := &a.tails
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, subject := range subjects {
		for _, name := range t.recent.add(a.o.Image(), acc, subject) {
			a.addSubscriber(name, acc, t.recent.wanted[name][acc])
		}
	}
	maps.Copy(t.wildcards, t.recent.wildcards)
}

// TopicsCreated adds new topics to the tails with a wildcard, which would otherwise miss their first records. Call it once
// Options.Image has the topics. It does not block.
func (a *API) TopicsCreated(topics []*metadata.Topic) {
	if len(topics) == 0 {
		return
	}
	a.o.Clock.AfterFunc(0, func() {
		for _, topic := range topics {
			a.extendWildcards(topic.Name)
		}
	})
}

func (a *API) extendWildcards(topic string) {
	t := &a.tails
	t.mu.Lock()
	defer t.mu.Unlock()
	for w := range t.wildcards {
		if name := (tailName{topic, w.ascii}); w.covers(topic) {
			t.recent.set(name, w.acc, true)
			a.addSubscriber(name, w.acc, true)
		}
	}
}

// tailSubscribers returns the accounts that subscribe to each topic's tail. list is server.LoginServer.Subscriptions.
func (a *API) tailSubscribers(image *metadata.Image, list func(func(account, subject string)) error) (
	listed *interest, accounts int, err error) {
	a.mu.Lock()
	byName := maps.Clone(a.byName) // names stay valid, as only this goroutine frees them; newer accounts cause another check
	a.mu.Unlock()
	listed = newInterest()
	err = list(func(name, subject string) {
		if acc := byName[name]; acc != nil {
			listed.add(image, acc, subject)
		}
	})
	return listed, len(byName), err
}

// interest resolves subscriptions to the tails of topics.
type interest struct {
	// wanted has the subscribers of each tail, with false for one that may not read the topic.
	wanted    map[tailName]map[*account]bool
	wildcards map[wildcard]bool
	// idle is the budget for maxIdleTails.
	idle *budget.Budget
}

// wildcard is an account's subscription to the tails of all topics.
type wildcard struct {
	acc   *account
	ascii bool
}

func (w wildcard) covers(topic string) bool {
	return rights.ListedRecords.Shows(w.acc.api.o.Authority, w.acc.client, topic)
}

func newInterest() *interest {
	return &interest{wanted: map[tailName]map[*account]bool{}, wildcards: map[wildcard]bool{}, idle: budget.New(2 * maxIdleTails)}
}

func (in *interest) set(name tailName, acc *account, may bool) {
	if in.wanted[name] == nil {
		in.wanted[name] = map[*account]bool{}
	}
	in.wanted[name][acc] = may
}

// add adds a subscription, and returns the tails that it has set. It ignores a subject that is not a tail.
func (in *interest) add(image *metadata.Image, acc *account, subject string) []tailName {
	token, ascii := strings.CutPrefix(subject, asciiTailPrefix)
	if !ascii {
		token = strings.TrimPrefix(subject, tailPrefix)
	}
	if token == subject {
		return nil
	}
	topic, ok := protocol.Topic(token)
	if !ok {
		return in.addWildcard(image, wildcard{acc, ascii})
	}
	name := tailName{topic, ascii}
	if _, known := in.wanted[name][acc]; known {
		return nil
	}
	_, exists := image.Topic(topic)
	may := rights.Consume.Allows(acc.api.o.Authority, acc.client, topic)
	if slot := in.idle.For(acc.client.Principal); may && exists || slot.TryGrow(1) {
		in.set(name, acc, may)
		return []tailName{name}
	}
	return nil
}

func (in *interest) addWildcard(image *metadata.Image, w wildcard) (names []tailName) {
	if in.wildcards[w] {
		return nil
	}
	in.wildcards[w] = true
	for _, topic := range image.Topics() {
		if name := (tailName{topic.Name, w.ascii}); w.covers(topic.Name) {
			in.set(name, w.acc, true)
			names = append(names, name)
		}
	}
	return names
}

var tailPrefix, asciiTailPrefix = protocol.TailSubject(""), protocol.ASCIITailSubject("")

// tailOf returns a tail, and creates it if there is none. The caller holds tails.mu.
func (a *API) tailOf(name tailName) *tail {
	t := a.tails.topics[name]
	if t == nil {
		t = &tail{subscribers: map[*account]bool{}}
		t.accounts.Store(new([]*account))
		a.tails.topics[name] = t
	}
	return t
}

// serveTail sends a topic's tail to these accounts only. The caller holds tails.mu.
func (a *API) serveTail(name tailName, subscribers map[*account]bool) {
	t, some := a.tailOf(name), false
	t.accounts.Store(new(slices.Collect(maps.Keys(subscribers))))
	for acc, may := range subscribers {
		some = some || may
		t.reportDenial(name, acc, may)
	}
	t.subscribers = subscribers
	t.subscribe(a, name, some)
}

// addSubscriber sends a topic's tail to one more account, at a cost that does not depend on the others. The caller holds tails.mu.
func (a *API) addSubscriber(name tailName, acc *account, may bool) {
	t := a.tailOf(name)
	if _, known := t.subscribers[acc]; !known {
		t.accounts.Store(new(append(*t.accounts.Load(), acc)))
	}
	t.reportDenial(name, acc, may)
	t.subscribers[acc] = may
	if may {
		t.subscribe(a, name, true)
	}
}

// reportDenial sends an error to an account that may not read the topic, unless subscribers says that it has had one.
func (t *tail) reportDenial(name tailName, acc *account, may bool) {
	if could, known := t.subscribers[acc]; !may && (!known || could) {
		acc.sendError([]byte(name.subject()), "", rights.Consume.Denied(acc.client, name.topic))
	}
}

// subscribe starts or ends the subscription at the node's own server.
func (t *tail) subscribe(a *API, name tailName, on bool) {
	switch subject := []byte(name.subject()); {
	case on && t.subscription == nil:
		t.subscription = a.relay.Subscribe(string(subject), "", func(m *wire.Message) { t.receive(a, subject, name.topic, m) })
	case !on && t.subscription != nil:
		t.subscription.Close()
		t.subscription = nil
	}
}

// receive passes a record on, on the reading goroutine of the relay.
func (t *tail) receive(a *API, subject []byte, topic string, m *wire.Message) {
	a.passing.Lock()
	defer a.passing.Unlock()
	for _, acc := range *t.accounts.Load() {
		if acc.reads([]byte(topic)) && acc.affords(m) {
			acc.deliver(subject, m)
		}
	}
}
