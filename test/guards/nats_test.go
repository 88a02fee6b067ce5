//go:build e2e

package guards

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// maxNATSBytes leaves room for the headers of a batch.
const maxNATSBytes = protocol.MaxPayload - 256

// bodies are templates for expand, by name.
type bodies map[string]string

// withPatterns returns the bodies, and those with a costly pattern in place of the %s of a template.
func (b bodies) withPatterns(template string) bodies {
	for name, pattern := range costlyPatterns {
		b[name] = fmt.Sprintf(template, strconv.Quote(pattern))
		b["short "+name] = fmt.Sprintf(template, strconv.Quote(string(expand(pattern, 300))))
	}
	return b
}

// anyJSON are the generic inputs of every request with a JSON body.
var anyJSON = bodies{"nested": `{"x":<[>`, "unknown fields": `{<"@":0,>"x":0}`}

var (
	nameLists = bodies{"empty": `{"names":[<"",>""]}`, "distinct": `{"names":[<"@",>"0"]}`}
	// natsBodies has the bodies of the requests to groups and of administration, by verb.
	natsBodies = map[string]bodies{
		protocol.VerbPull:   memberBodies(`"wait_ms":1`),
		protocol.VerbPush:   memberBodies(`"deliver":"` + inbox + `"`),
		protocol.VerbCredit: {"revoked": `{"member":"m","revoked":[<{},>{}]}`, "paused": `{"member":"m","paused":[{"partitions":[<0,>0]}]}`},
		protocol.VerbCommit: {
			"empty": `{"offsets":[<{},>{}]}`, "distinct": `{"offsets":[<{"topic":"guarded","partition":@,"offset":0},>{"topic":"a","offset":0}]}`,
		},
		protocol.VerbSeek: {
			"empty": `{"positions":[<{},>{}]}`, "times": `{"positions":[<{"topic":"guarded","time":@},>{"topic":"guarded","time":0}]}`,
		},
		protocol.VerbLeave:      {"member": `{"member":"<m>"}`},
		protocol.VerbDescribe:   {},
		protocol.ListTopics:     {},
		protocol.DescribeTopics: {"distinct": nameLists["distinct"], "existing": `{"names":[<"guarded",>"guarded"]}`},
		protocol.CreateTopics: {
			"empty": `{"topics":[<{},>{}]}`, "distinct": `{"validate_only":true,"topics":[<{"name":"@","partitions":1000},>{"name":"0"}]}`,
			"configs": `{"topics":[{"name":"a","configs":{<"@":"",>"a":""}}]}`,
		},
		protocol.DeleteTopics: nameLists,
		protocol.DeleteRecords: {
			"empty":    `{"offsets":[<{"offset":0},>{"offset":0}]}`,
			"distinct": `{"offsets":[<{"topic":"guarded","partition":@,"offset":0},>{"topic":"a","offset":0}]}`,
			"same":     `{"offsets":[<{"topic":"guarded","offset":0},>{"topic":"a","offset":0}]}`,
		},
		protocol.Lookup:           {"key": `{"topic":"guarded","key":"<k>"}`, "topic": `{"key":"","topic":"<t>"}`},
		protocol.CreatePartitions: {"empty": `{"topics":[<{},>{}]}`, "distinct": `{"topics":[<{"name":"@"},>{"name":"0"}]}`},
		protocol.AlterConfigs: {
			"empty": `{"topics":[<{},>{}]}`, "set": `{"topics":[{"name":"guarded","set":{<"@":"",>"a":""}}]}`,
			"delete": `{"topics":[{"name":"guarded","delete":[<"@",>""]}]}`,
		},
		protocol.DescribeCluster:  {},
		protocol.InitProducerID:   {},
		protocol.InitTransactions: {"id": `{"transactional_id":"<t>"}`},
		protocol.EndTransaction:   {"id": `{"transactional_id":"<t>"}`},
		protocol.ListGroups:       {},
		protocol.DeleteGroups:     nameLists,

		protocol.VerbTake:       {"topics": `{"topics":[<"@",>"0"]}`, "worker": `{"topics":["guarded"],"worker":"<w>"}`},
		protocol.VerbAck:        jobAcks,
		protocol.VerbCancelTake: {"worker": `{"worker":"<w>"}`},
		protocol.VerbLeaveQueue: {"worker": `{"worker":"<w>"}`},
		protocol.AlterGroupConfigs: {
			"set": `{"group":"g","set":{<"@":"",>"a":""}}`, "delete": `{"group":"g","delete":[<"@",>""]}`,
		},
		protocol.DescribeGroupConfigs: {"group": `{"group":"<g>"}`},
	}
)

