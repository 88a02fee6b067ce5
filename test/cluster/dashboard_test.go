package cluster

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

const dashboardFile = "../../cmd/troupe/packaging/helm/troupe/monitoring/dashboard.json"

// panel is a part of Grafana's JSON model. A collapsed row contains its panels.
type panel struct {
	Type, Title string
	Panels      []panel
	Targets     []struct {
		Expr           string
		Instant, Range bool
	}
	FieldConfig struct {
		Defaults struct {
			Thresholds struct {
				Steps []struct {
					Color string
					Value float64
				}
			}
		}
	}
}

func readPanels(t testing.TB) (all []panel) {
	var dashboard panel
	must(t, json.Unmarshal([]byte(readText(t, dashboardFile)), &dashboard))
	for _, p := range dashboard.Panels {
		all = append(append(all, p), p.Panels...)
	}
	return all
}

func (p panel) isTile() bool { return p.Type == "stat" }

var metricName = regexp.MustCompile(`\b(troupe|process)_\w+`)

func TestDashboardShowsOneClusterAndItsTilesThePresent(t *testing.T) {
	const selector = `{job=~"$job",namespace=~"$namespace"`
	for _, p := range readPanels(t) {
		for _, q := range p.Targets {
			if got, want := strings.Count(q.Expr, selector), len(metricName.FindAllString(q.Expr, -1)); got != want {
				t.Errorf("%s: got %s, want %s behind each of its %d metrics", p.Title, q.Expr, selector, want)
			}
			if p.isTile() && (!q.Instant || q.Range) {
				t.Errorf("%s: got a range query, whose last value may be hours old, want an instant query", p.Title)
			}
		}
	}
}
