package metrics

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"unicode"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/http"
)

// overflowLabel names the series that combines those beyond metrics.max.series. No topic can have this name. The series exists
// once the node knows the metadata, so that a query can tell a missing group from a missing node.
const overflowLabel = "(other)"

var (
	hiddenDesc = newDesc("metrics", "hidden_series",
		"Series of topics, groups and queues that are left out, since the scraper lacks Describe on them.")
	overflowDesc = newDesc("metrics", "overflow_series",
		"Series of topics, groups and queues beyond metrics.max.series, which are combined under the name (other).")
)

// namedScrape collects the metrics with names of topics and groups, for one request. They are not in the node's registry, as they
// depend on who asks. It reads only memory.
type namedScrape struct {
	http.Scraper
	m                *Meter
	image            *metadata.Image
	limit            int
	hidden, overflow int
}

// GatherNamed returns the metrics with names of topics and groups that a scraper may see.
func (m *Meter) GatherNamed(scraper http.Scraper) ([]*dto.MetricFamily, error) {
	if !m.o.UpToDate() { // the metadata has the topics
		return nil, nil
	}
	image, registry := m.o.Image(), prometheus.NewRegistry()
	registry.MustRegister(&namedScrape{Scraper: scraper, m: m, image: image, limit: m.o.Node.SeriesLimit(image)})
	return registry.Gather()
}

// Describe implements prometheus.Collector.
func (*namedScrape) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s *namedScrape) Collect(to chan<- prometheus.Metric) {
	s.collectTopics(to)
	s.collectBacklogs(to, s.m.parts.Coordinators.Backlogs(s.m.o.Clock.Now()))
	to <- prometheus.MustNewConstMetric(hiddenDesc, gauge, float64(s.hidden))
	to <- prometheus.MustNewConstMetric(overflowDesc, gauge, float64(s.overflow))
}

// labelBytes is the length up to which the id of a group is its label.
const labelBytes = 255

// groupLabel returns the label for the id of a group, which can be any 32 KiB. An invalid or duplicate label would fail the whole
// scrape. So an altered one ends with U+FFFD and a hash, and every id with that character is altered.
func groupLabel(id string) string {
	unfit := func(r rune) bool { return r == unicode.ReplacementChar || unicode.IsControl(r) }
	if len(id) <= labelBytes && !strings.ContainsFunc(id, unfit) {
		return id
	}
	start := strings.Map(func(r rune) rune {
		if unfit(r) {
			return '?'
		}
		return r
	}, id[:min(len(id), labelBytes/2)])
	return fmt.Sprintf("%s%c%.16x", start, unicode.ReplacementChar, sha256.Sum256([]byte(id)))
}
