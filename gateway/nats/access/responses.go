package access

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// readToken begins the token of a readID, which follows the account's inbox in a reply subject. A client may use one subject for
// several requests.
const readToken = "read-"

// A failed leader's responses never finish, so an account forgets an unfinished response after maxResponses later reads. The account prunes
// whenever its number of unfinished responses has grown by pruneEvery.
const maxResponses, pruneEvery = 100_000, 1000

var errIncomplete = msg.Errorf(kerr.ThrottlingQuotaExceeded,
	"the node has too many records queued for sending, so this response is incomplete: try again")

// readID identifies a fetch, a pull or a take, whose response consists of records and a status.
type readID struct {
	// number increases with each of the node's reads.
	number uint64
	// source is a hash of the account and the subject of a fetch, and otherwise 0.
	source uint32
}

// addTo adds the id to the result of replySubject.
func (id readID) addTo(acc *account, reply []byte) []byte {
	return slices.Insert(reply, len(acc.caller.ID), fmt.Appendf(nil, "%s%x-%x.", readToken, id.number, id.source)...)
}

// cutReadID splits what follows the account's inbox in a subject. token is nil if there is no readID.
func cutReadID(subject []byte) (token, clients []byte) {
	rest, found := bytes.CutPrefix(subject, []byte(readToken))
	if !found {
		return nil, subject
	}
	token, clients, _ = bytes.Cut(rest, []byte("."))
	return token, clients
}

func parseReadID(token []byte) readID {
	first, second, _ := bytes.Cut(token, []byte("-"))
	number, _ := strconv.ParseUint(string(first), 16, 64) // only addTo writes tokens
	source, _ := strconv.ParseUint(string(second), 16, 32)
	return readID{number, uint32(source)}
}

// response is that of a read, from its first message to its status.
type response struct {
	readID
	bytes      int
	hasRecords bool
	// failed is why no more of it is passed on.
	failed error
}

// passes reports whether to forward a message of a response. The caller holds API.passing. Once a message is dropped, so is the
// rest of the response, and an error replaces the final status, whose offsets would make the client skip the missing records.
func (acc *account) passes(token, reply []byte, m *wire.Message, isRecord bool) bool {
	a, r := acc.api, acc.responses[string(token)]
	if !isRecord && consume.GivesUpTurn(m) {
		a.fetches.endTurn(parseReadID(token).number)
		return false
	}
	if r == nil {
		if r = (&response{readID: parseReadID(token), hasRecords: isRecord}); isRecord {
			r.failed = acc.checkQuota(reply, m)
			acc.remember(token, r)
		}
	}
	r.bytes += len(m.Subject) + len(m.Header) + len(m.Payload)
	if r.failed == nil && (r.number <= a.lostReads || acc.drops()) {
		r.failed = errIncomplete
	}
	if isRecord {
		return r.failed == nil
	}
	delete(acc.responses, string(token))
	if r.source != 0 && a.fetches.end(acc, r, m.Payload) || string(reply) == lookupSubject {
		return false
	}
	if r.failed != nil {
		acc.sendError(reply, protocol.StatusEnd, r.failed)
	}
	return r.failed == nil
}

func (acc *account) remember(token []byte, r *response) {
	if acc.responses == nil {
		acc.responses = map[string]*response{}
	} else if len(acc.responses)%pruneEvery == pruneEvery-1 {
		maps.DeleteFunc(acc.responses, func(_ string, old *response) bool {
			return old.failed == nil && old.number+maxResponses < r.number
		})
	}
	acc.responses[string(token)] = r
}

// noteRelay is called for each relayed response. After a break of the relay's connection, the first shows that its subscription is back.
// All reads before that may have lost messages.
func (a *API) noteRelay() {
	if a.relayBroke {
		a.passing.Lock()
		defer a.passing.Unlock()
		a.relayBroke, a.lostReads = false, a.reads.Load()
	}
}
