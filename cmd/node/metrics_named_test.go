package node

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/test/poll"
)

// scrapeTest is a node on which the user ops may do everything.
type scrapeTest struct {
	testing.TB
	node  *Node
	cl    *kgo.Client
	admin *kadm.Client
}

func newScrapeTest(t testing.TB) scrapeTest {
	o := options(t, t.TempDir())
	o.Kafka[0].Name = "SASL_PLAINTEXT"
	o.Static = map[string]string{"super.users": "User:ops", "sasl.enabled.mechanisms": "PLAIN",
		"sasl.jaas.config": `PlainLoginModule required user_ops="secret" user_eve="secret" user_prom="secret";`, "metrics.scrapers": "User:prom"}
	n := start(t, o)
	cl := client(t, n, kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()))
	return scrapeTest{t, n, cl, kadm.NewClient(cl)}
}

func (s scrapeTest) must(_ any, err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s scrapeTest) set(name, value string) {
	s.must(s.admin.AlterBrokerConfigs(s.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}))
}

// lagBehind creates a topic with records that groups have not read.
func (s scrapeTest) lagBehind(topic string, records int, groups ...string) {
	s.must(s.admin.CreateTopic(s.Context(), 1, 1, nil, topic))
	for range records {
		s.must(nil, s.cl.ProduceSync(s.Context(), &kgo.Record{Topic: topic}).FirstErr())
	}
	for _, g := range groups {
		s.commit(g, topic)
	}
}

func (s scrapeTest) commit(group, topic string) {
	s.must(nil, s.admin.CommitAllOffsets(s.Context(), group, kadm.OffsetsList{{Topic: topic, LeaderEpoch: -1}}.Offsets()))
}

