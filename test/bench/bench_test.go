//go:build e2e

package main

import (
	"net"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/parallel"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/program"
)

func TestMain(m *testing.M) { parallel.Main(m, 3) }

// tinyRuns has a run of each benchmark, without its rivals. want matches the page if the run writes it, and else its output.
var tinyRuns = []struct {
	name, command, flags, only string
	writes                     bool
	want                       string
}{
	{"throughput", "", "-kafka=false -scale 0.002", "produce 100 B", false, `consume 100 B, thousand records/s \|`},
	{"bystander", "", "-kafka=false -scale 0.02", "bystander", false, `beside 8 heavy producers, p99 ms \| \d`},
	{"matrix", "", "-kafka=false -partitions -defaults -scale 0.02", "deletion|transactions|crowd|lz4", true, `deletion: p99 ms \| \d`},
	{"security", "", "-kafka=false -security -scale 0.002", "", false, `produce 1024 B, broker CPU s/GiB \|`},
	{"cold", "", "-kafka=false -cold -scale 0.002", "", false, `resident at most, MiB \| \d`},
	{"failover", "failover", "-kafka=false -scale 0.004", "", true, `longest wait, ms \| \d`},
	{"groups", "groups", "-kafka=false -scale 0.02", "", true, `64 groups, only Troupe syncs: commits/s \| \d`},
	{"idle", "idle", "-kafka=false -partitions 5 -scale 0.002", "", false, `troupe, 5 partitions`},
	{"links", "links", "-kafka=false -scale 0.01", "", true, `10000/s, only Troupe syncs: p99 ms \| \d`},
	{"nats", "nats", "-scale 0.02", "Troupe", true, `read, each with its own client: records/s \| \d`},
	{"queues", "queues", "-kafka=false -scale 0.02", "", true, `batches of 500, only Troupe syncs: records/s \| \d`},
	{"streams", "streams", "-kafka=false -scale 0.01", "", true, `join: CPU µs per record \| \d`},
}

func TestBenchmarksRunAtATinyScale(t *testing.T) {
	long.Test(t)
	manual, err := os.ReadFile("../../docs/reference/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	withoutTables := regexp.MustCompile(`(?m)^\|.*\n`).ReplaceAll(manual, nil)
	for _, run := range tinyRuns {
		t.Run(run.name, func(t *testing.T) {
			t.Parallel()
			args := append(strings.Fields(run.flags), "-only", run.only, "-rounds", "1", "-limit", "5m", "-troupe", program.Troupe(t),
				"-port", freePorts(t))
			page := filepath.Join(t.TempDir(), "benchmarks.md")
			if run.writes {
				args = append(args, "-write", page)
				if err := os.WriteFile(page, withoutTables, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			binary := program.Build(t, path.Join("github.com/troupe/troupe/test/bench", run.command))
			got, err := exec.Command(binary, args...).CombinedOutput()
			if err == nil && run.writes {
				got, err = os.ReadFile(page)
			}
			if err != nil || !regexp.MustCompile(run.want).Match(got) {
				t.Errorf("got error %v and\n%s\nwant a match of %s", err, got, run.want)
			}
		})
	}
}

func freePorts(t *testing.T) string {
	var list []string
	for _, address := range ports.Free(t, 30) {
		_, port, _ := net.SplitHostPort(address)
		list = append(list, port)
	}
	return strings.Join(list, ",")
}

func TestEveryBenchmarkHasATinyRun(t *testing.T) {
	has := map[string]bool{}
	for _, run := range tinyRuns {
		has[run.command] = true
	}
	mains, _ := filepath.Glob("*/main.go")
	for _, file := range mains {
		if !has[filepath.Dir(file)] {
			t.Errorf("got no run of %s, want one in tinyRuns", file)
		}
	}
}

func TestHeadlinesRepeatRowsOfTheMatrix(t *testing.T) {
	tables, rows, _ := matrixRows()
	of := func(value float64) (res result) {
		for _, name := range []string{"MiB/s", "p99 ms", "transactions/s", "commit p50 ms", "light client p99 ms"} {
			res.figures = append(res.figures, figure{name, value})
		}
		return res
	}
	if got := summarize(tables); got != nil {
		t.Errorf("got the headlines %v before any measurement, want none", got)
	}
	for _, ours := range []float64{60, 10, 20} {
		for _, r := range rows {
			r.table.add(r.name, map[string]result{troupeSyncing: of(ours), kafkaCaching: of(40), kafkaSyncing: of(15)})
		}
	}
	summary := summarize(tables)
	if summary == nil {
		t.Fatal("got no headlines, want each to name a row of matrixRows")
	}
	var got strings.Builder
	summary.Print(&got)
	tables[0].Print(&got)
	for _, want := range []string{"transactions/s | 20 | 40 |", "syncs too: MiB/s | 20 | 15 |", "| 0.50 (0.25–1.50) |"} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("got\n%s\nwant it to contain %q", &got, want)
		}
	}
}
