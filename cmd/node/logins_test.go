package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// patience is how long tests wait for something that should happen soon.
const patience = 30 * time.Second

// secured is a node on which NATS clients log in and rights are enforced. Kafka clients may do everything, as User:ANONYMOUS.
type secured struct {
	*testing.T
	node  *Node
	admin *kadm.Client
}

func newSecured(t *testing.T, users ...string) *secured {
	t.Helper()
	o := options(t, t.TempDir())
	o.NATS, o.NATSWebSocket, o.NATSLogin = "127.0.0.1:0", "127.0.0.1:0", LoginRequired
	o.Static = map[string]string{"authorizer.class.name": "StandardAuthorizer", "super.users": "User:ANONYMOUS"}
	s := &secured{T: t, node: start(t, o)}
	s.admin = kadm.NewClient(client(t, s.node))
	for _, u := range users {
		s.setPassword(u, u)
	}
	return s
}

func (s *secured) setPassword(user, password string) {
	s.Helper()
	made, err := s.admin.AlterUserSCRAMs(s.Context(), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	if err != nil || made[user].Err != nil {
		s.Fatalf("setting the password of %s: %+v, %v", user, made, err)
	}
}

func (s *secured) allow(user string, rules *kadm.ACLBuilder) {
	s.Helper()
	made, err := s.admin.CreateACLs(s.Context(), rules.Allow("User:"+user))
	if err != nil || len(made) == 0 || made[0].Err != nil {
		s.Fatalf("creating a rule: %+v, %v", made, err)
	}
}

func (s *secured) connect(user string, options ...nats.Option) *nats.Conn {
	s.Helper()
	conn, err := nats.Connect(s.node.NATSAddr(), append(options, nats.UserInfo(user, user), nats.NoReconnect(), nats.Timeout(patience))...)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(conn.Close)
	return conn
}

// request sends a request, and returns the name of the error in the answer, "" for none.
func (s *secured) request(conn *nats.Conn, subject, body string, headers ...string) (failure string, answer *nats.Msg) {
	s.Helper()
	m := nats.NewMsg(subject)
	m.Data = []byte(body)
	for i := 0; i < len(headers); i += 2 {
		m.Header.Set(headers[i], headers[i+1])
	}
	answer, err := conn.RequestMsg(m, patience)
	if err != nil {
		s.Fatalf("%s %.100s: %v", subject, body, err)
	}
	return answer.Header.Get(protocol.ErrorName), answer
}

const (
	topicRefusal       = "TOPIC_AUTHORIZATION_FAILED"
	groupRefusal       = "GROUP_AUTHORIZATION_FAILED"
	transactionRefusal = "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
	clusterRefusal     = "CLUSTER_AUTHORIZATION_FAILED"
)

// A user without rights gets Kafka's error for every request, whether its subject exists or not.
func TestNATSClientsWithoutRightsAreRefused(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "eve")
	createTopic(t, s.node, "orders", 1)
	eve := s.connect("eve")
	for _, topic := range []string{"orders", "missing"} {
		group := `{"member":"m","topics":["` + topic + `"],"offsets":[{"topic":"` + topic + `","partition":0,"offset":0}]}`
		for _, c := range []struct{ subject, body, want string }{
			{"troupe." + topic, "x", topicRefusal},
			{"troupe." + topic + ".p0", "x", topicRefusal},
			{"troupe.topic." + topic + ".p0", "x", topicRefusal},
			{"troupe.fetch." + topic + ".p0", `{"offset":0}`, topicRefusal},
			{"troupe.topic." + topic + ".p0.fetch", `{"offset":0}`, topicRefusal},
			{"troupe.group.g.pull", group, groupRefusal},
			{"troupe.group.g.push", group, groupRefusal},
			{"troupe.group.g.commit", group, groupRefusal},
			{"troupe.group.g.seek", group, groupRefusal},
			{"troupe.group.g.leave", group, groupRefusal},
			{"troupe.group.g.describe", "", groupRefusal},
			{"troupe.admin.init-producer-id", "", clusterRefusal},
			{"troupe.admin.init-transactions", `{"transactional_id":"bank"}`, transactionRefusal},
			{"troupe.admin.end-transaction", `{"transactional_id":"bank"}`, transactionRefusal},
		} {
			if got, answer := s.request(eve, c.subject, c.body); got != c.want {
				t.Errorf("%s %s: got %q (%s), want %s", c.subject, c.body, got, answer.Data, c.want)
			}
		}
		for verb, body := range map[string]string{
			protocol.DescribeTopics: `{"names":["%s"]}`, protocol.DeleteTopics: `{"names":["%s"]}`,
			protocol.CreateTopics:     `{"topics":[{"name":"%s"}]}`,
			protocol.CreatePartitions: `{"topics":[{"name":"%s","partitions":9}]}`, protocol.AlterConfigs: `{"topics":[{"name":"%s"}]}`,
		} {
			_, answer := s.request(eve, protocol.AdminSubject(verb), fmt.Sprintf(body, topic))
			var got model.TopicResults
			if err := json.Unmarshal(answer.Data, &got); err != nil || len(got.Topics) != 1 || got.Topics[0].Error == nil ||
				got.Topics[0].Error.Name != topicRefusal {
				t.Errorf("%s of %s: got %s, want %s", verb, topic, answer.Data, topicRefusal)
			}
		}
	}
	for verb, want := range map[string]string{protocol.ListTopics: `{"topics":[]}`, protocol.ListGroups: `{"groups":[]}`} {
		if _, answer := s.request(eve, protocol.AdminSubject(verb), ""); string(answer.Data) != want {
			t.Errorf("%s: got %s, want %s", verb, answer.Data, want)
		}
	}
	if topics, err := s.admin.ListTopics(t.Context()); err != nil || topics.Has("missing") {
		t.Errorf("topics are %v, %v: a refused request has created one", topics.Names(), err)
	}
}

