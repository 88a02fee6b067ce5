package cluster

import (
	"cmp"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

const usualSickRows = "hung disk,recreated node,one cut link"

var sickRows = flag.String("cluster.sick", usualSickRows, "the faults for TestSickNodeLosesNothingAndHeals, separated by commas, or all")

// Each fault must be named by everything that reports health, its remedy must work, and then nothing may be reported any more.
// If `troupe cluster check` passes in spite of a fault, writes must continue without another node.
//
// The test prints what each fault costs. The time to heal lasts from the start of the remedy until no node knows of a fault. Bytes
// fetched are those of file transfers, and not of ordinary replication.
func TestSickNodeLosesNothingAndHeals(t *testing.T) {
	long.Test(t)
	t.Parallel()
	program.Troupe(t)
	var rows []string
	for _, f := range sickFaults {
		if *sickRows == "all" || slices.Contains(strings.Split(*sickRows, ","), f.name) {
			t.Run(f.name, func(t *testing.T) { rows = append(rows, f.measure(t)) })
		}
	}
	if len(rows) == 0 {
		t.Fatalf("got no result for -cluster.sick %q, want at least one", *sickRows)
	}
	t.Log("\n| fault | records lost | longest pause of a producer | reported | time to heal | bytes fetched |\n" +
		"| --- | --- | --- | --- | --- | --- |\n" + strings.Join(rows, "\n"))
}

func (f sickFault) start(t *testing.T) *monitored {
	if f.options == nil {
		f.options = []Option{Direct()}
	}
	c := prepare(t, append([]Option{SegmentBytes(256 << 10), Set("log.retention.check.interval.ms", "500")}, f.options...))
	for range c.o.nodes {
		n := c.unusedNode()
		if f.prepare != nil {
			f.prepare(n)
		}
	}
	c.o.secure = false // only the nodes use TLS, and no client
	c.StartAll()
	return &monitored{Cluster: c, admin: admin(t, c)}
}

func (f sickFault) measure(t *testing.T) (row string) {
	m := f.start(t)
	pace := traffic.Dense // to fill segments, and to measure pauses
	if *sickRows == usualSickRows {
		pace = traffic.Light
	}
	work, sick := underLoad(t, m.Cluster, 3, pace), m.last()
	leads := func() (some bool) {
		for _, p := range m.admin.partitions(t, traffic.Topic) {
			some = some || p.Leader == sick.ID
		}
		return some
	}
	m.awaitNoFault()
	if !leads() {
		m.run("partition elect --all")
	}
	if f.fatal {
		work.stopAndVerify()
	}
	work.Gap()
	f.begin(m, sick)
	reported := m.awaitReported(f)
	if f.givesWay {
		poll.Until(t, "the node leads nothing", func() bool {
			mayControl := !sick.Up() || f.cause == "no_object_store"
			return !leads() && (mayControl || sick.metrics(t)["troupe_controller_leads"] == 0)
		})
	}
	if !f.fatal {
		must(t, awaitFlow(work.Traffic))
		for _, n := range m.All()[:2] {
			poll.Until(t, "the other nodes are ready", func() bool { return n.passes("/readyz?scope=node&replicas=in-sync") })
		}
	}
	var gap time.Duration
	if !f.blocks {
		gap = work.Gap()
		m.restartAfterCheck(m.Node(1), work.Traffic)
		t.Logf("the longest pause during the restart of another node: %s", work.Gap().Round(time.Millisecond))
	}
	causes, healed := f.heal(m, sick, reported)
	lost, pause, fetched := "-", "until the remedy", int64(0)
	if !f.fatal {
		must(t, awaitFlow(work.Traffic))
		pause, fetched = fmt.Sprintf("%.2f s", max(gap, work.Gap()).Seconds()), fetchedBy(sick)
		work.stopAndVerify()
		lost = fmt.Sprint("0 of ", work.Count())
	}
	poll.NoError(t, func() error { return m.checkSurfaces("", false) })
	checkConvergence(t, m.Cluster)
	if t.Failed() {
		lost = "see the errors"
	}
	return fmt.Sprintf("| %s | %s | %s | %s | %.1f s | %d |", f.name, lost, pause, cmp.Or(strings.Join(causes, ", "), "-"),
		healed.Seconds(), fetched)
}

// restartAfterCheck stops a node as soon as the check allows that, and starts it when all partitions have taken writes without it.
func (m *monitored) restartAfterCheck(n *Node, work *traffic.Traffic) {
	check := func() { m.run("cluster check --wait %s %s", hangAfter, n.HTTP) }
	check()
	must(m.t, n.Stop())
	must(m.t, awaitFlow(work))
	n.Start()
	check()
}

// heal applies the remedies, and waits for their effect.
func (f sickFault) heal(m *monitored, sick *Node, reported []clusterhealth.Fault) (causes []string, took time.Duration) {
	begun := time.Now()
	for _, fault := range reported {
		causes = append(causes, "`"+string(fault.Cause)+"`")
		m.runRemedy(fault.Remedy, fmt.Sprint(fault.Partitions)) // typing their number confirms a loss
	}
	if f.end != nil {
		begun = time.Now()
		f.end(m, sick)
	}
	m.awaitNoFault()
	return slices.Compact(causes), time.Since(begun)
}

func (n *Node) passes(probe string) bool {
	status, _ := n.get(probe)
	return status == http.StatusOK
}

// awaitNoFault waits until all running nodes are in sync, and none of them knows of a fault.
func (m *monitored) awaitNoFault() {
	m.t.Helper()
	var faults []clusterhealth.Fault
	defer func() {
		if len(faults) > 0 {
			m.t.Logf("got %v, want none", faults)
		}
	}()
	poll.Until(m.t, "no node knows of a fault", func() bool {
		return !slices.ContainsFunc(m.running(), func(n *Node) bool {
			return n.decode("/admin/faults", &faults) != nil || len(faults) > 0 || !n.passes("/readyz?replicas=in-sync")
		})
	})
}

// awaitReported waits until a node that is not struck reports the cause everywhere, and returns all that it reports.
func (m *monitored) awaitReported(f sickFault) (faults []clusterhealth.Fault) {
	if f.cause == "" {
		return nil
	}
	poll.NoError(m.t, func() error {
		if err := m.Node(1).decode("/admin/faults", &faults); err != nil || !hasCause(faults, f.cause) {
			return fmt.Errorf("got %v and the error %v, want %s", faults, err, f.cause)
		}
		return m.checkSurfaces(f.cause, f.blocks)
	})
	return faults
}

// hasCause reports whether a fault has the cause, or for "" whether there is no fault.
func hasCause(faults []clusterhealth.Fault, cause clusterhealth.Cause) bool {
	return cause == "" && len(faults) == 0 || slices.ContainsFunc(faults, func(f clusterhealth.Fault) bool { return f.Cause == cause })
}

// checkSurfaces returns an error unless status, console, doctor, metrics and check all report a cause, or for "" nothing.
func (m *monitored) checkSurfaces(cause clusterhealth.Cause, blocks bool) error {
	var status, page struct{ Faults []clusterhealth.Fault }
	findings, err := m.examine()
	if err := cmp.Or(err, m.decode("cluster status", &status), m.Node(1).decode("/console/api/cluster", &page)); err != nil {
		return err
	}
	surfaces := map[string][]clusterhealth.Fault{"status": status.Faults, "console": page.Faults, "doctor": nil, "metrics": nil}
	for _, f := range findings {
		if f.Cause != "" {
			surfaces["doctor"] = append(surfaces["doctor"], clusterhealth.Fault{Cause: f.Cause, Text: f.Text})
		}
	}
	metrics := m.Node(1).metrics(m.t)
	for _, c := range clusterhealth.Causes() {
		if metrics[fmt.Sprintf("troupe_cluster_faults{cause=%q}", c)] > 0 {
			surfaces["metrics"] = append(surfaces["metrics"], clusterhealth.Fault{Cause: c, Text: string(c)})
		}
	}
	for name, got := range surfaces {
		if !hasCause(got, cause) {
			return fmt.Errorf("%s: got %v, want the cause %q", name, got, cause)
		}
	}
	said, err := m.shell("troupe cluster check " + m.Node(1).HTTP)
	unnamed := func(f clusterhealth.Fault) bool { return f.Cause == cause && !strings.Contains(said, f.Remedy) }
	if (err != nil) != blocks || slices.ContainsFunc(status.Faults, unnamed) {
		return fmt.Errorf("check: got %q and %v, want the cause %q, and a failure: %t", said, err, cause, blocks)
	}
	return nil
}
