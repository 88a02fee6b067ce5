//go:build e2e

package interop

import (
	"flag"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/program"
)

var allConsumers = flag.Bool("consumers.all", false, "search all programs in testdata/consumers, with all faults")

const (
	consumersDir = "testdata/consumers/"
	lostRecord   = `(?s)at-least-once is violated.*published.*committed: .*never processed.*replay it`
	noBug        = `no bug found`
)

// buggyConsumers each name the public report of their bug, and are correct with --fixed.
var buggyConsumers = []struct {
	program, flags, want string
	cheap                bool
}{
	{"python/auto_offset_store.py", "--ordered", lostRecord, true},
	{"python/commit_before_delivery.py", "--ordered --output invoices", lostRecord, true},
	{"python/commit_off_by_one.py", "--ordered", `(?s)no lag is violated.*the offset after`, false},
	{"java/UncaughtCommitFailure", "--ordered --allow-exits never", `(?s)has exited by itself.*CommitFailedException`, false},
	{"java/ContiguousOffsets", "", `no lag is violated`, false},
	{"java/OffsetsOutsideTransaction", "--ordered --output invoices --exactly-once", `exactly-once is violated`, false},
	{"node/batch-auto-resolve.js", "--ordered", lostRecord, false},
	{"node/concurrent-batch.js", "--ordered --output invoices", `order per key is violated`, false},
	{"go/ready-closed-twice", "--ordered", `(?s)have crashed.*close of closed channel`, false},
	{"go/offset-newest", "--ordered", `(?s)is lost.*auto.offset.reset`, false},
	{"go/read-message", "--ordered", lostRecord, false},
	{"go/worker-commits", "", lostRecord, false},
}

func TestSimAppFindsBugsAndPassesTheirCorrections(t *testing.T) {
	long.Test(t)
	for _, c := range buggyConsumers {
		t.Run(filepath.Base(c.program), func(t *testing.T) {
			bug, fix := c.flags, c.flags
			if *allConsumers {
				t.Parallel() // a whole search takes minutes, and mostly waits
			} else {
				if !c.cheap {
					t.Skip("needs -consumers.all")
				}
				bug, fix = bug+" --shrink 0", fix+" --seeds 3 --faults 6,7 --replays 1"
			}
			command := consumerCommand(t, c.program)
			t.Run("bug", func(t *testing.T) { checkSimApp(t, bug, command, 1, c.want) })
			t.Run("fixed", func(t *testing.T) { checkSimApp(t, fix, slices.Concat(command, []string{"--fixed"}), 0, noBug) })
		})
	}
}

func TestSimAppJudgesEachWayToRunAndReport(t *testing.T) {
	long.NeedPython(t, "confluent_kafka")
	if !*allConsumers {
		t.Skip("needs -consumers.all")
	}
	for _, tt := range []struct {
		name, flags, arguments string
		code                   int
		want                   string
	}{
		{"static", "", "--static; true", 0, noBug},
		{"consumer_protocol", "", "--consumer-protocol", 0, noBug},
		{"static_with_consumer_protocol", "", "--consumer-protocol --static", 0, noBug},
		{"cooperative_with_asynchronous_commits", "", "--cooperative --async", 0, noBug},
		{"pipeline", "", "--flush | cat", 0, `(?s)passes through a pipe.*` + noBug},
		{"database", "--exactly-once", "--deduplicate", 0, `(?s)were never reported.*` + noBug},
		{"database_with_lookup", "--exactly-once --lookup true", "--deduplicate", 0, noBug},
		{"database_that_has_lost_records", "--exactly-once --shrink 0 --lookup false", "--deduplicate", 1, `lookup does not find it`},
		{"http", "", "--http", 0, noBug},
		{"ignored_error", "", "--http --ignore-errors", 1, `(?s)is lost.*status 503`},
		{"buffered", "", "--buffered", 2, `flush after each line`},
		{"stderr", "", ">&2", 2, `reports on standard error don't count`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			command := []string{"sh", "-c", "python3 -B " + consumersDir + "python/variants.py " + tt.arguments}
			checkSimApp(t, "--seeds 1 --ordered --outages=false "+tt.flags, command, tt.code, tt.want)
		})
	}
}

