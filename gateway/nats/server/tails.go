package server

import (
	"bytes"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/network/bus/private"
)

// maxWatchedSubscriptions bounds the work before each read from a client. The tails of a client with more subscriptions are not reported.
const maxWatchedSubscriptions = 1000

// tailWatch reports a client's new subscriptions to tails. The server has no hook for SUB, but it has processed what it has read when it
// reads again. Only the client's reading goroutine uses a tailWatch.
type tailWatch struct {
	client *internals
	report func(subjects []string)
	// generation is the server's atomic count of changes to the subscriptions of the client's account.
	generation *uint64
	// checked is the generation at which the client had the known tails.
	checked uint64
	known   map[string]bool
}

func newTailWatch(c server.ClientAuthentication, account *server.Account, report func(subjects []string)) *tailWatch {
	return &tailWatch{client: internalsOf(c), report: report, generation: private.Generation.Of(*private.Sublist.Of(account))}
}

// check reports the tails that the client has subscribed to since the last call.
func (w *tailWatch) check() {
	generation := atomic.LoadUint64(w.generation)
	if generation == w.checked || w.client.countSubscriptions() > maxWatchedSubscriptions {
		return
	}
	var added []string
	tails := make(map[string]bool, len(w.known))
	w.client.subjects(maxWatchedSubscriptions, func(subject []byte) {
		if !bytes.HasPrefix(subject, []byte("troupe.")) { // clientPermissions allow only tails there
			return
		}
		tails[string(subject)] = true
		if !w.known[string(subject)] {
			added = append(added, string(subject))
		}
	})
	w.checked, w.known = generation, tails
	if len(added) > 0 {
		w.report(added)
	}
}
