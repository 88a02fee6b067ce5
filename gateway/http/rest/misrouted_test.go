package rest

import (
	"crypto/rand"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/groupclient"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/model"
)

func TestConsumerLeavesItsGroupOnlyIfItsClientHasMoved(t *testing.T) {
	const own = `{"group":"g","consumer":"one","principal":"User:ann"}`
	for name, test := range map[string]struct {
		hint              string
		returns, wantLeft bool
	}{
		"the client has moved": {hint: own, wantLeft: true},
		"the client returns":   {hint: own, returns: true},
		"another user":         {hint: `{"group":"g","consumer":"one","principal":"User:bob"}`},
		"a takeover":           {hint: `{"group":"g","member":"one","node":2}`},
	} {
		now, left := clock.NewVirtual(time.UnixMilli(1_700_000_000_000)), false
		member, err := groupclient.New(groupclient.Options{Clock: now, Random: rand.Reader, Serve: func(r *groups.Request) {
			left = left || r.Verb == model.VerbLeave
			r.Out.Respond(r.Reply, model.StatusEnd, &model.Status{}, nil)
		}}).NewMember("g")
		if err != nil {
			t.Fatal(err)
		}
		a, ann := New(Options{Clock: now, Log: zerolog.Nop()}), &auth.Client{Principal: auth.User("ann")}
		c := &consumer{id: consumerName{"g", "one"}, client: ann, busy: make(chan struct{}, 1), used: now.Now()}
		c.joined.Store(&membership{Member: member})
		if err := a.consumers.add(c); err != nil {
			t.Fatal(err)
		}
		a.watch(c)
		use := func() {
			q := httptest.NewRequest("GET", "/", nil)
			q.SetPathValue("group", "g")
			q.SetPathValue("consumer", "one")
			_, done, err := (&request{Request: q, api: a, client: ann}).use()
			if err != nil {
				t.Fatalf("%s: got error %v, want the consumer", name, err)
			}
			done()
		}
		a.Hear([]byte(test.hint))
		now.Advance(touchInterval)
		if test.returns {
			use()
		}
		now.Advance(misroutedTimeout)
		if left != test.wantLeft {
			t.Errorf("%s: the consumer has left its group: got %v, want %v", name, left, test.wantLeft)
		}
		use()
	}
}
