package cluster

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
)

var sickRows = flag.String("cluster.sick", "hung disk", "the fault for TestSickNodeLosesNothingAndHeals, or all")

// sickFault begins and ends a fault of a running node. cause is what the cluster calls it, if it makes the node sick.
type sickFault struct {
	name, cause string
	begin, end  func(*Node)
}

const month = 30 * 24 * time.Hour

var sickFaults = []sickFault{
	{"killed", "", (*Node).Kill, (*Node).Start},
	{"clock ahead", "wrong_clock", func(n *Node) { n.SetClock(month) }, func(n *Node) { n.SetClock(0) }},
	{"clock behind", "wrong_clock", func(n *Node) { n.SetClock(-month) }, func(n *Node) { n.SetClock(0) }},
	{"full disk", "full_disk", (*Node).FillDisk, (*Node).FreeDisk},
	{"slow disk", "slow_disk", func(n *Node) { n.SlowDisk(2 * time.Second) }, func(n *Node) { n.SlowDisk(0) }},
	{"hung disk", "slow_disk", func(n *Node) { n.SlowDisk(time.Hour) }, func(n *Node) { n.SlowDisk(0) }},
	{"flipped bit", "", flipSealedBit, verifyAndAwaitFetch},
}

// The test prints what each fault costs. The time to heal lasts from the end of the cause until the node is healthy and in sync. Bytes
// fetched are those of file transfers, and not of ordinary replication.
func TestSickNodeLosesNothingAndHeals(t *testing.T) {
	long.Test(t)
	t.Parallel()
	var rows []string
	for _, f := range sickFaults {
		if *sickRows == "all" || *sickRows == f.name {
			t.Run(f.name, func(t *testing.T) { rows = append(rows, f.measure(t)) })
		}
	}
	if len(rows) == 0 {
		t.Fatalf("got no result for -cluster.sick %q, want at least one", *sickRows)
	}
	t.Log("\n| fault | records lost | longest pause of a producer | time to heal | bytes fetched |\n| --- | --- | --- | --- | --- |\n" +
		strings.Join(rows, "\n"))
}

func (f sickFault) measure(t *testing.T) (row string) {
	c := Start(t, Direct(), SegmentBytes(256<<10), Set("log.retention.check.interval.ms", "500"))
	adm, work := admin(t, c), underLoad(t, c, 3)
	await(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	sick := c.Node(adm.leaderOf(t, traffic.Topic, 0))
	other := c.Node(sick.ID%3 + 1)
	named := func() bool {
		_, nodes := other.get("/admin/nodes")
		return f.cause != "" && strings.Contains(nodes, f.cause)
	}
	flows := func() {
		if err := awaitFlow(work.Traffic); err != nil {
			t.Fatal(err)
		}
	}
	work.Gap()
	f.begin(sick)
	if f.cause != "" {
		await(t, "the node is named, and leads nothing", func() bool {
			m := sick.metrics(t)
			leads := m["troupe_controller_leads"] == 1
			for _, p := range adm.partitions(t, traffic.Topic) {
				leads = leads || p.Leader == sick.ID
			}
			return named() && m[fmt.Sprintf("troupe_node_sick{cause=%q}", f.cause)] == 1 && !leads
		})
	}
	if _, text := other.get("/readyz?scope=cluster&replicas=in-sync"); strings.HasSuffix(f.cause, "disk") &&
		!strings.Contains(text, "slow disk") && !strings.Contains(text, "is down") {
		t.Errorf("the check before a restart: got %q, want it to name the sick node", text)
	}
	flows()
	ended := time.Now()
	f.end(sick)
	await(t, "the node is healthy and in sync", func() bool {
		status, _ := sick.get("/readyz?replicas=in-sync")
		return status == http.StatusOK && !named()
	})
	healed := time.Since(ended)
	flows()
	pause := work.Gap()
	work.stopAndVerify()
	lost := "0"
	if t.Failed() {
		lost = "see the errors"
	}
	return fmt.Sprintf("| %s | %s of %d | %.2f s | %.1f s | %d |", f.name, lost, work.Count(), pause.Seconds(), healed.Seconds(),
		fetchedBy(sick))
}

func fetchedBy(n *Node) int64 { return Figure(n.t, n.HTTP, "troupe_transfers_in_bytes_total") }

func flipSealedBit(n *Node) {
	await(n.t, "there are sealed segments", func() bool { return len(segments(n.t, n)) > 3 })
	f, err := os.OpenFile(filepath.Join(n.Dir, segments(n.t, n)[1]), os.O_RDWR, 0)
	if err != nil {
		n.t.Fatal(err)
	}
	defer f.Close()
	const at = 100 << 10
	b := []byte{0}
	if _, err = f.ReadAt(b, at); err == nil {
		_, err = f.WriteAt([]byte{b[0] ^ 1}, at)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func verifyAndAwaitFetch(n *Node) {
	resp, err := http.Post("http://"+n.HTTP+"/admin/logs/verify?rate=0", "application/json", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		n.t.Fatalf("verifying the logs: got %s, %q and %v, want 200", resp.Status, text, err)
	}
	await(n.t, "the node has fetched what is corrupt", func() bool {
		return fetchedBy(n) > 0 && n.metrics(n.t)["troupe_partitions_corrupt"] == 0
	})
}
