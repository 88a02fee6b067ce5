package rest

import (
	"cmp"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
)

// A client that has disappeared sends no request that deletes its consumer.
func TestConsumersWithoutRequestsAreRemoved(t *testing.T) {
	now := clock.NewVirtual(time.UnixMilli(1_700_000_000_000))
	a := New(Options{Clock: now, Log: zerolog.Nop()})
	ann := &auth.Client{Principal: auth.Anonymous}
	for _, name := range []string{"gone", "used"} {
		c := &consumer{id: consumerName{"g", name}, client: ann, busy: make(chan struct{}, 1), used: now.Now()}
		if err := a.consumers.add(c); err != nil {
			t.Fatal(err)
		}
		a.watch(c)
	}
	use := func(name string) error {
		q := httptest.NewRequest("GET", "/", strings.NewReader(""))
		q.SetPathValue("group", "g")
		q.SetPathValue("consumer", name)
		_, done, err := (&request{Request: q, api: a, client: ann}).use()
		if err == nil {
			done()
		}
		return err
	}
	for passed := time.Duration(0); passed < idleTimeout+touchInterval; passed += touchInterval {
		if err := use("used"); err != nil {
			t.Fatalf("a consumer that has requests: %v after %v", err, passed)
		}
		now.Advance(touchInterval)
	}
	if err := use("gone"); err == nil {
		t.Errorf("a consumer is still there %v after its last request", idleTimeout)
	}
}

func TestOneUserLeavesConsumersForOthers(t *testing.T) {
	a := New(Options{Clock: clock.System(), Log: zerolog.Nop()})
	add := func(user string) (*consumer, error) {
		c := &consumer{id: consumerName{group: "g"}, client: &auth.Client{Principal: auth.User(user)}}
		return c, a.consumers.add(c)
	}
	var anns []*consumer
	for c, err := add("ann"); err == nil; c, err = add("ann") {
		anns = append(anns, c)
	}
	if len(anns) != maxConsumers {
		t.Errorf("got %d consumers of ann, want %d", len(anns), maxConsumers)
	}
	subscribed := 0
	for subscribed < len(anns) && anns[subscribed].keep(maxSubscriptionBytes) == nil {
		subscribed++
	}
	if most := maxKeptBytes / maxSubscriptionBytes; subscribed > most || subscribed < most*9/10 {
		t.Errorf("got %d of the largest subscriptions, want about %d", subscribed, most)
	}
	bob, err := add("bob")
	if err = cmp.Or(err, bob.keep(maxSubscriptionBytes)); err != nil {
		t.Errorf("a consumer of bob: got error %v, want none", err)
	}
	for _, c := range append(anns, bob) {
		if err := c.close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if slots, bytes := a.consumers.slots.InUse(), a.consumers.memory.InUse(); slots != 0 || bytes != 0 {
		t.Errorf("without consumers: got %d slots and %d bytes in use, want none", slots, bytes)
	}
}
