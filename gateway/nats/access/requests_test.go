package access

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// annsAccount returns the open account of a user who may do everything.
func annsAccount(t *testing.T) *account {
	authority, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: clock.System(), Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	a := &API{o: Options{Authority: authority, Image: metadatatest.New(t).Image, Clock: clock.System(),
		Leader: func(string, int32) msg.NodeID { return 1 }}}
	a.fetches = newAdmission(a.o.Clock)
	ann := &auth.Client{Principal: auth.User("ann")}
	acc := &account{api: a, client: ann, caller: &groups.Caller{Client: ann}, fetchHeader: consume.FetchHeader(ann), name: "1",
		opened: make(chan struct{}), grants: map[string]*grant{}}
	close(acc.opened)
	a.byName = map[string]*account{acc.name: acc}
	return acc
}

func TestFetchOfTheMaximumSizeIsPassedOnWithItsHeader(t *testing.T) {
	acc, passed := annsAccount(t), &wire.Message{}
	acc.api.o.Fetch = func(m *wire.Message) { passed = m }
	const fetch = `{"offset":7}`
	acc.receive(&wire.Message{Subject: []byte(protocol.FetchSubject("t", 0)), Reply: []byte("_INBOX.x"),
		Payload: []byte(fetch + strings.Repeat(" ", protocol.MaxPayload-len(fetch)))})
	var q model.FetchRequest
	if err := json.Unmarshal(passed.Payload, &q); err != nil || q.Offset == nil || *q.Offset != 7 {
		t.Errorf("got %+v, %v, want a fetch of offset 7", q, err)
	}
	if len(passed.Header) == 0 || !wire.Fits(passed.Subject, passed.Reply, passed.Header, passed.Payload) {
		t.Errorf("got %d bytes of header and %d of payload, want both within a message", len(passed.Header), len(passed.Payload))
	}
}
