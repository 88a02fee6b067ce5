package node

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/mirror/backup"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

func (s scrapeTest) status(user, method, path, body string) int {
	s.Helper()
	q, err := http.NewRequest(method, "http://"+s.node.HTTPAddr()+path, strings.NewReader(body))
	s.must(nil, err)
	q.SetBasicAuth(user, "secret")
	q.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(q)
	s.must(nil, err)
	s.must(nil, response.Body.Close())
	return response.StatusCode
}

func (s scrapeTest) allowShop(user string, op kadm.ACLOperation) {
	s.set("authorizer.mode", "on")
	s.must(s.admin.CreateACLs(s.Context(), kadm.NewACLs().Topics("shop.").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(op).
		Allow("User:"+user)))
}

func TestListedScraperGetsItsTeamsMetricsBesideABusyTeamAndNothingElse(t *testing.T) {
	t.Parallel()
	s := newScrapeTest(t)
	s.set("metrics.max.series", "1")
	s.allowShop("prom", kadm.OpDescribe)
	s.lagBehind("hr.x", 3)
	s.await("ops", "topic_in_records_total", otherTopics+"0", `{topic="hr.x"} 3`)
	s.lagBehind("shop.orders", 2)
	s.await("prom", "topic_in_records_total", otherTopics+"0", `{topic="shop.orders"} 2`)
	for _, c := range [][2]string{{"eve", "/metrics"}, {"prom", "/admin/top"}, {"prom", "/admin/acls/refused"}, {"prom", "/admin/faults"}} {
		if got := s.status(c[0], "GET", c[1], ""); got != http.StatusForbidden {
			t.Errorf("%s for %s: got %d, want 403", c[1], c[0], got)
		}
	}
}

