package payload

import (
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/spelling"
)

// CheckHeader rejects a request whose headers ask for it to be conditional, delayed or part of a transaction, as those of a publish do.
// A request has all its options in its payload, so it would take effect at once. Other headers are harmless.
func CheckHeader(verb string, m *wire.Message) error {
	var ignored, transaction []byte
	for f := range wire.Fields(m.Header) {
		switch meant := spelling.OfHeader(string(f.Name)); {
		case string(f.Name) == protocol.OffsetHeader: // the headers are those of a consumed message
			return nil
		case meant == spelling.Condition, meant == spelling.Delay:
			ignored = f.Name
		case meant == spelling.Transaction:
			transaction = f.Name
		}
	}
	if transaction != nil &&
		(verb == protocol.VerbAck || verb == protocol.VerbCommit && !gjson.GetBytes(m.Payload, "transaction").Exists()) {
		ignored = transaction
	}
	if ignored == nil {
		return nil
	}
	return msg.Errorf(kerr.InvalidRequest, "invalid request %.40s: the header %.80s would have no effect: a request has its options in "+
		"its payload; nothing was done", verb, ignored)
}
