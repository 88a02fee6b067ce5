//go:build e2e

package conditional

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// Requests go to the nodes in turn, so most of them are passed on to the leader. One that fails with a retriable error is repeated, as a
// busy machine may cause an election. All writes that succeed have an id for that.
func TestConditionsOverEachProtocol(t *testing.T) {
	t.Parallel()
	w := start(t, 3)
	for name, test := range map[string]func(*world){"http": overHTTP, "nats": overNATS, "kafka": overKafka} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := visit(t, w.Cluster)
			w.create(name, "conditional.writes=key")
			w.create(name + "-plain")
			test(w)
		})
	}
}

func overHTTP(w *world) {
	const events = `{"events":[{"key":"b","value":1},{"key":"c","value":2}]}`
	for i, step := range []struct {
		route, body, headers string
		status               int
		want                 string
	}{
		{"GET /events/http/latest?key=a", "", "", 404, "40410"},
		{"POST /events/http?key=a", "1", "Troupe-If-Key-Absent=true Idempotency-Key=x", 200, `"offset":0`},
		{"POST /events/http?key=a", "1", "Troupe-If-Key-Absent=true Idempotency-Key=x", 200, `"offset":0`},
		{"POST /events/http?key=a", "2", "Troupe-If-Key-Absent=true", 409, `"current_offset":0`},
		{"POST /events/http?key=a", "2", "Troupe-If-End-Offset=0 Idempotency-Key=y", 409, `"current_offset":1`},
		{"POST /events/http?key=a", "2", "Troupe-If-Key-Offset=0 Idempotency-Key=y", 200, `"offset":1`},
		{"GET /events/http/latest?key=YQ==&key_encoding=base64", "", "", 200, `"key":"a","value":2`},
		{"POST /topics/http", events, "Troupe-If-Key-Offset=7", 409, `"current_offset":-1`},
		{"POST /topics/http", `{"events":[{"key":"b","value":1},{"key":"a","value":3,"headers":{"Troupe-If-Key-Offset":"0"}}]}`, "", 409,
			`"current_offset":1`},
		{"POST /topics/http", `{"events":[{"value":1},{"key":"c","value":2}]}`, "Troupe-If-Key-Absent=true", 422, "and no key"},
		{"POST /topics/http", events, "Troupe-If-End-Offset=2 Idempotency-Key=z", 200, `"offset":3`},
		{"POST /events/http?key=a", "3", "Troupe-If-Key-Offset=one", 422, `got \"one\"`},
		{"POST /events/http?key=a", "3", "Troupe-If-Offset=1", 422, "unknown condition"},
		{"POST /events/http-plain?key=a", "1", "Troupe-If-End-Offset=0", 422, "takes no conditions"},
		{"POST /events/http-plain?key=a", "1", "Troupe-If-End-Offset=0", 422, "takes no conditions"},
		{"GET /events/http-plain/latest?key=a", "", "", 422, "no key index"},
		{"GET /events/missing/latest?key=a", "", "", 404, "40401"},
		{"GET /events/http/latest", "", "", 422, "key is missing"},
	} {
		var status int
		var got string
		poll.Until(w, step.route, func() bool {
			status, got = w.request(w.All()[i%3], step.route, step.body, strings.Fields(step.headers)...)
			return status != http.StatusServiceUnavailable
		})
		if status != step.status || !strings.Contains(got, step.want) {
			w.Errorf("%s with %s: got %d %s, want %d with %s", step.route, step.headers, status, got, step.status, step.want)
		}
	}
	w.wantLatest("http", "a=2@1", "b=1@2", "c=2@3")
}

