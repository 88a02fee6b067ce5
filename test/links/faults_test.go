//go:build e2e

package links

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

// drill is a pair of clusters under load. The load runs in active, and the link dr copies it to standby.
type drill struct {
	t               *testing.T
	pair            *cluster.Pair
	active, standby *site
	nodes           map[*site]*cluster.Cluster
	history         *history
	round           int
	stopLoad        func()
	watcher         *watcher
	// forked has the records in the forks of all failbacks, by topic.
	forked map[string][]partition
	// added are the topics that were created while the link ran.
	added  []string
	bursts int
}

var recordedACLs = cluster.Set("authorizer.mode", "record")

// A round kills a node of each cluster, cuts the clusters apart, switches over, loses the active cluster, fails over and fails back.
func TestCopyIsAPrefixThroughFaultsAndReversals(t *testing.T) {
	d := startDrill(t, startPair(t, 3, recordedACLs))
	d.repeat(func() {
		d.injectFaults()
		d.switchOver()
		if d.round == 0 { // a failover may repeat payments
			d.checkPaidOnce()
		}
		d.failOverAndBack()
	})
}

// startDrill creates the link with some flags, and starts the load.
func startDrill(t *testing.T, p *cluster.Pair, flags ...string) *drill {
	d := &drill{t: t, pair: p, active: visit(t, p.East), standby: visit(t, p.West), history: &history{acked: map[string][]entry{}},
		forked: map[string][]partition{}}
	d.nodes = map[*site]*cluster.Cluster{d.active: p.East, d.standby: p.West}
	d.active.create(orders, partitionsOfLoad)
	d.active.create(payments, partitionsOfLoad)
	d.active.create(accounts, partitionsOfLoad, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01")
	d.standby.link(append([]string{"create", "dr", "--from", d.active.kafka}, flags...)...)
	d.stopLoad, d.watcher = startLoad(d.active, d.history), watch(d.standby, d.history)
	return d
}

// repeat runs one round, or as many as a soak has time for, and checks the result.
func (d *drill) repeat(round func()) {
	defer d.describeFailure()
	minutes, _ := strconv.ParseFloat(os.Getenv("TROUPE_FAULT_MINUTES"), 64)
	until := time.Now().Add(time.Duration(minutes * float64(time.Minute)))
	for ; d.round == 0 || time.Now().Before(until); d.round++ {
		round()
	}
	d.stopLoad()
	d.checkEqual()
	d.watcher.stop()
	d.watcher.check(d.active)
}

// describeFailure logs the link as each node sees it.
func (d *drill) describeFailure() {
	for s, c := range d.nodes {
		for _, n := range c.All() {
			if d.t.Failed() && n.Up() {
				through := *s
				through.http = n.HTTP
				out, _ := through.try("status", "dr")
				d.t.Logf("node %d, active cluster %t: %s", n.ID, s == d.active, out)
			}
		}
	}
}

// awaitLoad waits until the active cluster has acknowledged more of each topic.
func (d *drill) awaitLoad() {
	d.t.Helper()
	for _, topic := range topicsOfLoad {
		want := len(d.history.of(topic)) + 20
		poll.NoError(d.t, func() error {
			return atLeast("the acknowledged records of "+topic, int64(len(d.history.of(topic))), int64(want))
		})
	}
}

// awaitOffsets waits until the job's offsets advance in the standby cluster, which they only do after the records.
func (d *drill) awaitOffsets() {
	d.t.Helper()
	want := d.watcher.billed() + 1
	poll.NoError(d.t, func() error { return atLeast("the sum of the job's copied offsets", d.watcher.billed(), want) })
}

func atLeast(what string, got, want int64) error {
	if got < want {
		return fmt.Errorf("%s: got %d, want at least %d", what, got, want)
	}
	return nil
}

func (d *drill) injectFaults() {
	d.awaitOffsets()
	d.pair.Delay(10*time.Millisecond, 20*time.Millisecond)
	d.addTopic()
	d.addPartition()
	here, there := d.nodes[d.active].All()[rand.N(3)], d.nodes[d.standby].All()[rand.N(3)]
	d.t.Logf("killing node %d of the source and node %d of the target", here.ID, there.ID)
	here.Kill()
	there.Kill()
	d.awaitLoad()
	d.awaitOffsets()
	d.t.Log("cutting the clusters apart, and starting the nodes")
	d.pair.Cut()
	here.Start()
	there.Start()
	d.awaitLoad()
	d.pair.Heal()
	d.awaitOffsets()
	d.awaitAdded()
}

// reverse runs a switchover or a failback. After the first round of a soak, a node dies meanwhile, and the command is repeated.
func (d *drill) reverse(command string, target, source *site) {
	args := reversing(command, "dr", source)
	if command == "failback" { // the lost cluster returns with the members of its groups
		args = append(args, "--accept-loss")
	}
	if d.round == 0 {
		poll.NoError(d.t, func() error { // while leaders return to a restarted node, the lag is unknown for a moment
			out, err := target.try(args...)
			if !strings.Contains(out, "nothing was changed") {
				check(d.t, err)
			}
			return err
		})
		return
	}
	cmd := target.command(args...)
	stderr, err := cmd.StderrPipe()
	check(d.t, err)
	check(d.t, cmd.Start())
	says := bufio.NewScanner(stderr)
	if command == "failback" {
		for says.Scan() && !strings.Contains(says.Text(), "rewinds") {
		}
	}
	time.Sleep(rand.N(500 * time.Millisecond))
	victim := d.nodes[[]*site{source, source, target}[rand.N(3)]].All()[rand.N(3)]
	victim.Kill()
	victim.Start()
	for says.Scan() {
		d.t.Log(says.Text())
	}
	d.t.Logf("the %s has ended with the error %v", command, cmd.Wait())
	poll.NoError(d.t, func() error {
		_, err := target.try(args...)
		return err
	})
}

// switchOver keeps the producers and the job running in the source.
func (d *drill) switchOver() {
	d.t.Log("switching over")
	d.standby.awaitFollowing("dr", topicsOfLoad...)
	d.reverse("switchover", d.standby, d.active)
	d.stopLoad()
	d.watcher.stop()
	d.watcher.check(d.active)
	d.active, d.standby = d.standby, d.active
	check(d.t, equal("the forks after a switchover", d.standby.status("dr").Forks, []string{}))
	d.checkEqual()
	d.stopLoad, d.watcher = startLoad(d.active, d.history), watch(d.standby, d.history)
	d.awaitLoad()
	d.awaitOffsets()
}

// checkPaidOnce checks that the job has not repeated an order in the other cluster. The watcher checks that it has skipped none.
func (d *drill) checkPaidOnce() {
	paid := map[string]entry{}
	for _, p := range d.active.read(payments) {
		for _, e := range p.entries {
			if first, twice := paid[e.key]; twice || e.value != "paid" {
				d.t.Fatalf("got the payment %+v after %+v, want one committed payment for each order", e, first)
			}
			paid[e.key] = e
		}
	}
}

func (d *drill) failOverAndBack() {
	d.t.Log("losing the source, and failing over")
	d.pair.Cut()
	d.awaitLoad()
	d.awaitLoad() // after what was in flight at the cut
	lost := d.active
	d.nodes[lost].KillAll()
	d.stopLoad()
	d.standby.link("failover", "dr", "--yes")
	d.watcher.stop()
	d.active, d.standby = d.standby, lost
	d.stopLoad = startLoad(d.active, d.history)
	d.nodes[lost].StartAll()
	d.pair.Heal()
	d.watcher.check(lost)
	d.awaitLoad()

	d.t.Log("failing back")
	d.reverse("failback", d.active, lost)
	forks := lost.status("dr").Forks
	ofLoad := slices.DeleteFunc(slices.Clone(forks), func(f msg.LinkFork) bool { return !slices.Contains(topicsOfLoad, f.Topic) })
	check(d.t, equal("the number of the load's forks", len(ofLoad), len(topicsOfLoad)))
	for _, f := range forks {
		d.forked[f.Topic] = append(d.forked[f.Topic], lost.read(f.Fork)...)
		lost.deleteTopic(f.Fork)
	}
	d.watcher = watch(d.standby, d.history)
	d.awaitLoad()
}

// checkEqual checks that both clusters have the same records, and that every acknowledged one is in its topic or in a fork.
func (d *drill) checkEqual() {
	d.t.Helper()
	_, _, err := d.active.connect(kgo.TransactionalID(billing)).ProducerID(d.active.ctx()) // this ends the job's transaction
	check(d.t, err)
	for _, topic := range topicsOfLoad {
		d.standby.awaitCopy(topic, d.active)
		poll.NoError(d.t, func() error { return d.hasAcknowledged(topic) }) // the markers of the last transaction may be in flight
	}
}

func (d *drill) hasAcknowledged(topic string) error {
	present, lastID := map[entry]bool{}, map[string]string{}
	for _, p := range append(d.active.read(topic), d.forked[topic]...) {
		for _, e := range p.entries {
			present[e], lastID[e.key] = true, max(lastID[e.key], e.id)
		}
	}
	for _, e := range d.history.of(topic) {
		if compacted := topic == accounts && lastID[e.key] > e.id; !present[e] && !compacted {
			return fmt.Errorf("got no record %+v in %s or its forks, want every acknowledged one", e, topic)
		}
	}
	return nil
}
