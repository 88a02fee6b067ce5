package cluster

import (
	"os"
	"strings"
	"testing"
	"time"
)

// alertedFaults are those of docs/recover/failures.md, on three nodes. Each begins, calls raises with its alerts, and applies the runbook's
// remedy. A failed assertion takes a bug, so only testdata/alerts has it.
var alertedFaults = []struct {
	name   string
	option Option
	run    func(m *monitored, n *Node, raises func(alerts ...string))
}{
	{"killed process", Direct(), func(m *monitored, n *Node, raises func(...string)) {
		n.Kill()
		m.fill("orders", 4)
		m.run("topic alter orders --set min.insync.replicas=3")
		raises("TroupeNodeDown", "TroupeNodesFenced", "TroupeReplicasOutOfSync", "TroupePartitionsRefuseWrites")
		n.Start()
	}},
	{"hung process", Direct(), func(_ *monitored, n *Node, raises func(...string)) {
		n.Pause()
		raises("TroupeNodeDown", "TroupeNodesFenced")
		n.Resume()
	}},
	{"all nodes down", Direct(), func(m *monitored, _ *Node, raises func(...string)) {
		m.KillAll()
		raises("TroupeClusterDown")
		must(m.t, m.Node(1).launch())
		raises("TroupeNodeNotStarting")
		m.StartAll()
	}},
	{"broken link", Room(0), func(m *monitored, n *Node, raises func(...string)) {
		m.Cut(2, n.ID)
		raises("TroupeLinkDown")
		m.Heal()
	}},
	{"blocked routes", Room(0), func(m *monitored, _ *Node, raises func(...string)) {
		m.BlockRoutes()
		raises("TroupeClusterFault")
		m.Heal()
	}},
	{"isolated node", Room(0), func(m *monitored, n *Node, raises func(...string)) {
		m.Isolate(n.ID)
		raises("TroupeNodesFenced")
		m.Heal()
	}},
	{"lost node", Direct(), func(_ *monitored, n *Node, raises func(...string)) {
		n.Kill()
		n.Wipe()
		raises("TroupeNodeDown", "TroupeNodesFenced")
		n.Start()
	}},
	{"wrong clock", Direct(), func(m *monitored, n *Node, raises func(...string)) {
		n.SetClock(month)
		raises("TroupeNodeSick")
		m.Node(2).SetClock(-month)
		raises("TroupeClockUnconfirmed")
		n.SetClock(0)
		m.Node(2).SetClock(0)
	}},
	{"full disk", Direct(), func(m *monitored, n *Node, raises func(...string)) {
		n.FillDisk()
		m.fill("orders", 4)
		raises("TroupeNodeSick", "TroupeDiskAlmostFull")
		n.FreeDisk()
	}},
	{"hung disk", Direct(), func(m *monitored, n *Node, raises func(...string)) {
		n.SlowDisk(time.Hour)
		m.fill("orders", 4)
		raises("TroupeNodeSick")
		n.SlowDisk(0)
		raises("TroupeSlowDisk")
	}},
	{"failed disk", Direct(), func(m *monitored, n *Node, raises func(...string)) {
		n.BreakDisk()
		m.fill("orders", 4)
		n.AwaitExit()
		raises("TroupeNodeDown")
		n.Start()
	}},
	{"failed second disk", Disks(2), func(m *monitored, n *Node, raises func(...string)) {
		n.BreakOneDisk(n.Disks[1])
		m.fill("orders", 4)
		raises("TroupeDiskFailed")
		n.Kill()
		n.ReplaceDisks(n.Disks[1])
		n.Start()
	}},
	{"corruption", Direct(), func(m *monitored, n *Node, raises func(...string)) {
		m.corrupt(n)
		raises("TroupeLogRepaired")
	}},
	{"corruption of the only replica", Nodes(1), func(m *monitored, n *Node, raises func(...string)) {
		m.corrupt(n)
		raises("TroupeLogCorrupt")
		must(m.t, n.Stop())
		m.run("log repair %s --apply", n.Dir)
		n.Start()
	}},
	{"partition without quorum", Direct(), func(m *monitored, n *Node, raises func(...string)) {
		m.run("cluster move orders:0 --to 1,3 --accept-loss")
		n.Kill()
		n.Wipe()
		raises("TroupePartitionsOffline")
		m.run("partition recover orders:0 --unsafe --node 1 --yes")
		n.Start()
	}},
	{"metadata without quorum", Direct(), func(m *monitored, _ *Node, raises func(...string)) {
		for _, n := range m.All()[1:] {
			n.Kill()
			n.Wipe()
		}
		raises("TroupeNoController", "TroupePartitionsOffline")
		m.run("cluster recover --unsafe --yes")
		m.run("partition recover --leaderless --unsafe --node 1 --yes")
		m.StartAll()
	}},
}

// corrupt overwrites a part of an old segment, and has the node find that.
func (m *monitored) corrupt(n *Node) {
	f, err := os.OpenFile(n.Dir+"/partitions/"+m.topicID("orders")+"-0/00000000000000000001", os.O_WRONLY, 0)
	must(m.t, err)
	defer f.Close()
	_, err = f.WriteAt([]byte("rot"), 3000)
	must(m.t, err)
	n.post(m.t, "logs/verify?rate=0", nil)
}

// Each row has the alerts that a fault must raise, and those that have fired with them.
func TestAlertTableOfFaultsHasEachOnesOwnAlert(t *testing.T) {
	needAlertTable(t)
	for _, f := range alertedFaults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			m := startMonitored(t, hurried(readText(t, alertRules)), 3, f.option)
			f.run(m, m.last(), func(alerts ...string) {
				others := m.prometheus.awaitFiring(alerts...)
				t.Logf("| %s | %s | %s |", f.name, strings.Join(alerts, ", "), strings.Join(others, ", "))
			})
			m.awaitHealthy()
		})
	}
}
