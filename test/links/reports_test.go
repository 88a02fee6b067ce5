//go:build e2e

package links

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
)

// A round takes all steps in a drawn order, and again while a node of the target is cut off from the others. The copies have one replica,
// so that node can still write to some of them. The link's rate lets a burst become a backlog.
func TestReportsOfALinkAreTrue(t *testing.T) {
	d := startDrill(t, startProxiedPair(t, 3, recordedACLs), "--replication-factor", "1", "--max-rate", "256KiB")
	d.addTopic()
	d.awaitAdded()
	d.repeat(func() {
		d.awaitOffsets()
		d.takeSteps()
		d.awaitOffsets()
		d.nodes[d.standby].Isolate(d.nodes[d.standby].All()[1+rand.N(2)].ID) // commands go to the first node
		d.takeSteps()
	})
}

// takeSteps ends with a link that follows, in a healthy cluster.
func (d *drill) takeSteps() {
	steps := []func(){d.addTopic, d.addTopic, d.addPartition, d.burst, d.pause}
	for _, n := range rand.Perm(len(steps)) {
		steps[n]()
		time.Sleep(rand.N(time.Second))
	}
	d.awaitLoad()
	d.nodes[d.standby].Heal()
	d.watcher.checkPause()
	d.persist("resume", "dr")
	d.awaitAdded()
}

// persist repeats a command of the standby cluster until it succeeds, and returns its output.
func (d *drill) persist(args ...string) (output string) {
	poll.NoError(d.t, func() (err error) {
		output, err = d.standby.try(args...)
		return err
	})
	return output
}

func (d *drill) pause() {
	output := d.persist("pause", "dr")
	d.t.Logf("pausing: %s", output)
	d.watcher.notePause(output, d.active)
}

// addTopic creates a topic after its DENY, and writes to it.
func (d *drill) addTopic() {
	topic := fmt.Sprint(deniedPrefix, len(d.added))
	d.t.Log("adding", topic)
	poll.NoError(d.t, func() error {
		made, err := d.active.admin.CreateACLs(d.active.ctx(),
			kadm.NewACLs().Deny("User:bob").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
		if err != nil {
			return err
		}
		return made[0].Err
	})
	d.active.create(topic, 1)
	d.added = append(d.added, topic)
	d.write(topic, 0, 1, 10, drawClock())
}

func (d *drill) addPartition() {
	topic := d.added[rand.N(len(d.added))]
	last := len(d.active.read(topic))
	d.t.Logf("adding %s:%d", topic, last)
	grown, err := d.active.admin.UpdatePartitions(d.active.ctx(), last+1, topic)
	check(d.t, errors.Join(err, grown.Error()))
	d.write(topic, int32(last), 1, 10, drawClock())
}

// burst writes what takes the link some seconds, and lets that backlog age. The clocks take turns, so that a single round has wrong ones.
func (d *drill) burst() {
	d.bursts++
	topic, ahead := d.added[rand.N(len(d.added))], clockErrors[d.bursts%len(clockErrors)]
	d.t.Logf("writing a burst to %s, with a clock that is %v ahead", topic, ahead)
	d.write(topic, 0, 18, 32<<10, ahead)
	time.Sleep(4 * precision)
}

// write produces records of a size, each in a batch of its own, with a clock that is ahead by some time.
func (d *drill) write(topic string, partition int32, records, size int, ahead time.Duration) {
	producer := d.active.connect(kgo.ProducerBatchMaxBytes(int32(size)+1024), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer producer.Close()
	all := make([]*kgo.Record, records)
	for n := range all {
		all[n] = d.history.record(topic, partition, "", make([]byte, size))
		all[n].Timestamp = time.Now().Add(ahead)
	}
	check(d.t, producer.ProduceSync(d.active.ctx(), all...).FirstErr())
	for _, r := range all {
		d.history.add(r)
	}
}

// awaitAdded waits until the standby cluster has what the steps have written.
func (d *drill) awaitAdded() {
	for _, topic := range d.added {
		want := endsOf(d.active.read(topic))
		poll.NoError(d.t, func() error { return equal("the ends of the copy of "+topic, endsOf(d.standby.read(topic)), want) })
	}
}
