package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// alertsOf has the alert that each cause must fire.
type alertsOf map[clusterhealth.Cause]string

// scene is a real fault, and what an operator must see of it. Each cause must also be red on the tile Faults.
type scene struct {
	sickFault
	alerts alertsOf
	// only means that no other alert may fire.
	only bool
	// tiles has a value that each of these tiles must show.
	tiles map[string]string
}

func sickFaultNamed(name string) sickFault {
	return sickFaults[slices.IndexFunc(sickFaults, func(f sickFault) bool { return f.name == name })]
}

// scenes have the causes whose alerts use other metrics than troupe_cluster_faults.
var scenes = []scene{
	{sickFault: sickFaultNamed("ISR below its minimum"),
		alerts: alertsOf{"node_down": "TroupeNodeDown", "under_min_isr": "TroupePartitionsRefuseWrites",
			"out_of_sync": "TroupeReplicasOutOfSync", "metadata_out_of_sync": "TroupeReplicasOutOfSync"},
		tiles: map[string]string{"Nodes up": "2 blue", "Nodes down": "1 red", "Fenced nodes": "1 orange",
			"Partitions that reject acks=all": "4 red", "Partitions with replicas out of sync": "9 orange"}},
	{sickFault: sickFaultNamed("lost majority"),
		alerts: alertsOf{"no_controller": "TroupeNoController", "no_leader": "TroupePartitionsOffline"},
		tiles: map[string]string{"Nodes down": "2 red", "Active controllers": "0 red", "Partitions without a leader": "4 red",
			"Records lost by groups": "no data purple"}},
	{sickFault: sickFaultNamed("clock ahead"), alerts: alertsOf{"wrong_clock": "TroupeNodeSick/wrong_clock"}},
	{sickFault: sickFault{name: "three different clocks", begin: scatterClocks},
		alerts: alertsOf{"clock_unconfirmed": "TroupeClockUnconfirmed"}},
	{sickFault: sickFaultNamed("full disk"), alerts: alertsOf{"full_disk": "TroupeNodeSick/full_disk"}},
	{sickFault: sickFaultNamed("hung disk"), alerts: alertsOf{"slow_disk": "TroupeNodeSick/slow_disk"}},
	{sickFault: sickFaultNamed("round trip of 1 s"), alerts: alertsOf{"broken_network": "TroupeNodeSick/broken_network"}},
	{sickFault: sickFault{name: "store lost by one node", options: withStore, prepare: linkStore, begin: loseStore},
		alerts: alertsOf{"no_object_store": "TroupeNodeSick/no_object_store", "failing_store": "TroupeObjectStoreFailing"}},
	{sickFault: sickFaultNamed("failed second disk"), alerts: alertsOf{"offline_disk": "TroupeDiskFailed"}},
	{sickFault: sickFaultNamed("one cut link"), alerts: alertsOf{"relayed_link": "TroupeLinkDown"}},
	{sickFault: onOneNode("corrupt log", corruptOrders), alerts: alertsOf{"corrupt_log": "TroupeLogCorrupt"},
		tiles: map[string]string{"Corrupt partitions": "1 red"}},
	{sickFault: onOneNode("lost objects", loseObjects), alerts: alertsOf{"lost_object": "TroupeObjectCorrupt"}},
	{sickFault: onOneNode("hanging transaction", hangTransaction), only: true,
		alerts: alertsOf{clusterhealth.HangingTransaction: "TroupeTransactionHangs"}},
}

// causesOfClusterFault fire TroupeClusterFault, which needs no other series than troupe_cluster_faults. So that series is set in the scrape
// of a healthy cluster, and the tests of these causes bring them about.
var causesOfClusterFault = []clusterhealth.Cause{
	"blocked_route", "failing_log_output", "faulty_link", "foreign_seed", "lost_host_name", "lost_intermediate_ca", "lost_partitions",
	"missing_host_name", "missing_route", "missing_store", "node_unheard", "repeated_pauses", "stalled_leaders", "unusable_certificate",
	"unusable_provider",
}

