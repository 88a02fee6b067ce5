package node

import (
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
