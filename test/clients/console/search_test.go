//go:build e2e

package console

import (
	"encoding/csv"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

var searchRounds = flag.Int("console.rounds", long.Size(6, 12), "how often a search tries each criterion")

func TestSearchFindsWhatAPlainFilterFinds(t *testing.T) {
	t.Parallel()
	c := startCluster(t, cluster.Nodes(1), cluster.Set("log.cleaner.backoff.ms", "50"))
	for seed, topic := range []generatedTopic{{name: "ordered"}, {name: "shuffled", shuffled: true},
		{name: "compacted", shuffled: true, compacted: true}} {
		t.Run(topic.name, func(t *testing.T) {
			g := generator{rand.New(rand.NewPCG(uint64(seed), 0))}
			last := topic.fill(t, c, g)
			s := searcher{t: t, url: "http://" + c.Node(1).HTTP + "/console/api/topics/" + topic.name, ordered: !topic.shuffled}
			poll.Until(t, "compaction has removed records", func() bool {
				s.all = topic.consume(t, c, last)
				return !topic.compacted || len(s.all) < generatedRecords*3/4
			})
			for {
				faults, before := s.tryAll(g), len(s.all)
				if s.all = topic.consume(t, c, last); len(s.all) == before { // otherwise compaction was not finished
					for _, fault := range faults {
						t.Error(fault)
					}
					return
				}
			}
		})
	}
}

// searcher compares the searches of a topic with a filter over all its records.
type searcher struct {
	t       *testing.T
	url     string
	all     []*kgo.Record
	ordered bool
}

// tryAll tries each criterion alone, and together with others.
func (s *searcher) tryAll(g generator) (faults []string) {
	names := slices.Sorted(maps.Keys(criteria))
	for round := range *searchRounds {
		for _, name := range names {
			chosen := []string{name}
			if round%3 == 2 {
				chosen = slices.Compact(slices.Sorted(slices.Values([]string{name, oneOf(g, names...), oneOf(g, names...)})))
			}
			query, want := url.Values{"from": {oneOf(g, "newest", "oldest")}}, slices.Clone(s.all)
			for _, name := range chosen {
				holds := criteria[name](g, query)
				want = slices.DeleteFunc(want, func(r *kgo.Record) bool { return !holds(r) })
			}
			for _, fault := range s.try(g, query, want) {
				faults = append(faults, fmt.Sprintf("%s: %s, for %q", strings.Join(chosen, " and "), fault, query))
			}
		}
	}
	return faults
}

func place(partition, offset any) string { return fmt.Sprint(partition, ":", offset) }

func (s *searcher) try(g generator, query url.Values, want []*kgo.Record) (faults []string) {
	var places []string
	for _, r := range want {
		places = append(places, place(r.Partition, r.Offset))
	}
	slices.Sort(places)
	listed, fault := s.list(maps.Clone(query), 1+len(want)/oneOf(g, 2, 5, 12), want)
	if fault != "" {
		faults = append(faults, fault)
	}
	format := oneOf(g, "json", "csv", "excel")
	for way, got := range map[string][]string{"pages": listed, format + " download": s.download(maps.Clone(query), format)} {
		if slices.Sort(got); !slices.Equal(got, places) {
			faults = append(faults, fmt.Sprintf("%s: got %d records, first %s, want %d, first %s", way, len(got), got[:min(len(got), 3)],
				len(places), places[:min(len(places), 3)]))
		}
	}
	return faults
}

func (s *searcher) get(path string, query url.Values) string {
	a, err := http.Get(s.url + path + "?" + query.Encode())
	succeed(s.t, err)
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil || a.StatusCode != http.StatusOK {
		s.t.Fatalf("%s with %q: got %s, %v and %.300s, want 200", path, query, a.Status, err, body)
	}
	return string(body)
}

// list continues a search to its end, as the page does. It also checks the time that each response claims to have reached.
func (s *searcher) list(query url.Values, limit int, want []*kgo.Record) (got []string, fault string) {
	query.Set("limit", fmt.Sprint(limit))
	for {
		var line struct {
			Message *console.Message
			End     struct {
				At       int64
				Next     json.RawMessage
				Complete bool
				Failed   map[string]string
			}
		}
		for text := range strings.Lines(s.get("/messages", query)) {
			line.Message = nil
			succeed(s.t, json.Unmarshal([]byte(text), &line))
			if line.Message != nil {
				got = append(got, place(line.Message.Partition, line.Message.Offset))
			}
		}
		if line.End.Next == nil || len(line.End.Failed) > 0 || len(got) > len(s.all) {
			s.t.Fatalf("%q: got the end %+v after %d records, want one without failures", query, line.End, len(got))
		}
		if line.End.Complete {
			return got, fault
		}
		for _, r := range want {
			at, reached := r.Timestamp.UnixMilli(), line.End.At
			passed := at != reached && at > reached == (query.Get("from") == "newest")
			if s.ordered && reached != 0 && passed && !slices.Contains(got, place(r.Partition, r.Offset)) {
				fault = fmt.Sprintf("status: got the time %d, want one that is not beyond the missing record of %d", reached, at)
			}
		}
		query.Set("at", strings.Trim(string(line.End.Next), "[]"))
	}
}

func (s *searcher) download(query url.Values, format string) (got []string) {
	query.Set("format", format)
	file := s.get("/download", query)
	if format == "json" {
		for line := range strings.Lines(file) {
			var r struct{ Partition, Offset int64 }
			succeed(s.t, json.Unmarshal([]byte(line), &r))
			got = append(got, place(r.Partition, r.Offset))
		}
		return got
	}
	rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
	succeed(s.t, err)
	for _, row := range rows[1:] {
		got = append(got, place(row[0], row[1]))
	}
	return got
}
