package intake

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// requestTimeout is how long a request waits for its answer, unless its context ends sooner.
const requestTimeout = 30 * time.Second

// AskGroup sends a request that is not from a member to a consumer group, with a verb of protocol.GroupSubject. The answer can
// have an error of its own. The caller reserves the memory for a large question.
func (a *API) AskGroup(ctx context.Context, c *auth.Client, group, verb string, question, answer any) error {
	from := &consume.Caller{Client: c, Inbox: a.inbox, Reserved: true}
	return a.ask(ctx, protocol.GroupSubject(group, verb), question, answer, func(m *wire.Message) { a.o.Group(from, m) })
}

// ask passes a request to a handler, and decodes its only answer.
func (a *API) ask(ctx context.Context, subject string, question, answer any, handle func(*wire.Message)) error {
	var text []byte
	if question != nil {
		var err error
		if text, err = json.Marshal(question); err != nil {
			return fmt.Errorf("asking %s: %w", subject, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var failed error
	err := a.exchange(ctx, func(_ int, m *wire.Message) bool {
		if failed = failure(m); failed == nil {
			failed = json.Unmarshal(m.Payload, answer)
		}
		return true
	}, func(reply string) {
		handle(&wire.Message{Subject: []byte(subject), Reply: []byte(reply + "0"), Payload: text})
	})
	if err != nil {
		return err
	}
	return failed
}
