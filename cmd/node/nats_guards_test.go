package node

import (
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// send sends a request, and returns the subscription for its responses.
func (s *secured) send(conn *nats.Conn, subject, body string) *nats.Subscription {
	s.Helper()
	sub, err := conn.SubscribeSync(nats.NewInbox())
	if err == nil {
		err = conn.PublishRequest(subject, sub.Subject, []byte(body))
	}
	if err != nil {
		s.Fatal(err)
	}
	return sub
}

func TestPatternDeliversReadableTopicsAndNamesNoHiddenOne(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann")
	for _, topic := range []string{"described", "mine", "payroll"} {
		createTopic(t, s.node, topic, 1)
	}
	s.allow("ann", kadm.NewACLs().Topics("mine").Groups("g").Operations(kadm.OpRead))
	s.allow("ann", kadm.NewACLs().Topics("described").Operations(kadm.OpDescribe))
	if err := client(t, s.node).ProduceSync(t.Context(), &kgo.Record{Topic: "mine", Value: []byte("hello")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	ann := s.connect("ann")
	poll.Until(s, "the record arrives", func() bool {
		_, m := s.request(ann, "troupe.group.g.pull", `{"member":"m","pattern":"[a-z]+","reset":"earliest","wait_ms":1000}`)
		if strings.Contains(string(m.Data), "payroll") {
			t.Fatalf("got %s, want no word of the topic payroll", m.Data)
		}
		return string(m.Data) == "hello"
	})
	// A description is denied if a member has a hidden topic.
	if failure, m := s.request(ann, "troupe.group.g.describe", ""); failure != "" {
		t.Errorf("got %s, want a group that the coordinator has not assigned payroll", m.Data)
	}
}

func TestWaitingFetchEndsWithItsPermission(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann")
	createTopic(t, s.node, "orders", 1)
	read := kadm.NewACLs().Topics("orders").Operations(kadm.OpRead)
	s.allow("ann", read)
	ann := s.connect("ann")
	var waiting []*nats.Subscription
	for _, subject := range []string{protocol.FetchSubject("orders", 0), protocol.LeaderFetchSubject("orders", 0)} {
		poll.Until(s, "the partition is served", func() bool {
			failure, m := s.request(ann, subject, `{"offset":0}`)
			return failure == "" && m.Header.Get(protocol.StatusHeader) != ""
		})
		waiting = append(waiting, s.send(ann, subject, `{"offset":0,"wait_ms":60000}`))
		s.request(ann, subject, `{"offset":0}`) // the reader has handled the fetch before
	}
	if gone, err := s.admin.DeleteACLs(t.Context(), read.AllowHosts("*")); err != nil || len(gone) == 0 || gone[0].Err != nil {
		t.Fatalf("deleting the ACL: %+v, %v", gone, err)
	}
	for i, sub := range waiting {
		if m, err := sub.NextMsg(patience); err != nil || m.Header.Get(protocol.ErrorName) != topicRefusal {
			t.Errorf("fetch %d: got %v, %v, want %s", i, m, err, topicRefusal)
		}
	}
}

func TestMembersEndWithTheirCredentials(t *testing.T) {
	t.Parallel()
	for _, connected := range []bool{true, false} {
		s := newSecured(t, "ann")
		s.allow("ann", kadm.NewACLs().Topics("orders").Groups("g").Operations(kadm.OpRead))
		ann := s.connect("ann")
		s.request(ann, "troupe.group.g.pull", `{"member":"m","topics":["orders"],"session_ms":3600000}`)
		if !connected {
			ann.Close()
			poll.Within(s, patience, func() error {
				return poll.Want(s.node.meter.Logins.Read().Clients == 0, "the client is still there")
			})
		}
		if got := s.node.meter.Members.Read().Members; got != 1 {
			t.Fatalf("got %d members, want 1", got)
		}
		s.setPassword("ann", "another")
		poll.Within(s, patience, func() error { return poll.Want(s.node.meter.Members.Read().Members == 0, "the member is still there") })
	}
}

func TestDescriptionOfRepeatedTopicEndsAtTheSizeOfAMessage(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann")
	createTopic(t, s.node, "t", 1)
	s.allow("ann", kadm.NewACLs().Topics("t").Operations(kadm.OpAll))
	ann := s.connect("ann")
	for names, want := range map[int]string{60_000: "MESSAGE_TOO_LARGE", 70_000: "INVALID_REQUEST"} {
		if got, _ := s.request(ann, "troupe.admin.describe-topics", `{"names":[`+strings.Repeat(`"t",`, names)+`"t"]}`); got != want {
			t.Errorf("%d names: got error %q, want %s", names, got, want)
		}
	}
}
