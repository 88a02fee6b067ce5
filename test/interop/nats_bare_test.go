//go:build e2e

package interop

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/test/cluster"
)

// The client's node is not always the leader's, and with logins it relays the answers into the client's own account.
func TestNATSClientReadsRecordsWithoutHeaders(t *testing.T) {
	for name, secured := range map[string]bool{"without logins": false, "logged in": true} {
		t.Run(name, func(t *testing.T) {
			options, login := []cluster.Option{cluster.Nodes(3)}, []nats.Option{nats.Timeout(time.Minute)}
			if secured {
				options = append(options, cluster.Users(map[string]string{"ann": "secret"}), cluster.SuperUsers("ann"))
			}
			c := cluster.Start(t, options...)
			if secured {
				login = append(login, nats.UserInfo("ann", "secret"), nats.Secure(c.TLSConfig()))
			}
			for _, node := range c.All() {
				conn, err := nats.Connect("nats://"+node.NATS, append(login, nats.Timeout(time.Minute))...)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(conn.Close)
				topic := fmt.Sprintf("a.b%s", node.NATS[len(node.NATS)-2:])
				subject := strings.ReplaceAll(topic, ".", "~")
				ask(t, conn, "troupe.admin.create-topics", fmt.Sprintf(`{"topics":[{"name":%q,"partitions":1}]}`, topic))
				ask(t, conn, "troupe."+subject, "one")
				ask(t, conn, "troupe."+subject, "two")
				got := answers(t, conn, "troupe.fetch."+subject+".p0", `{"from":"earliest","format":"bare"}`)
				checkBare(t, got, `^_TROUPE\.at\.`+subject+`\.0\.(0\.1|1\.2)\.\d+\.\d{13}\.0$`)
				group := "troupe.group.g" + subject + ".pull"
				got = answers(t, conn, group, fmt.Sprintf(`{"member":"m","topics":[%q],"reset":"earliest","format":"bare","wait_ms":30000}`, topic))
				checkBare(t, got, `^_TROUPE\.at\.`+subject+`\.0\.(0\.1|1\.2)\.\d+\.\d{13}\.[1-9]\d*$`)
			}
		})
	}
}

// ask sends a request that must succeed.
func ask(t *testing.T, conn *nats.Conn, subject, request string) {
	t.Helper()
	m, err := conn.Request(subject, []byte(request), time.Minute)
	if err != nil || strings.Contains(string(m.Data), `"error"`) {
		t.Fatalf("%s: got %v and error %v, want success", subject, m, err)
	}
}

// answers returns the messages that answer a request, without the status that ends them.
func answers(t *testing.T, conn *nats.Conn, subject, request string) (all []*nats.Msg) {
	t.Helper()
	inbox := conn.NewRespInbox()
	s, err := conn.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Unsubscribe()
	if err := conn.PublishRequest(subject, inbox, []byte(request)); err != nil {
		t.Fatal(err)
	}
	for {
		m, err := s.NextMsg(time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if m.Header.Get("Troupe-Status") != "" {
			if len(all) == 0 {
				t.Fatalf("%s: got only %s", subject, m.Data)
			}
			return all
		}
		all = append(all, m)
	}
}

func checkBare(t *testing.T, got []*nats.Msg, reply string) {
	t.Helper()
	var values []string
	for _, m := range got {
		values = append(values, string(m.Data))
		if len(m.Header) > 0 {
			t.Errorf("got the headers %v, want none", m.Header)
		}
		if !regexp.MustCompile(reply).MatchString(m.Reply) {
			t.Errorf("got the reply subject %s, want %s", m.Reply, reply)
		}
	}
	if all := strings.Join(values, " "); all != "one two" {
		t.Errorf("got %q, want one and two", all)
	}
}