func onOneNode(name string, begin func(*monitored, *Node)) sickFault {
	return sickFault{name: name, begin: begin, options: []Option{Nodes(1), Direct(), Tiered(), SegmentBytes(16 << 10)}}
}

func scatterClocks(m *monitored, n *Node) {
	n.SetClock(month)
	m.Node(2).SetClock(-month)
}

func corruptOrders(m *monitored, n *Node) {
	m.create("orders", 1, nil)
	m.corrupt(n)
}

// loseObjects deletes the objects of a partition whose first records are nowhere else, and has the node find that.
func loseObjects(m *monitored, n *Node) {
	m.run("topic alter %s --set remote.storage.enable=true --set local.retention.ms=1 --set segment.ms=1000", traffic.Topic)
	id := m.topicID(traffic.Topic)
	poll.Until(m.t, "the first segment is only in the object store", func() bool {
		_, err := os.Stat(filepath.Join(n.Dir, "partitions", id+"-0", "00000000000000000001"))
		return errors.Is(err, os.ErrNotExist)
	})
	objects, err := filepath.Glob(filepath.Join(m.ObjectStore(), "*", "*", "0", "*")) // cluster, topic, partition, object
	must(m.t, err)
	for _, path := range objects {
		must(m.t, os.Remove(path))
	}
	cl, err := franz.NewClient(kgo.SeedBrokers(n.Kafka), kgo.ConsumeTopics(traffic.Topic))
	must(m.t, err)
	defer cl.Close()
	poll.Until(m.t, "a fetch has found the loss", func() bool {
		ctx, cancel := context.WithTimeout(m.t.Context(), time.Second)
		defer cancel()
		cl.PollFetches(ctx)
		return n.metrics(m.t)["troupe_tiered_lost_objects"] > 0
	})
}

// loseStore restarts the node, which would otherwise take a minute to notice.
func loseStore(m *monitored, n *Node) {
	m.run("topic alter %s --set remote.storage.enable=true", traffic.Topic)
	restartAfter(n, func() { must(m.t, os.Remove(n.spec.ObjectStore)) })
}

// hangTransaction has the coordinator forget an open transaction, and lets an hour pass.
func hangTransaction(m *monitored, n *Node) {
	cl, err := franz.NewClient(kgo.SeedBrokers(n.Kafka), kgo.TransactionalID("mover"), kgo.TransactionTimeout(15*time.Minute))
	must(m.t, err)
	defer cl.Close()
	must(m.t, cl.BeginTransaction())
	must(m.t, cl.ProduceSync(m.t.Context(), &kgo.Record{Topic: traffic.Topic}).FirstErr())
	_, err = m.admin.DeleteTopic(m.t.Context(), msg.TransactionsTopic)
	must(m.t, err)
	n.SetClock(time.Hour)
}

func TestEachCauseHasAScene(t *testing.T) {
	for _, cause := range clusterhealth.Causes() {
		staged := slices.ContainsFunc(scenes, func(s scene) bool { return s.alerts[cause] != "" })
		if !staged && !slices.Contains(causesOfClusterFault, cause) && cause != "overloaded" { // a batch job may cause that on purpose
			t.Errorf("%s: got no test of its alert and its tile, want it in scenes or in causesOfClusterFault", cause)
		}
	}
}

// longestDelay is more minutes than any alert of a fault waits.
const longestDelay = 17

// The nodes are real, and promtool lets each of their states last for minutes. With -v, the test prints the screens.
func TestFaultsFireAlertsAndColorTiles(t *testing.T) {
	long.NeedCommands(t, "promtool")
	t.Parallel()
	program.Troupe(t)
	t.Run("healthy, restarted and dead", checkLifeOfACluster)
	for _, s := range scenes {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			m := s.startWithTopic(t)
			before := history{m.scrape()}
			s.begin(m, m.last())
			poll.NoError(t, func() error { return s.checkMetrics(m.Node(1).metrics(t)) }) // that is cheaper than a screen
			m.awaitScreen(before, longestDelay, s.check)
		})
	}
}

func (f sickFault) startWithTopic(t *testing.T) *monitored {
	m := f.start(t)
	m.create(traffic.Topic, len(m.nodes), nil)
	m.awaitNoFault()
	return m
}