func TestSimAppFindsBugsInOutages(t *testing.T) {
	long.NeedPython(t, "confluent_kafka")
	for _, tt := range []struct {
		bug, flags string
		cheap      bool
		code       int
		want       string
	}{
		{"full-batches", "--faults none --progress-timeout 10s", true, 1, `progress is violated`},
		{"gives-up", "--faults 11", true, 1, `(?s)is lost.*the store fails.*status 503`},
		{"stops-committing", "--faults 13 --progress-timeout 15s", false, 1, `(?s)no lag is violated.*rejects commits`},
		{"skips-to-end", "--faults 14", false, 1, `(?s)is lost.*rejects requests for offsets`},
		{"none", "--faults 11,12,13,14,15", false, 0, `(?s)fails.*hangs.*rejects commits.*for offsets.*are lost.*` + noBug},
	} {
		t.Run(tt.bug, func(t *testing.T) {
			if !tt.cheap && !*allConsumers {
				t.Skip("needs -consumers.all")
			}
			flags := "--outage-duration 6s --seeds 3 --shrink 0 " + tt.flags
			if tt.code == 0 {
				flags += " --replays 1"
			}
			checkSimApp(t, flags, []string{"python3", "-B", consumersDir + "python/outages.py", "--" + tt.bug}, tt.code, tt.want)
		})
	}
}

func TestSimAppTellsLostRecordsFromMissingReports(t *testing.T) {
	long.NeedPython(t, "confluent_kafka")
	t.Parallel()
	check := func(t *testing.T, end string, code int, want string) {
		checkSimApp(t, "--seeds 3 --faults none", []string{"python3", "-B", consumersDir + "python/skips.py", "36", end}, code, want)
	}
	t.Run("second_backlog_is_lost", func(t *testing.T) { check(t, "78", 1, `"rec-00036" is lost`) })
	t.Run("reports_end", func(t *testing.T) {
		if !*allConsumers {
			t.Skip("needs -consumers.all")
		}
		check(t, "9999", 2, `(?s)never reported.*flush after each line`)
	})
}

func TestSimAppJudgesAnUnchangedServiceByItsDatabase(t *testing.T) {
	long.NeedPython(t, "confluent_kafka")
	const dir = consumersDir + "python/"
	const flags = "--exactly-once --seeds 3 --topic refunds --dead-letters dead --schema orders=" + dir + "order.avsc " +
		"--samples refunds=" + dir + "refunds.txt "
	for _, tt := range []struct {
		name, flags string
		cheap       bool
		code        int
		want        string
	}{
		{"upsert", "--faults 6 --replays 2", true, 0, `(?s)[1-9]\d dead letters.*a finding in 0 of [2-4] runs.*` + noBug},
		{"insert", "--faults 6", true, 1, `exactly-once is violated.*is stored 2 times`},
		{"forget", "--faults none", false, 1, `(?s)is lost.*--stored does not print it`},
		{"auto-commit", "--faults 7", false, 1, `(?s)is lost.*is killed right after a commit`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if !tt.cheap && !*allConsumers {
				t.Skip("needs -consumers.all")
			}
			const service = "python3 -B " + dir + "service.py --"
			rest := append([]string{"--stored", service + "list"}, strings.Fields(service+tt.name)...)
			checkSimApp(t, flags+tt.flags, rest, tt.code, tt.want)
		})
	}
}

// consumerCommand builds a program if necessary, and returns the command that runs it.
func consumerCommand(t *testing.T, path string) []string {
	switch language, name := filepath.Split(path); language {
	case "python/":
		long.NeedPython(t, "confluent_kafka", "kafka")
		return []string{"python3", "-B", consumersDir + path}
	case "node/":
		long.NeedJavaScript(t, "kafkajs")
		return []string{"node", consumersDir + path}
	case "java/":
		jars, classes := kafka.Need(t), t.TempDir()
		shell(t, "", "javac", "-cp", jars, "-d", classes, consumersDir+"java/App.java", consumersDir+path+".java")
		return []string{"java", "-XX:TieredStopAtLevel=1", "-cp", classes + ":" + jars, name}
	default:
		binary := filepath.Join(t.TempDir(), name)
		shell(t, "", "go", "build", "-C", consumersDir+language, "-o", binary, "./"+name)
		return []string{binary}
	}
}

func checkSimApp(t *testing.T, flags string, command []string, code int, want string) {
	t.Parallel()
	cmd := exec.Command(program.Troupe(t), slices.Concat(strings.Fields("sim app --topic orders "+flags), command)...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(want).Match(out) {
		t.Errorf("got %v, want exit code %d and %q in:\n%s", err, code, want, out)
	}
}
