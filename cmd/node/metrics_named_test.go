package node

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	httpapi "github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/partitions"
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
	s.lagBehind("a", 1, "billing", overflowLabel)
	s.lagBehind("b", 1, "billing")
	client(t, s.node, kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()), kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("a", "b"))
	s.await("ops", "group_members", `{group="\(other\)"} 0`, `{group="billing"} 1`)
	s.await("ops", "group_rebalances_total", `{group="\(other\)"} 0`, `{group="billing"} [1-9]\d*`)
}

func TestEveryGroupHasAValidLabelOfItsOwn(t *testing.T) {
	long, seen := strings.Repeat("é", 10_000), map[string]bool{}
	for _, id := range []string{"", "?", "\xff", "\xfe", "\x00", "\ufffd", long, long + "x", groupLabel("\xff"), groupLabel(long)} {
		got := groupLabel(id)
		if seen[got] || len(got) > labelBytes || strings.ToValidUTF8(got, "") != got {
			t.Errorf("%.20q: got %q, want a new label of at most %d bytes of UTF-8", id, got, labelBytes)
		}
		seen[got] = true
	}
}

func TestAQuietTopicGivesUpItsCountersToABusyOne(t *testing.T) {
	type counts = map[msg.TopicID]partitions.Traffic
	var all topicTraffic
	a, b, now := msg.TopicID{1}, msg.TopicID{2}, time.Unix(1e9, 0)
	for i, step := range []struct {
		after       time.Duration
		more, named counts
		rest        int64
	}{
		{0, counts{a: {BytesIn: 9}, b: {BytesIn: 1}}, counts{a: {BytesIn: 9}}, 1},
		{time.Minute, counts{b: {BytesIn: 20}}, counts{a: {BytesIn: 9}}, 21},
		{quietAfter, nil, counts{a: {BytesIn: 9}}, 21},
		{quietAfter, counts{b: {BytesIn: 5}}, counts{b: {BytesIn: 5}}, 21},
	} {
		all.add(step.more, now.Add(step.after), 1, func(msg.TopicID) bool { return true })
		if named, rest := all.totals(); !maps.Equal(named, step.named) || rest.BytesIn != step.rest {
			t.Errorf("step %d: got %v and %d other bytes, want %v and %d", i, named, rest.BytesIn, step.named, step.rest)
		}
	}
	if got := all.takeInterval()[b].BytesIn; got != 26 {
		t.Errorf("got %d bytes for the console's history, want 26", got)
	}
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

func TestLossesWithoutASeriesOfTheirOwnStillCount(t *testing.T) {
	id := msg.TopicID{1}
	s := &namedScrape{image: metadatatest.New(t).Topic("t", id, 1).Image(), limit: 1, Scraper: httpapi.Scraper{
		SeesTopic: func(string) bool { return true }, SeesGroup: func(name string) bool { return name != "hidden" }}}
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		s.collectBacklogs(to, []group.Backlog{{Group: "lags", Topic: id, Records: 1000}, {Group: "a", Topic: id, Lost: 1},
			{Group: "b", Topic: id, Lost: 20}, {Group: "hidden", Topic: id, Lost: 300}})
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		for _, m := range family.Metric {
			if family.GetName() == "troupe_group_lost_records" {
				got[m.Label[0].GetValue()] = m.Gauge.GetValue()
			}
		}
	}
	if want := (map[string]float64{"a": 1, overflowLabel: 320}); !maps.Equal(got, want) {
		t.Errorf("got the losses %v, want %v", got, want)
	}
}