func memberBodies(more string) bodies {
	head := `{"member":"m",` + more
	return bodies{
		"topics": head + `,"topics":[<"@",>"0"]}`, "owned": head + `,"topics":["guarded"],"owned":[<{},>{}]}`,
	}.withPatterns(head + `,"pattern":%s}`)
}

// natsEntries returns the subjects of the NATS API, and fails the test for one without inputs.
func natsEntries(t *testing.T) (all []entry) {
	for _, r := range protocol.Requests() {
		var inputs []input
		switch own, known := natsBodies[r.Verb]; {
		case known:
			inputs = slices.Concat(bodyInputs(r, anyJSON, true), bodyInputs(r, own, false), memberReads(r), natsTakes(r))
		case r.Kind == protocol.Fetch || r.Kind == protocol.Lead && strings.HasSuffix(r.Subject, ".fetch"):
			inputs = append(bodyInputs(r, anyJSON, true), natsReads(r, func(string) string { return `{"time":0,"max_records":100}` })...)
		case r.Kind == protocol.Publish || r.Kind == protocol.Lead:
			inputs = publishInputs(r)
		case r.Kind == protocol.Tail:
			inputs = sortedInputs(storedBombs, func(name string, b bomb) input { return tailInput(r, name, b) })
		default:
			t.Errorf("the subject %s has no inputs: add its most expensive bodies to natsBodies", r.Subject)
		}
		all = append(all, entry{"nats " + r.Subject, inputs})
	}
	return all
}

// subjectOf returns the subject of a request for a topic, and for a new group.
func subjectOf(r protocol.Request, topic string) string {
	return strings.NewReplacer("<topic>", topic, "<N>", "0", "<group>", uniqueName()).Replace(r.Subject)
}

// natsSender sends a message to the subject of a request.
func natsSender(n *node, r protocol.Request, topic string, header nats.Header, data []byte, reads bool) sender {
	return func(user string) outcome {
		return n.sendNATS(user, &nats.Msg{Subject: subjectOf(r, topic), Header: header, Data: data}, reads, requestDeadline)
	}
}

func bodyInputs(r protocol.Request, templates bodies, generic bool) []input {
	return sortedInputs(templates, func(name, template string) input {
		return input{name, generic, func(_ *testing.T, n *node, size scale) sender {
			return natsSender(n, r, existing, nil, expand(template, size.of(maxNATSBytes)), false)
		}}
	})
}

func natsReads(r protocol.Request, body func(topic string) string) []input {
	return readInputs("stored", func(n *node, topic string) sender { return natsSender(n, r, topic, nil, []byte(body(topic)), true) })
}

func memberReads(r protocol.Request) []input {
	more, reads := map[string]string{
		protocol.VerbPull: `"wait_ms":1000`, protocol.VerbPush: `"deliver":"` + inbox + `","credit":100`,
	}[r.Verb]
	if !reads {
		return nil
	}
	return natsReads(r, func(topic string) string {
		return fmt.Sprintf(`{"member":"m","topics":[%q],"reset":"earliest",%s}`, topic, more)
	})
}

func publishInputs(r protocol.Request) []input {
	inputs := append(bodyInputs(r, bodies{"value": "<v>"}, true), input{"headers", false, func(_ *testing.T, n *node, size scale) sender {
		return natsSender(n, r, existing, nats.Header{"h": make([]string, size.of(maxNATSBytes)/len("h: \r\n"))}, nil, false)
	}})
	// The first message with an id makes the leader read the ids at the end of its log.
	inputs = append(inputs, readInputs("id after", func(n *node, topic string) sender {
		return natsSender(n, r, topic, nats.Header{nats.MsgIdHdr: {uniqueName()}}, nil, false)
	})...)
	return append(inputs, sortedInputs(bombs, func(name string, b bomb) input {
		return input{name, false, func(t *testing.T, n *node, size scale) sender {
			n.createTopic(t, "large", largeBatches)
			return natsSender(n, r, "large", nats.Header{protocol.Batch: {"2"}}, b.batch(size), false)
		}}
	})...)
}

