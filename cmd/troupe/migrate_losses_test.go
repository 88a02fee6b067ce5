package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
)

// movedOrders is a cluster to which the topic orders moves over a link.
type movedOrders struct {
	*pointCluster
	source *pointCluster
}

// moveOrders copies records, which are KEY:VALUE, each into an object of its own, and then moves their topic.
func moveOrders(t *testing.T, policy string, records ...string) *movedOrders {
	long.Test(t)
	t.Parallel()
	m := &movedOrders{newPointCluster(t, scratch.Dir(t)), newPointCluster(t, scratch.Dir(t))}
	m.options.OtherDirs = []string{scratch.Dir(t)}
	m.must(m.source.start())
	m.must(m.start())
	m.source.expect("topic create orders -p 1 --set cleanup.policy=" + policy)
	m.expect("link create old --from " + m.source.node.KafkaAddr())
	for _, r := range records {
		m.source.expect("produce orders --key-separator : < " + r)
		m.await("consume orders --until-end --format %k:%v", r)
		m.expect("cluster backup")
	}
	m.expect(m.migrate("move shop --topic orders"))
	return m
}

func (m *movedOrders) migrate(line string) string {
	return "migrate " + line + " --watch 1s --from " + m.source.node.KafkaAddr()
}

// restoreWithout replaces the cluster by one that is restored without the objects that have a text.
func (m *movedOrders) restoreWithout(text string) {
	m.expect("cluster backup")
	m.must(m.node.Stop(m.Context()))
	m.spoil(text, "")
	m.pointCluster = restoredFrom(m.T, m.store)
	m.options.RestoreAllowGaps = true
	m.must(m.start())
	m.expect("storage adopt --yes")
}

func TestWayBackWritesNoTombstonesForTheGapsOfARestore(t *testing.T) {
	m := moveOrders(t, "compact", "a:first", "b:missing-old", "c:last")
	for _, r := range []string{"d:missing-new", "e:new"} {
		m.expect("produce orders --key-separator : < " + r)
		m.expect("cluster backup")
	}
	m.restoreWithout("missing-")
	m.expect(m.migrate("back shop --yes"), "lost in a restore, get no tombstone and keep their old value in the source: 1")
	m.source.expect("consume orders --until-end --format %k:%v,", "^a:first,b:missing-old,c:last,e:new,$")
}

func TestWayBackCopiesATopicAnewThatWasRestoredWithAGap(t *testing.T) {
	m := moveOrders(t, "delete", "a:first", "b:missing", "c:last")
	m.expect("produce orders < new")
	m.restoreWithout("missing")
	m.expect(m.migrate("back shop --yes"))
	m.expect("consume orders --until-end", "^first\nmissing\nlast\nnew\n$")
}

// loseOrders puts orders alone on the second disk, and restarts the node with an empty one.
func (m *movedOrders) loseOrders() {
	admin, second := kadm.NewClient(m.connect()), m.options.OtherDirs[0]
	poll.NoError(m, func() (misplaced error) {
		described, err := admin.DescribeBrokerLogDirs(m.Context(), m.options.ID, nil)
		moves := kadm.AlterReplicaLogDirsReq{}
		described.EachPartition(func(p kadm.DescribedLogDirPartition) {
			want := m.options.Dir
			if p.Topic == "orders" {
				want = second
			}
			if p.Dir != want || p.IsFuture {
				moves.Add(want, kadm.TopicsSet{p.Topic: {p.Partition: {}}})
				misplaced = fmt.Errorf("got %s in %s, want it in %s", p.Topic, p.Dir, want)
			}
		})
		if misplaced != nil {
			_, err = admin.AlterBrokerReplicaLogDirs(m.Context(), m.options.ID, moves)
		}
		return errors.Join(misplaced, err)
	})
	m.must(errors.Join(m.node.Stop(m.Context()), os.RemoveAll(second)))
	m.must(m.start())
}

func TestWayBackRefusesToSkipOffsetsThatARecoveryHasUsedAgain(t *testing.T) {
	m := moveOrders(t, "delete", "a:first", "b:second")
	m.loseOrders()
	m.expect("partition recover orders:0 --node 1 --unsafe --yes")
	m.expect("produce orders < "+strings.Repeat("new\n", 3), "produced 3 records")
	m.expect(m.migrate("back shop --yes"), "a recovery has cut orders:0 back to before the move", "below offset 2", "exit 1")
	m.source.expect("consume orders --until-end", "^first\nsecond\n$")
}