func overNATS(w *world) {
	var all []*nats.Conn
	for _, n := range w.All() {
		c, err := nats.Connect("nats://"+n.NATS, nats.Timeout(patience))
		w.must(err)
		defer c.Close()
		all = append(all, c)
	}
	for i, step := range []struct{ subject, body, headers, want string }{
		{"troupe.admin.lookup", `{"topic":"nats","key":"a"}`, "", `{"partition":0,"offset":-1}`},
		{"troupe.nats", "1", "Troupe-Key=a Troupe-If-Key-Absent=true Nats-Msg-Id=x", `"offset":0`},
		{"troupe.nats", "1", "Troupe-Key=a Troupe-If-Key-Absent=true Nats-Msg-Id=x", `"duplicate":true`},
		{"troupe.nats", "2", "Troupe-Key=a troupe-if-key-absent=true", `"current_offset":0`},
		{"troupe.nats.p0", "2", "Troupe-If-End-Offset=0 Nats-Msg-Id=y", `"current_offset":1`},
		{"troupe.nats", "2", "Troupe-Key=a Troupe-If-Key-Offset=0 Nats-Msg-Id=y", `"offset":1`},
		{"troupe.admin.lookup", `{"topic":"nats","key_base64":"YQ=="}`, "", `"value":"Mg=="`},
		{"troupe.admin.lookup", `{"topic":"nats","key":"a","partiton":1}`, "", "unknown field"},
		{"troupe.admin.lookup", `{"topic":"nats"}`, "", "either key or key_base64"},
		{"troupe.nats", "3", "Troupe-Key=a Troupe-If-Key-Ofset=1", "unknown condition"},
		{"troupe.nats", "3", "Troupe-Batch=2 Troupe-If-End-Offset=2", "conditions in their records"},
		{"troupe.nats-plain", "1", "Troupe-If-End-Offset=0", "takes no conditions"},
	} {
		m := &nats.Msg{Subject: step.subject, Data: []byte(step.body), Header: nats.Header{}}
		for _, h := range strings.Fields(step.headers) {
			name, value, _ := strings.Cut(h, "=")
			m.Header.Set(name, value)
		}
		var got string
		poll.Until(w, step.subject, func() bool {
			r, err := all[i%3].RequestMsg(m, patience/10)
			if err == nil {
				got = string(r.Data)
			}
			return err == nil && !strings.Contains(got, `"retriable":true`)
		})
		if !strings.Contains(got, step.want) {
			w.Errorf("%s with %s: got %s, want %s", step.subject, step.headers, got, step.want)
		}
	}
	w.wantLatest("nats", "a=2@1")
}

// overKafka uses an unmodified idempotent producer, which goes on after a conflict.
func overKafka(w *world) {
	producer, err := franz.NewClient(kgo.SeedBrokers(w.Bootstrap()...), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	w.must(err)
	defer producer.Close()
	value := strings.Repeat("v", 500) // so that it is compressed
	for _, step := range []struct {
		topic, header string
		want          error
	}{
		{"kafka", "Troupe-If-Key-Absent=true", nil},
		{"kafka", "Troupe-If-Key-Absent=true", kerr.OffsetOutOfRange},
		{"kafka", "Troupe-If-Key-Offset=0", nil},
		{"kafka", "Troupe-If-End-Offset=1", kerr.OffsetOutOfRange},
		{"kafka", "Troupe-If-End-Offset=two", kerr.InvalidRecord},
		{"kafka", "Troupe-If-End-Offset=2", nil},
		{"kafka-plain", "Troupe-If-End-Offset=2", kerr.InvalidRecord},
	} {
		name, text, _ := strings.Cut(step.header, "=")
		r := &kgo.Record{Topic: step.topic, Key: []byte("a"), Value: []byte(value),
			Headers: []kgo.RecordHeader{{Key: name, Value: []byte(text)}}}
		if err := producer.ProduceSync(w.ctx, r).FirstErr(); !errors.Is(err, step.want) {
			w.Errorf("%s with %s: got %v, want %v", step.topic, step.header, err, step.want)
		}
	}
	w.wantLatest("kafka", "a="+value+"@2")
}

func TestLookupsNeedTheReadPermission(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Users(map[string]string{"admin": "secret", "ann": "secret"}),
		cluster.SuperUsers("admin"))
	w := &world{TB: t, Cluster: c, ctx: t.Context()}
	as := func(url, user string) client.Client {
		return w.connect(url, client.WithTLS(c.TLSConfig()), client.WithPassword(user, "secret"))
	}
	admin := as(c.NATS(), "admin")
	w.must(admin.Admin().CreateTopic(w.ctx, "t", client.TopicConfig{Configs: map[string]string{"conditional.writes": "key"}}))
	allowWrites(w, "ann", "t")
	for i, url := range []string{c.NATS(), "kafka://" + c.Node(1).Kafka} {
		ann, m := as(url, "ann"), message("t", fmt.Sprint(i, "=v"))
		_, err := client.PublishIf(w.ctx, ann, client.KeyAbsent(), m)
		w.must(err)
		for _, key := range [][]byte{m.Key, []byte("absent")} {
			if _, err := client.Lookup(w.ctx, ann, "t", key); !errors.Is(err, client.ErrNotAuthorized) {
				t.Errorf("key %s at %s: got %v, want ErrNotAuthorized", key, url, err)
			}
		}
	}
}

func allowWrites(w *world, user, topic string) {
	login := plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()
	admin, err := franz.NewClient(kgo.SeedBrokers(w.Bootstrap()...), kgo.DialTLSConfig(w.TLSConfig()), kgo.SASL(login))
	w.must(err)
	defer admin.Close()
	acl := kadm.NewACLs().Allow("User:" + user).Topics(topic).Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
	created, err := kadm.NewClient(admin).CreateACLs(w.ctx, acl)
	w.must(err)
	w.must(created[0].Err)
}