func (s scrapeTest) scrape(user string) string {
	s.Helper()
	q, err := http.NewRequest("GET", "http://"+s.node.HTTPAddr()+"/metrics", nil)
	s.must(nil, err)
	if user != "" {
		q.SetBasicAuth(user, "secret")
	}
	response, err := http.DefaultClient.Do(q)
	s.must(nil, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	s.must(nil, err)
	return string(text)
}

// await waits until a user gets these series of a metric, beside those of internal topics. They are regular expressions.
func (s scrapeTest) await(user, metric string, want ...string) {
	s.Helper()
	all := regexp.MustCompile("^" + strings.Join(want, "\n") + "\n$")
	poll.NoError(s, func() error {
		got := ""
		for line := range strings.Lines(s.scrape(user)) {
			if series, is := strings.CutPrefix(line, "troupe_"+metric); is && !strings.Contains(series, `"__`) {
				got += series
			}
		}
		return poll.Want(all.MatchString(got), "%s for the user %q: got %q, want %q", metric, user, got, want)
	})
}

const otherGroups, otherTopics = `{group="\(other\)",topic="\(other\)"} `, `{topic="\(other\)"} `

func TestScrapersSeeOnlyTheNamesThatTheyMayDescribe(t *testing.T) {
	t.Parallel()
	s := newScrapeTest(t)
	s.set("authorizer.mode", "off")
	s.lagBehind("public", 1, "public-a", "secret-a")
	s.lagBehind("secret", 2, "public-b")
	const allowed = `{group="public-a",topic="public"} 1`
	s.await("eve", "group_lag_records", otherGroups+"0", allowed, `{group="public-b",topic="secret"} 2`,
		`{group="secret-a",topic="public"} 1`)
	wantHidden := func(user, names string) {
		s.await(user, "metrics_hidden_series", ` [1-9]\d*`)
		if got := regexp.MustCompile(`.*="(` + names + `).*`).FindString(s.scrape(user)); got != "" {
			t.Errorf("the user %q got %s, want no such name", user, got)
		}
	}
	wantHidden("", "public|secret")
	describe := func(on *kadm.ACLBuilder, pattern kadm.ACLPattern) {
		s.must(s.admin.CreateACLs(t.Context(), on.ResourcePatternType(pattern).Operations(kadm.OpDescribe).Allow("User:eve")))
	}
	s.set("authorizer.mode", "on")
	describe(kadm.NewACLs().Clusters(), kadm.ACLPatternLiteral)
	describe(kadm.NewACLs().Topics("public").Groups("public"), kadm.ACLPatternPrefixed)
	s.await("eve", "group_lag_records", otherGroups+"0", allowed)
	s.await("eve", "topic_in_records_total", otherTopics+"0", `{topic="public"} 1`)
	wantHidden("eve", "secret")
}

func TestSeriesAreBoundedAndEndWithTheirTopic(t *testing.T) {
	t.Parallel()
	s := newScrapeTest(t)
	s.set("metrics.max.series", "1")
	s.lagBehind("a", 3)
	s.await("ops", "topic_in_records_total", otherTopics+"0", `{topic="a"} 3`)
	s.lagBehind("b", 2)
	s.await("ops", "topic_in_records_total", otherTopics+"2", `{topic="a"} 3`)
	s.await("ops", "topic_size_bytes", otherTopics+`[1-9]\d*`, `{topic="a"} [1-9]\d*`)
	for _, c := range [][2]string{{"z", "b"}, {"y\n", "b"}, {`x"} 1`, "a"}} { // the last to stop is named
		s.commit(c[0], c[1])
	}
	s.await("ops", "group_lag_records", otherGroups+"4", `{group="x\\"} 1",topic="a"} 3`)
	s.await("ops", "group_members", `{group="\(other\)"} 0`, `{group="x\\"} 1"} 0`)
	s.must(s.admin.DeleteTopic(t.Context(), "a"))
	s.await("ops", "group_lag_records", otherGroups+"2", `{group="y\?.\w{32}",topic="b"} 2`)
	if got := s.scrape("ops"); strings.Contains(got, `topic="a"`) {
		t.Errorf("got %s, want nothing about the deleted topic a", got)
	}
}

func TestMembersAndRebalancesAreCountedOnceForEachGroup(t *testing.T) {
	t.Parallel()
	s := newScrapeTest(t)
	s.lagBehind("a", 1, "billing", "(other)")
	s.lagBehind("b", 1, "billing")
	client(t, s.node, kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()), kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("a", "b"))
	s.await("ops", "group_members", `{group="\(other\)"} 0`, `{group="billing"} 1`)
	s.await("ops", "group_rebalances_total", `{group="\(other\)"} 0`, `{group="billing"} [1-9]\d*`)
}

// BenchmarkScrape reports the CPU time of a scrape with gzip, with that of its client. Each topic has a group.
func BenchmarkScrape(b *testing.B) {
	s := newScrapeTest(b)
	used := func() float64 {
		var u syscall.Rusage
		s.must(nil, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e6
	}
	made := 0
	for _, c := range []struct{ topics, limit int }{{0, 2000}, {2000, 2000}, {20_000, 2000}, {20_000, 20_000}} {
		var names []string
		for ; made < c.topics; made++ {
			names = append(names, fmt.Sprint("orders-", made))
		}
		for some := range slices.Chunk(names, 1000) {
			s.must(s.admin.CreateTopics(b.Context(), 1, 1, nil, some...))
			for _, name := range some {
				s.commit("readers-of-"+name, name)
			}
		}
		s.set("metrics.max.series", fmt.Sprint(c.limit))
		for len(s.node.actors.coordinators.Backlogs(time.Now())) < c.topics {
			time.Sleep(time.Second)
		}
		b.Run(fmt.Sprintf("topics=%d/limit=%d", c.topics, c.limit), func(b *testing.B) {
			text, before := s.scrape("ops"), used()
			for b.Loop() {
				s.scrape("ops")
			}
			b.ReportMetric((used()-before)/float64(b.N), "cpu-ms/op")
			b.ReportMetric(float64(strings.Count(text, "\ntroupe_")), "series")
			b.ReportMetric(float64(len(text))/1e6, "MB")
		})
	}
}
