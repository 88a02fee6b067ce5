//go:build e2e

package guards

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

const takeRoute = "POST /queues/{group}/take/{topics}"

var jobAcks = bodies{
	"empty":   `{"acks":[<{},>{}]}`,
	"workers": `{"acks":[<{"receipt":"guarded:0:0:w@","outcome":"accept"},>{"receipt":"guarded:0:0:w","outcome":"accept"}]}`,
	"range":   `{"acks":[<{"receipt":"guarded:0:0-9223372036854775807:w","outcome":"renew"},>{"receipt":"a:0:0:w","outcome":"renew"}]}`,
	"reason":  `{"acks":[{"receipt":"guarded:0:0:w","outcome":"reject","reason":"<r>"}]}`,
}

// newShareGroup returns a group that begins with the oldest records.
func (n *node) newShareGroup() string {
	group := uniqueName()
	n.sendNATS(admin, &nats.Msg{Subject: protocol.AdminSubject(protocol.AlterGroupConfigs),
		Data: fmt.Appendf(nil, `{"group":%q,"set":{"share.auto.offset.reset":"earliest"}}`, group)}, false, requestDeadline)
	return group
}

// natsTakes have a worker of a new group take the stored bombs, in each format.
func natsTakes(r protocol.Request) []input {
	if r.Verb != protocol.VerbTake {
		return nil
	}
	in := func(format string) []input {
		return readInputs(format, func(n *node, topic string) sender {
			return func(user string) outcome {
				body := fmt.Appendf(nil, `{"topics":[%q],"max_records":1000,"wait_ms":1000,"format":%q}`, topic, format)
				subject := protocol.GroupSubject(n.newShareGroup(), r.Verb)
				return n.sendNATS(user, &nats.Msg{Subject: subject, Data: body}, true, requestDeadline)
			}
		})
	}
	return slices.Concat(in("records"), in("batches"))
}

// httpTakes is natsTakes for HTTP.
func httpTakes(route string) []input {
	if route != takeRoute {
		return nil
	}
	return readInputs("stored", func(n *node, topic string) sender {
		return func(user string) outcome {
			path := "/queues/" + n.newShareGroup() + "/take/" + topic
			return n.sendHTTP(user, httpRequest{method: http.MethodPost, path: path, query: "limit=1000&wait=60"}, requestDeadline)
		}
	})
}
