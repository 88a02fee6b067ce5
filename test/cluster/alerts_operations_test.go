package cluster

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/troupe/troupe/test/poll"
)

// routineOperations are those of the manual, and background work. They build on each other. Some need several nodes.
var routineOperations = []struct {
	name    string
	several bool
	do      func(*monitored)
}{
	{"add partitions, change a config", false, func(m *monitored) {
		m.run("topic alter orders --partitions 5 --set retention.ms=30d")
		m.fill("orders", 5)
	}},
	{"fork, back up, restore", false, func(m *monitored) {
		dir := m.t.TempDir()
		m.run("topic fork orders forked")
		m.run("topic backup orders --to %s/orders", dir)
		m.run("topic restore %s/orders --as restored", dir)
	}},
	{"delete topics", false, func(m *monitored) { m.run("topic delete forked restored") }},
	{"retention, then idle", false, func(m *monitored) { m.shrink("expired", "retention.ms=1000") }},
	{"compaction, then idle", false, func(m *monitored) { m.shrink("compacted", "cleanup.policy=compact") }},
	{"verify logs", false, func(m *monitored) { m.run("log verify") }},
	{"rolling restart", false, func(m *monitored) {
		for _, n := range m.running() {
			must(m.t, n.Stop())
			n.Start()
			m.run("cluster check %s", n.HTTP)
		}
	}},
	{"drain", true, func(m *monitored) { m.run("cluster drain 2") }},
	{"undrain, elect leaders", true, func(m *monitored) {
		m.run("cluster undrain 2")
		m.run("partition elect --all")
	}},
	{"add a node, balance", false, func(m *monitored) {
		m.Add()
		m.prometheus.scrape(m.running())
		m.run("cluster balance")
	}},
	{"move a partition", true, func(m *monitored) { m.run("cluster move orders:0 --to %d,2,1", m.last().ID) }},
	{"decommission", false, func(m *monitored) {
		m.run("cluster decommission %d", m.last().ID)
		must(m.t, m.last().Stop())
		m.prometheus.scrape(m.running())
	}},
}

// shrink creates a topic, gives it a config once it is idle, and waits until that has deleted something in every replica.
func (m *monitored) shrink(topic, config string) {
	m.create(topic, min(3, len(m.running())), nil)
	m.awaitHealthy()
	id := m.topicID(topic)
	m.run("topic alter %s --set %s --accept-loss", topic, config)
	poll.NoError(m.t, func() error {
		for _, n := range m.running() {
			for p := range 4 {
				if use := n.onDisk(fmt.Sprint(id, "-", p)); use.least > 30<<10 {
					return fmt.Errorf("%s:%d on node %d: got %d bytes, want fewer records than were written", topic, p, n.ID, use.least)
				}
			}
		}
		return nil
	})
}

func (m *monitored) topicID(topic string) string {
	var described []struct{ ID string }
	poll.NoError(m.t, func() error { return m.decode("topic describe "+topic, &described) })
	return described[0].ID
}

// The rules have their real delays. None may fire during an operation, and none may be pending after it.
func TestAlertTableOfRoutineOperationsIsEmpty(t *testing.T) {
	needAlertTable(t)
	for _, nodes := range []int{1, 3, 4, 6} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			m := startMonitored(t, readText(t, alertRules), nodes, Direct())
			for _, op := range routineOperations {
				if op.several && nodes == 1 {
					continue
				}
				op.do(m)
				m.awaitHealthy()
				got := m.prometheus.query(`last_over_time(ALERTS{alertstate="firing",`+notOfTheMachine+`}[1d])`, "alertname")
				if len(got) > 0 {
					t.Fatalf("%s: got the alerts %v, want none", op.name, got)
				}
				t.Logf("| %s, on %d nodes | none |", op.name, nodes)
			}
			for _, n := range m.All() {
				if got := regexp.MustCompile(`"level":"error".*`).FindString(n.Log()); got != "" {
					t.Errorf("node %d: got %s, want no error in its log", n.ID, got)
				}
			}
		})
	}
}
