package metrics

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/partitions"
)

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

func TestLossesWithoutASeriesOfTheirOwnStillCount(t *testing.T) {
	id := msg.TopicID{1}
	s := &namedScrape{image: metadatatest.New(t).Topic("t", id, 1).Image(), limit: 1, Scraper: http.Scraper{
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