// Whatever a client subscribes to, it receives only what is meant for its own principal.
// ruleFor returns the rule for a right to a group, or to what is called orders. It has no user yet.
func ruleFor(r protocol.Right, group string) *kadm.ACLBuilder {
	rule := kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.ACLOperation(r.Operation)).AllowHosts()
	switch r.Resource {
	case msg.TopicACLResource:
		return rule.Topics("orders")
	case msg.GroupACLResource:
		return rule.Groups(group)
	case msg.TransactionalIDACLResource:
		return rule.TransactionalIDs("orders")
	}
	return rule.Clusters()
}

// The rights that the table names are enough, and none of them can be left out.
func TestNATSRequestsNeedTheRightsOfTheTable(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "eve")
	createTopic(t, s.node, "orders", 1)
	eve := s.connect("eve")
	refused := func(r protocol.Request, group string) bool {
		subject := strings.NewReplacer("<topic>", "orders", "<group>", group, "<N>", "0").Replace(r.Subject)
		body := `{"member":"m","deliver":"deliver.m","names":["orders"],"transactional_id":"orders",` +
			`"topics":[{"name":"orders","partitions":1,"set":{}}],"offsets":[{"topic":"orders","partition":0,"offset":0}],` +
			`"positions":[{"topic":"orders","partition":0,"from":"earliest"}]}`
		if r.Kind == protocol.GroupRequest {
			body = strings.Replace(body, `{"name":"orders","partitions":1,"set":{}}`, `"orders"`, 1)
		}
		if r.Kind == protocol.Fetch || r.Kind == protocol.Lead {
			body = `{"offset":0}`
		}
		if r.Verb == protocol.VerbCommit || r.Verb == protocol.VerbSeek {
			body = strings.Replace(body, `"member":"m",`, "", 1) // no member, which would have to join first
		}
		if own, strict := map[string]string{
			protocol.VerbTake: `{"topics":["orders"]}`, protocol.VerbAck: `{"acks":[{"receipt":"orders:0:0:m","outcome":"accept"}]}`,
			protocol.AlterGroupConfigs: `{"group":"orders","set":{"share.ordering":"key"}}`, protocol.Lookup: `{"topic":"orders","key":"k"}`,
			protocol.DescribeGroupConfigs: `{"group":"orders"}`, protocol.VerbLeave: `{"member":"m"}`,
			protocol.EndTransaction: `{"transactional_id":"orders"}`,
		}[r.Verb]; strict {
			body = own
		}
		_, answer := s.request(eve, subject, body)
		return strings.Contains(answer.Header.Get(protocol.ErrorName)+string(answer.Data), "AUTHORIZATION_FAILED")
	}
	for _, r := range protocol.Requests() {
		if len(r.Rights) == 0 || r.Kind == protocol.Tail { // a tail is no request
			continue
		}
		group := "orders"
		if r.Kind == protocol.GroupRequest {
			group = r.Verb // which has members only if this request joins it
		}
		for _, right := range r.Rights {
			poll.Until(s, r.Subject+" is refused until it has all rights", func() bool { return refused(r, group) })
			s.allow("eve", ruleFor(right, group))
		}
		poll.Until(s, fmt.Sprintf("%s is allowed with %v", r.Subject, r.Rights), func() bool { return !refused(r, group) })
		for _, right := range r.Rights {
			if _, err := s.admin.DeleteACLs(t.Context(), ruleFor(right, group).Allow("User:eve")); err != nil {
				t.Fatal(err)
			}
			poll.Until(s, r.Subject+" is refused without one of its rights", func() bool { return refused(r, group) })
			s.allow("eve", ruleFor(right, group))
		}
		for _, right := range r.Rights {
			if _, err := s.admin.DeleteACLs(t.Context(), ruleFor(right, group).Allow("User:eve")); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestNATSClientsReceiveNothingOfOthers(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann", "eve")
	s.allow("ann", kadm.NewACLs().Topics("orders").Groups("billing").Operations(kadm.OpRead, kadm.OpWrite, kadm.OpCreate))
	eve := s.connect("eve")
	heard := make(chan *nats.Msg, 1000)
	for _, subject := range []string{"_INBOX.>", "deliver.>", "troupe.tail.*", ">"} {
		if _, err := eve.ChanSubscribe(subject, heard); err != nil {
			t.Fatal(err)
		}
	}
	if err := eve.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{s.node.NATSAddr(), "ws://" + s.node.WebSocketAddr()} {
		ann, err := nats.Connect(address, nats.Timeout(patience), nats.UserInfo("ann", "ann"))
		if err != nil {
			t.Fatal(err)
		}
		defer ann.Close()
		s.useEverything(ann)
	}
	if err := eve.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	if len(heard) > 0 {
		m := <-heard
		t.Errorf("another user received %d messages, the first on %s: %s", len(heard)+1, m.Subject, m.Data)
	}
}

// useEverything publishes to the topic orders, reads it in each way, and expects that to work.
func (s *secured) useEverything(conn *nats.Conn) {
	s.Helper()
	tail, err := conn.SubscribeSync(protocol.TailSubject("orders"))
	if err != nil {
		s.Fatal(err)
	}
	deliveries, err := conn.SubscribeSync("deliver.ann.*")
	if err != nil {
		s.Fatal(err)
	}
	if failure, answer := s.request(conn, "troupe.orders", "an apple", protocol.Key, "k"); failure != "" {
		s.Fatalf("publishing: %s", answer.Data)
	}
	if _, answer := s.request(conn, "troupe.fetch.orders.p0", `{"offset":0}`); string(answer.Data) != "an apple" {
		s.Errorf("fetched %q (%v), want the record", answer.Data, answer.Header)
	}
	push := fmt.Sprintf(`{"member":"m%d","topics":["orders"],"reset":"earliest","deliver":"deliver.ann.x"}`, time.Now().UnixNano())
	if failure, answer := s.request(conn, "troupe.group.billing.push", push); failure != "" {
		s.Fatalf("joining: %s", answer.Data)
	}
	s.receive(deliveries, "an apple")
	if failure, answer := s.request(conn, "troupe.group.billing.leave", push); failure != "" {
		s.Fatalf("leaving: %s", answer.Data)
	}
	poll.Until(s, "the tail delivers", func() bool {
		s.request(conn, "troupe.orders", "an apple")
		m, err := tail.NextMsg(10 * time.Millisecond)
		return err == nil && string(m.Data) == "an apple"
	})
}

// receive waits for a message with this payload.
func (s *secured) receive(from *nats.Subscription, want string) {
	s.Helper()
	for deadline := time.Now().Add(patience); ; {
		m, err := from.NextMsg(time.Until(deadline))
		if err != nil {
			s.Fatalf("waiting for %q: %v", want, err)
		}
		if string(m.Data) == want {
			return
		}
	}
}

// Rights count when a record is delivered, and not only when it was asked for.
func TestRevokedRightsEndDeliveries(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann")
	createTopic(t, s.node, "orders", 1)
	read := kadm.NewACLs().Topics("orders").Operations(kadm.OpRead)
	s.allow("ann", read)
	s.allow("ann", kadm.NewACLs().Groups("billing").Operations(kadm.OpRead))
	ann := s.connect("ann")
	answers := map[string]*nats.Subscription{}
	for _, subject := range []string{protocol.TailSubject("orders"), protocol.ASCIITailSubject("orders"), "deliver.push"} {
		sub, err := ann.SubscribeSync(subject)
		if err != nil {
			t.Fatal(err)
		}
		answers[subject] = sub
	}
	push := `{"member":"m","topics":["orders"],"reset":"earliest","deliver":"deliver.push"}`
	if failure, answer := s.request(ann, "troupe.group.billing.push", push); failure != "" {
		t.Fatalf("joining: %s", answer.Data)
	}
	publisher := client(t, s.node)
	publish := func(text string) {
		record := &kgo.Record{Topic: "orders", Value: []byte(text)}
		if err := publisher.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for _, subject := range []string{protocol.TailSubject("orders"), protocol.ASCIITailSubject("orders")} {
		poll.Until(s, "the tail delivers", func() bool {
			publish("before")
			m, err := answers[subject].NextMsg(10 * time.Millisecond)
			return err == nil && string(m.Data) == "before"
		})
	}
	s.receive(answers["deliver.push"], "before")

	if gone, err := s.admin.DeleteACLs(t.Context(), read.AllowHosts("*")); err != nil || len(gone) == 0 || gone[0].Err != nil {
		t.Fatalf("deleting the rule: %+v, %v", gone, err)
	}
	publish("after")
	for _, subject := range []string{protocol.TailSubject("orders"), protocol.ASCIITailSubject("orders"), "deliver.push"} {
		for refused := false; !refused; {
			m, err := answers[subject].NextMsg(patience)
			if err != nil {
				t.Fatalf("%s: waiting for a refusal: %v", subject, err)
			}
			if refused = m.Header.Get(protocol.ErrorName) == topicRefusal; string(m.Data) == "after" {
				t.Fatalf("%s: a record was delivered without the right to read it", subject)
			}
		}
	}
	if gone, err := s.admin.DeleteACLs(t.Context(), kadm.NewACLs().Groups("billing").Operations(kadm.OpRead).Allow("User:ann").
		AllowHosts("*")); err != nil ||
		len(gone) == 0 || gone[0].Err != nil {
		t.Fatalf("deleting the rule for the group: %+v, %v", gone, err)
	}
	for ended := false; !ended; {
		m, err := answers["deliver.push"].NextMsg(patience)
		if err != nil {
			t.Fatalf("waiting for the end of the membership: %v", err)
		}
		ended = m.Header.Get(protocol.ErrorName) == groupRefusal
	}
}

func TestChangedPasswordDisconnectsNATSClients(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann", "bob")
	ann, bob := s.connect("ann"), s.connect("bob")
	s.setPassword("ann", "another")
	poll.Within(s, patience, func() error { return poll.Want(ann.IsClosed(), "ann is still there") })
	if bob.IsClosed() {
		t.Error("another user was disconnected, too")
	}
	_, err := nats.Connect(s.node.NATSAddr(), nats.Timeout(patience), nats.UserInfo("ann", "ann"))
	if !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("the old password: %v, want a refusal", err)
	}
	if n := s.node.meter.Logins.Read(); n.Clients != 1 {
		t.Errorf("%d clients are logged in, want 1", n.Clients)
	}
}

// Without logins nothing tells NATS clients apart, so they are refused as soon as rights are enforced.
func TestNATSClientsWithoutLoginAreRefusedWhenRightsAreEnforced(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	o.NATS = "127.0.0.1:0"
	o.Static = map[string]string{"super.users": "User:ANONYMOUS"}
	n := start(t, o)
	s := &secured{T: t, node: n, admin: kadm.NewClient(client(t, n))}
	conn, err := nats.Connect(n.NATSAddr(), nats.Timeout(patience), nats.NoReconnect())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if failure, answer := s.request(conn, "troupe.orders", "x"); failure != "" {
		t.Fatalf("publishing before: %s", answer.Data)
	}
	on := "on"
	changed, err := s.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "authorizer.mode", Value: &on}})
	if err != nil || changed[0].Err != nil {
		t.Fatalf("enforcing rights: %+v, %v", changed, err)
	}
	poll.Within(s, patience, func() error { return poll.Want(conn.IsClosed(), "the client is still there") })
	if _, err := nats.Connect(n.NATSAddr(), nats.Timeout(patience)); err == nil || !strings.Contains(err.Error(), "uthorization") {
		t.Errorf("connecting again: %v, want a refusal", err)
	}
}
