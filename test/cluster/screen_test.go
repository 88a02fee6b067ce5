package cluster

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// scrape has the values of series, which have the labels that Prometheus adds.
type scrape map[string]float64

// scrape returns the metrics of all nodes.
func (c *Cluster) scrape() scrape {
	all := scrape{}
	for _, n := range c.All() {
		target := targetLabels(n.ID)
		all["up{"+target+"}"] = 0
		if !n.Up() {
			continue
		}
		for series, value := range n.metrics(c.t) {
			name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
			all["up{"+target+"}"], all[name+"{"+strings.TrimSuffix(target+","+labels, ",")+"}"] = 1, value
		}
	}
	return all
}

func targetLabels(node msg.NodeID) string {
	return fmt.Sprintf(`job="brokers",namespace="here",instance="%d"`, node)
}

// with returns a copy in which a series of node 1 has another value, if the node has that series. Each of the labels follows a comma.
func (s scrape) with(name, labels string, value float64) scrape {
	changed, series := maps.Clone(s), name+"{"+targetLabels(1)+labels+"}"
	if _, has := s[series]; has {
		changed[series] = value
	}
	return changed
}

// history has a scrape for each minute.
type history []scrape

func (h history) then(s scrape, minutes int) history {
	return slices.Concat(h, slices.Repeat(history{s}, minutes))
}

// input returns the series that some queries use, for promtool. It adds a cluster of the same job in another namespace, whose series are
// all 1, and which must not show.
func (h history) input(queries string) (all []map[string]string) {
	used, names, other := scrape{}, append(metricName.FindAllString(queries, -1), "up"), map[string]bool{}
	for _, s := range h {
		maps.Copy(used, s)
	}
	for series := range used {
		name, _, _ := strings.Cut(series, "{")
		if !slices.Contains(names, name) {
			continue
		}
		var values []string
		for _, s := range h {
			if value, has := s[series]; has {
				values = append(values, strconv.FormatFloat(value, 'f', -1, 64))
			} else {
				values = append(values, "stale")
			}
		}
		all = append(all, map[string]string{"series": series, "values": strings.Join(values, " ")})
		other[name] = true
	}
	for name := range other {
		all = append(all, map[string]string{"series": name + `{job="brokers",namespace="other"}`, "values": fmt.Sprint("1x", len(h))})
	}
	return all
}

// screen is what an operator sees at the end of a history.
type screen struct {
	// alerts are all that have fired, as NAME, or as NAME/CAUSE if they have that label.
	alerts []string
	// tiles has the values of each title, as "VALUE COLOR", or as "CAUSE VALUE COLOR".
	tiles map[string][]string
}

func (s screen) String() string {
	text := fmt.Sprint("alerts: ", s.alerts)
	for _, title := range slices.Sorted(maps.Keys(s.tiles)) {
		text += "\n" + title + ": " + strings.Join(s.tiles[title], ", ")
	}
	return text
}

// screen evaluates the alert rules, with their real delays, and the dashboard's tiles.
func (h history) screen(t testing.TB) screen {
	const alerts = "alerts"
	queries := map[string]string{alerts: `last_over_time(ALERTS{namespace="here",alertstate="firing",` + notOfTheMachine + `}[1d])`}
	tiles := slices.DeleteFunc(readPanels(t), func(p panel) bool { return !p.isTile() })
	for _, p := range tiles {
		queries[p.Title] = strings.NewReplacer("$job", "brokers", "$namespace", "here").Replace(p.Targets[0].Expr)
	}
	results, s := h.query(t, queries), screen{tiles: map[string][]string{}}
	for _, r := range results[alerts] {
		s.alerts = append(s.alerts, strings.TrimSuffix(r.label("alertname")+"/"+r.label("cause"), "/"))
	}
	s.alerts = slices.Compact(slices.Sorted(slices.Values(s.alerts)))
	for _, p := range tiles {
		for _, r := range results[p.Title] {
			shown := fmt.Sprint(r.label("cause"), " ", r.value, " ", p.color(r.value))
			s.tiles[p.Title] = append(s.tiles[p.Title], strings.TrimSpace(shown))
		}
		if len(results[p.Title]) == 0 {
			s.tiles[p.Title] = []string{"no data " + p.color(math.Inf(-1))}
		}
	}
	return s
}

// color returns that of a tile's value. Grafana takes no data for minus infinity, which has the color of the first step.
func (p panel) color(value float64) (color string) {
	for i, step := range p.FieldConfig.Defaults.Thresholds.Steps {
		if i == 0 || value >= step.Value {
			color = step.Color
		}
	}
	return color
}

type sample struct {
	labels string
	value  float64
}

func (s sample) label(name string) string {
	_, rest, _ := strings.Cut(" "+s.labels, " "+name+`="`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

var printedSample = regexp.MustCompile(`\{([^{}]*)} (-?[\d.]+E[-+]\d+)`)

// query returns the results of named queries in the last minute. promtool prints only unexpected samples, so it is told to expect none.
func (h history) query(t testing.TB, queries map[string]string) map[string][]sample {
	var named []string
	for name, q := range queries {
		named = append(named, fmt.Sprintf(`label_replace(%s, "query", %q, "", "")`, q, name))
	}
	union := strings.Join(named, " or ")
	rules, err := filepath.Abs(alertRules)
	must(t, err)
	text, err := json.Marshal(map[string]any{"rule_files": []string{rules}, "tests": []any{map[string]any{
		"interval": "1m", "input_series": h.input(union + readText(t, rules)),
		"promql_expr_test": []any{map[string]string{"eval_time": fmt.Sprint(len(h)-1, "m"), "expr": union}},
	}}})
	must(t, err)
	file := filepath.Join(t.TempDir(), "test.json")
	must(t, os.WriteFile(file, text, 0o600))
	out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput()
	_, got, _ := strings.Cut(string(out), " got: ")
	results := map[string][]sample{}
	for _, found := range printedSample.FindAllStringSubmatch(got, -1) {
		value, err := strconv.ParseFloat(found[2], 64)
		must(t, err)
		s := sample{found[1], value}
		results[s.label("query")] = append(results[s.label("query")], s)
	}
	if len(results) == 0 {
		t.Fatalf("promtool: got %v and %s, want samples", err, out)
	}
	return results
}
