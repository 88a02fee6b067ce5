package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

// prometheus is a real Prometheus that evaluates alert rules every second.
type prometheus struct {
	t            *testing.T
	dir, address string
}

// hurried shortens the delays and windows of rules to seconds. The tests in testdata/alerts check the real ones.
func hurried(rules string) string {
	rules = regexp.MustCompile(`for: \d+[mh]`).ReplaceAllString(rules, "for: 2s")
	return regexp.MustCompile(`\[(\d+m|1h)]`).ReplaceAllString(rules, "[30s]")
}

func startPrometheus(t *testing.T, rules string, nodes []*Node) *prometheus {
	p := &prometheus{t: t, dir: t.TempDir(), address: ports.Free(t, 1)[0]}
	p.write("rules.yaml", rules)
	p.write("prometheus.yaml", `
global: {scrape_interval: 2s, evaluation_interval: 1s}
rule_files: [rules.yaml]
scrape_configs: [{job_name: brokers, file_sd_configs: [{files: [targets.yaml], refresh_interval: 1s}]}]`)
	p.scrape(nodes)
	cmd := exec.Command("prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=data", "--web.listen-address="+p.address)
	cmd.Dir = p.dir
	process.Launch(t, cmd)
	return p
}

func (p *prometheus) write(name, text string) {
	must(p.t, os.WriteFile(filepath.Join(p.dir, "new"), []byte(text), 0o600))
	must(p.t, os.Rename(filepath.Join(p.dir, "new"), filepath.Join(p.dir, name)))
}

// scrape replaces the targets.
func (p *prometheus) scrape(nodes []*Node) {
	text := "- targets:\n"
	for _, n := range nodes {
		text += fmt.Sprintf("  - %q\n", n.HTTP)
	}
	p.write("targets.yaml", text)
}

// query returns the distinct values that a label has in the result, sorted.
func (p *prometheus) query(expression, label string) (values []string) {
	var result struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	poll.NoError(p.t, func() error {
		resp, err := http.Get("http://" + p.address + "/api/v1/query?query=" + url.QueryEscape(expression))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: got %s, want 200", expression, resp.Status)
		}
		return json.NewDecoder(resp.Body).Decode(&result)
	})
	for _, r := range result.Data.Result {
		values = append(values, r.Metric[label])
	}
	return slices.Compact(slices.Sorted(slices.Values(values)))
}

// notOfTheMachine leaves out the alerts that the real disk of a test machine may deserve.
const notOfTheMachine = `alertname!~"TroupeDiskAlmostFull|TroupeDiskFullInADay|TroupeSlowDisk"`

// awaitQuiet waits until so many nodes were scraped from now on, and a later evaluation has no alert, not even a pending one.
func (p *prometheus) awaitQuiet(nodes int) {
	p.t.Helper()
	fresh := fmt.Sprintf("troupe_node_start_seconds > 0 and timestamp(troupe_node_start_seconds offset 2s) > %d", time.Now().Unix())
	poll.NoError(p.t, func() error {
		scraped, active := p.query(fresh, "instance"), p.query("ALERTS{"+notOfTheMachine+"}", "alertname")
		if len(scraped) != nodes || len(active) > 0 {
			return fmt.Errorf("got the alerts %v about %d nodes, want none about %d", active, len(scraped), nodes)
		}
		return nil
	})
}

// awaitFiring waits until these alerts fire at once, and returns the others that do.
func (p *prometheus) awaitFiring(want ...string) (others []string) {
	p.t.Helper()
	poll.NoError(p.t, func() error {
		got := p.query(`ALERTS{alertstate="firing"}`, "alertname")
		others = slices.DeleteFunc(slices.Clone(got), func(name string) bool { return slices.Contains(want, name) })
		if len(got)-len(others) < len(want) {
			return fmt.Errorf("got the alerts %v, want %v", got, want)
		}
		return nil
	})
	return others
}