func checkLifeOfACluster(t *testing.T) {
	t.Parallel()
	m := sickFault{}.startWithTopic(t)
	healthy := m.awaitScreen(nil, longestDelay, checkHealthy)
	checkCausesOfClusterFault(t, healthy)
	checkLossesOfGroups(t, healthy)

	const restartMinutes = 3
	restarted := healthy[:1]
	for _, n := range m.All() {
		must(t, n.Stop())
		restarted = m.awaitScreen(restarted, restartMinutes, scene{only: true}.check)
		n.Start()
		m.run("cluster check %s", n.HTTP)
		restarted = m.awaitScreen(restarted, restartMinutes, checkHealthy)
	}

	m.KillAll()
	m.awaitScreen(healthy[:1], longestDelay, checkDead)
}

func checkCausesOfClusterFault(t *testing.T, healthy history) {
	faulty, want := healthy[0], scene{alerts: alertsOf{}}
	for _, cause := range causesOfClusterFault {
		faulty = faulty.with("troupe_cluster_faults", fmt.Sprintf(",cause=%q", cause), 1)
		want.alerts[cause] = "TroupeClusterFault/" + string(cause)
	}
	if err := want.check(healthy[:1].then(faulty, longestDelay).screen(t)); err != nil {
		t.Error(err)
	}
}

func checkLossesOfGroups(t *testing.T, healthy history) {
	for name, labels := range map[string]string{
		"troupe_group_lost_records": `,group="(other)",topic="(other)"`, "troupe_share_lost_total": "",
	} {
		got := healthy.then(healthy[0].with(name, labels, 900), 1).screen(t).tiles["Records lost by groups"]
		if !strings.HasSuffix(got[0], " red") {
			t.Errorf("with %s: got the tile %q, want it red", name, got)
		}
	}
}

// awaitScreen waits for a state of the nodes that passes a check once it has lasted for some minutes. It returns the longer history.
func (m *monitored) awaitScreen(before history, minutes int, check func(screen) error) (after history) {
	m.t.Helper()
	var s screen
	poll.NoError(m.t, func() error {
		after = before.then(m.scrape(), minutes)
		s = after.screen(m.t)
		return check(s)
	})
	m.t.Log(s)
	return after
}

func (s scene) checkMetrics(got map[string]float64) error {
	for cause := range s.alerts {
		if series := fmt.Sprintf("troupe_cluster_faults{cause=%q}", cause); got[series] == 0 {
			return fmt.Errorf("%s: got 0, want more", series)
		}
	}
	return nil
}

func (s scene) check(got screen) error {
	for cause, alert := range s.alerts {
		red := func(v string) bool { return strings.HasPrefix(v, string(cause)+" ") && strings.HasSuffix(v, " red") }
		if !slices.Contains(got.alerts, alert) || !slices.ContainsFunc(got.tiles["Faults"], red) {
			return fmt.Errorf("got\n%s\nwant the alert %s, and %s red among the faults", got, alert, cause)
		}
	}
	if s.only && len(got.alerts) > len(s.alerts) {
		return fmt.Errorf("got\n%s\nwant no other alerts than %v", got, s.alerts)
	}
	for title, want := range s.tiles {
		if !slices.Contains(got.tiles[title], want) {
			return fmt.Errorf("got\n%s\nwant %s: %s", got, title, want)
		}
	}
	return nil
}

func checkHealthy(got screen) error {
	want := scene{only: true, tiles: map[string]string{}}
	for title := range got.tiles {
		want.tiles[title] = "0 green"
	}
	want.tiles["Nodes up"], want.tiles["Faults"], want.tiles["Active controllers"] = "3 blue", "none 0 green", "1 green"
	return want.check(got)
}

func checkDead(got screen) error {
	want := scene{tiles: map[string]string{}}
	for title := range got.tiles {
		want.tiles[title] = "no data purple"
	}
	want.tiles["Nodes up"] = "0 red"
	return errors.Join(want.check(got),
		poll.Want(slices.Contains(got.alerts, "TroupeClusterDown"), "got the alerts %v, want TroupeClusterDown", got.alerts))
}