// The values have a schema of another registry, or are binary data that only looks so.
func TestTeamBacksUpRecordsWhoseIDsNoHiddenSubjectCanHave(t *testing.T) {
	t.Parallel()
	s := newScrapeTest(t)
	s.allowShop("eve", kadm.OpAll)
	s.must(s.admin.CreateACLs(t.Context(), kadm.NewACLs().Groups("shop.").ResourcePatternType(kadm.ACLPatternPrefixed).
		Operations(kadm.OpAll).Allow("User:eve")))
	s.lagBehind("shop.orders", 0)
	s.must(nil, s.cl.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.orders", Value: schemaid.Prefix(2)}).FirstErr())
	eve := client(t, s.node, kgo.SASL(plain.Auth{User: "eve", Pass: "secret"}.AsMechanism()))
	for hidden := range 2 {
		_, err := backup.Create(t.Context(), "shop.orders", backup.Options{Client: eve, Dir: t.TempDir(), Says: io.Discard})
		if err != nil {
			t.Errorf("with %d hidden schemas: got %v, want a backup", hidden, err)
		}
		if got := s.status("ops", "POST", "/subjects/hr.x-key/versions", `{"schema":"\"string\""}`); got != http.StatusOK {
			t.Fatalf("registering a schema: got %d, want 200", got)
		}
	}
}

// backupTest is a cluster in which eve may read only the topics, groups and subjects that begin with "shop.".
type backupTest struct {
	scrapeTest
	eve *kgo.Client
}

// newBackupTest registers subjects, each with the body of its request.
func newBackupTest(t *testing.T, subjects ...[2]string) backupTest {
	s := newScrapeTest(t)
	s.allowShop("eve", kadm.OpAll)
	s.must(s.admin.CreateACLs(t.Context(), kadm.NewACLs().Groups("shop.").ResourcePatternType(kadm.ACLPatternPrefixed).
		Operations(kadm.OpAll).Allow("User:eve")))
	b := backupTest{s, client(t, s.node, kgo.SASL(plain.Auth{User: "eve", Pass: "secret"}.AsMechanism()))}
	for _, c := range subjects {
		b.register(c[0], c[1])
	}
	return b
}

func (s backupTest) register(subject, body string) {
	if got := s.status("ops", "POST", "/subjects/"+subject+"/versions", body); got != http.StatusOK {
		s.Fatalf("registering %s: got %d, want 200", subject, got)
	}
}

// backUp creates a topic with some records, and has eve back it up.
func (s backupTest) backUp(topic string, records ...kgo.Record) (backup.Backup, error) {
	s.must(s.admin.CreateTopic(s.Context(), 1, 1, nil, topic))
	for _, r := range records {
		r.Topic = topic
		s.must(nil, s.cl.ProduceSync(s.Context(), &r).FirstErr())
	}
	return backup.Create(s.Context(), topic, backup.Options{Client: s.eve, Dir: s.TempDir(), Says: io.Discard})
}

func TestTeamsBackupDoubtsAnIDThatAHiddenContextHasForAnotherSchema(t *testing.T) {
	t.Parallel()
	s := newBackupTest(t, [2]string{"shop.own-value", `{"schema":"\"string\""}`}, [2]string{"shop.Flag", `{"schema":"\"boolean\""}`})
	if got := s.status("ops", "PUT", "/mode/:.hr:?force=true", `{"mode":"IMPORT"}`); got != http.StatusOK {
		t.Fatalf("setting the mode: got %d, want 200", got)
	}
	s.register(":.hr:hr.Salary", `{"schema":"\"long\"","id":1,"version":1}`)
	s.register(":.hr:hr.Flag", `{"schema":"\"boolean\"","id":2,"version":1}`)
	for _, c := range []struct {
		topic string
		id    int
		want  string
	}{{"shop.own", 1, "[]"}, {"shop.salaries", 1, "[1]"}, {"shop.flags", 2, "[]"}} {
		b, err := s.backUp(c.topic, kgo.Record{Value: schemaid.Prefix(c.id)})
		s.must(nil, err)
		if got := fmt.Sprint(b.Schemas.Doubtful); got != c.want {
			t.Errorf("%s: got the doubtful ids %s, want %s", c.topic, got, c.want)
		}
	}
}

func TestTeamsBackupNeedsTheHiddenSchemaOfFewValuesUnlessTheyMayBeACoincidence(t *testing.T) {
	t.Parallel()
	s := newBackupTest(t, [2]string{"hr.Money", `{"schema":"{\"type\":\"fixed\",\"name\":\"Money\",\"size\":3}"}`},
		[2]string{"shop.referring-value", `{"schema":"[\"null\",\"Money\"]",` +
			`"references":[{"name":"Money","subject":"hr.Money","version":1}]}`})
	number := func(n uint64, rest string) kgo.Record {
		return kgo.Record{Value: append(binary.BigEndian.AppendUint64(nil, n), rest...)}
	}
	named := func(id int) kgo.Record { return kgo.Record{Value: append(schemaid.Prefix(id), 2, 'a', 'b', 'c')} }
	text, small := kgo.Record{Value: []byte(`{"total":7}`)}, number(7, "x")
	inHeader := kgo.Record{Value: []byte("abc"), Headers: []kgo.RecordHeader{{Key: schemaid.ValueHeader, Value: schemaid.Prefix(1)}}}
	for _, c := range []struct {
		topic     string
		few, most kgo.Record
		fails     bool
	}{
		{"shop.among-text", named(1), text, true},
		{"shop.in-header", inHeader, small, true},
		{"shop.referring", named(2), small, true},
		{"shop.unknown-id", named(3), text, false},
		{"shop.integers", number(1<<24, ""), number(7, ""), false},
		{"shop.integers-among-text", number(1<<24, ""), text, false},
		{"shop.structs", number(1<<24|2<<16|'a'<<8|'b', "c"), small, false}, // the bytes of named(1)
	} {
		_, err := s.backUp(c.topic, c.most, c.few, c.most)
		if (err != nil) != c.fails || c.fails && !strings.Contains(err.Error(), "you lack Read") {
			t.Errorf("%s: got %v, want an error for the schema: %t", c.topic, err, c.fails)
		}
	}
}

func TestTeamBacksUpWithOnlyTheACLsOfItsSubjects(t *testing.T) {
	t.Parallel()
	s := newScrapeTest(t)
	s.allowShop("eve", kadm.OpAll)
	s.must(s.admin.CreateACLs(t.Context(), kadm.NewACLs().Groups("shop.").ResourcePatternType(kadm.ACLPatternPrefixed).
		Operations(kadm.OpAll).Allow("User:eve")))
	for _, c := range [][2]string{{"hr.x-key", "string"}, {"shop.orders-value", "string"}, {"hr.x-value", "long"}} {
		if got := s.status("ops", "POST", "/subjects/"+c[0]+"/versions", `{"schema":"\"`+c[1]+`\""}`); got != http.StatusOK {
			t.Fatalf("registering %s: got %d, want 200", c[0], got)
		}
	}
	s.lagBehind("shop.orders", 0)
	for id := 1; id <= 2; id++ {
		s.must(nil, s.cl.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.orders", Value: schemaid.Prefix(id)}).FirstErr())
	}
	var said strings.Builder
	eve := client(t, s.node, kgo.SASL(plain.Auth{User: "eve", Pass: "secret"}.AsMechanism()))
	_, err := backup.Create(t.Context(), "shop.orders", backup.Options{Client: eve, Dir: t.TempDir(), Says: &said})
	if err == nil || !strings.Contains(err.Error(), "you lack Read") || strings.Contains(err.Error(), "backup has no") {
		t.Errorf("got %v, want an error for only the hidden schema", err)
	}
	b, err := backup.Create(t.Context(), "shop.orders", backup.Options{Client: eve, Dir: t.TempDir(), Says: &said, AcceptLoss: true})
	s.must(nil, err)
	got := fmt.Sprint(b.Schemas.IDs, b.Schemas.Missing)
	for _, v := range b.Schemas.Versions {
		got += " " + v.Subject
	}
	if want := "[1] [2] shop.orders-value"; got != want || !strings.Contains(said.String(), "you lack Read") {
		t.Errorf("got %s and %q, want %s and a warning", got, &said, want)
	}
}