// tailInput has each subscriber produce a batch, and then small ones until a record arrives: a tail may have gaps.
func tailInput(r protocol.Request, name string, b bomb) input {
	return input{name, false, func(t *testing.T, n *node, size scale) sender {
		topic, batch := uniqueName(), b.batch(size)
		n.createTopic(t, topic, largeBatches)
		return func(user string) outcome {
			sub, got := n.subscribe(user, subjectOf(r, topic), requestDeadline)
			if sub == nil {
				return got
			}
			defer sub.conn.Close()
			for next, end := batch, time.Now().Add(requestDeadline); time.Now().Before(end); next = smallBatch() {
				if got := n.request(user, produceRequest(topic, next), requestDeadline); got.verdict != succeeded {
					return got
				}
				if _, err := sub.NextMsg(time.Second); err == nil {
					return outcome{succeeded, "a record"}
				} else if !errors.Is(err, nats.ErrTimeout) {
					return brokenNATS(err)
				}
			}
			return outcome{hung, "no record"}
		}
	}}
}

// subscription is the only one of its connection.
type subscription struct {
	*nats.Subscription
	conn *nats.Conn
}

// subscribe returns nil and the reason if it fails.
func (n *node) subscribe(user, subject string, deadline time.Duration) (*subscription, outcome) {
	// All that a client without credentials can send is its CONNECT line.
	login := nats.Name(strings.Repeat("n", 30<<10))
	if user != "" {
		login = nats.UserInfo(user, passwordOf(user))
	}
	conn, err := nats.Connect("tls://"+n.nats, login, nats.Secure(n.tls), nats.NoReconnect(), nats.Timeout(deadline),
		nats.FlusherTimeout(deadline), nats.PermissionErrOnSubscribe(true),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return nil, brokenNATS(err)
	}
	sub, err := conn.SubscribeSync(subject)
	if err == nil {
		err = errors.Join(sub.SetPendingLimits(-1, -1), conn.FlushTimeout(deadline))
	}
	if err != nil {
		conn.Close()
		return nil, brokenNATS(err)
	}
	return &subscription{sub, conn}, outcome{}
}

// inbox stands in a body for the subject on which its sender receives.
const inbox = "_INBOX.xxxxxxxxxxxxxxxxxxxxxx"

// sendNATS sends a request on a new connection, and waits for the response. A request that reads is repeated until records
// arrive, and ends with the status after them. The node drops messages for a client that reads too slowly, so silence ends
// it, too.
func (n *node) sendNATS(user string, m *nats.Msg, reads bool, deadline time.Duration) outcome {
	m.Reply = nats.NewInbox()
	m.Data = []byte(strings.Replace(string(m.Data), inbox, m.Reply, 1))
	sub, got := n.subscribe(user, m.Reply, deadline)
	if sub == nil {
		return got
	}
	defer sub.conn.Close()
	end, records, patience := time.Now().Add(deadline), 0, bystanderDeadline
	for err := sub.conn.PublishMsg(m); ; {
		var response *nats.Msg
		if err == nil {
			response, err = sub.NextMsg(patience)
		}
		switch {
		case time.Now().After(end):
			return outcome{hung, fmt.Sprintf("%d messages", records)}
		case errors.Is(err, nats.ErrTimeout) && records > 0:
			return outcome{succeeded, fmt.Sprintf("%d messages, and no status", records)}
		case errors.Is(err, nats.ErrTimeout):
			return outcome{dropped, "no response"}
		case err != nil:
			return brokenNATS(err)
		case bytes.Contains(response.Data, []byte(`"error":{`)): // of the request, or of a part of it
			_, text, _ := bytes.Cut(response.Data, []byte(`"error":`))
			return judgeError(string(text))
		case reads && response.Header.Get(protocol.StatusHeader) == "":
			records, patience = records+1, 10*time.Second
		case reads && records == 0:
			err = sub.conn.PublishMsg(m)
		default:
			return outcome{succeeded, fmt.Sprintf("%d messages, then %.100s", records, response.Data)}
		}
	}
}

func brokenNATS(err error) outcome {
	switch {
	case errors.Is(err, nats.ErrAuthorization), errors.Is(err, nats.ErrPermissionViolation):
		return outcome{denied, err.Error()}
	case errors.Is(err, nats.ErrMaxPayload):
		return outcome{tooLarge, err.Error()}
	case errors.Is(err, nats.ErrTimeout):
		return outcome{hung, err.Error()}
	}
	return broken(err)
}
