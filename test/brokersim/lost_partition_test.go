package brokersim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

// solo is a partition whose only replica is on node 3. The checkers don't watch it, as they expect that nothing is lost.
type solo struct {
	erasure
	topic string
}

func newSolo(t *testing.T, c *Cluster, topic string, configs map[string]string) *solo {
	c.Run(3 * time.Second)
	c.createTopic(topic, 1, 1, configs)
	s := &solo{erasure{Cluster: c, test: t, id: c.topicNamed(topic).partitions[0]}, topic}
	c.topics = c.topics[:len(c.topics)-1]
	delete(c.watched, s.id)
	for _, views := range c.checks.seen {
		delete(views, s.id)
	}
	s.moveTo(3)
	return s
}

func fourNodes(t *testing.T, tiered bool) *Cluster {
	p := newPlan(3, 4, 0)
	p.knobs.caching, p.knobs.skew, p.knobs.files = false, 0, tiered
	return New(t, p.apply, func(o *options) { o.tiered = tiered })
}

func (s *solo) stored() *metadata.Partition {
	t, _ := s.node(1).inside.Image().Topic(s.topic)
	return &t.Partitions[0]
}

func (s *solo) moveTo(nodes ...int) {
	s.test.Helper()
	s.Move(s.topic, 0, nodes...)
	s.Run(time.Second)
	s.await("the move", func() bool { return !s.stored().Moving() && len(s.stored().Replicas) == len(nodes) })
}

// request sends a request to the controller, or to the replica on a node.
func (s *solo) request(node int, q interface {
	msg.Request
	Slot() *msg.Completion
}, want error) {
	s.test.Helper()
	to, got := s.node(1).inside.Controller(), errors.New("no response")
	if node > 0 {
		to = s.node(node).inside.At(msg.PartitionName(s.id))
	}
	q.Slot().Done = func(err error) { got = err }
	if err := to.Post(q); err != nil {
		got = err
	}
	s.Run(time.Second)
	if !errors.Is(got, want) {
		s.test.Fatalf("%T: got %v, want %v", q, got, want)
	}
}

func (s *solo) awaitLost(want bool) {
	s.test.Helper()
	s.await(fmt.Sprint("lost to be ", want), func() bool { return s.node(1).inside.Image().Lost(s.stored()) == want })
}

// replaceDisk gives node 3 an empty disk. With the old one, it has to join the metadata log again.
func (s *solo) replaceDisk() (putBack func()) {
	s.test.Helper()
	d := s.node(3).disk
	directory, logs := d.directory, d.logs
	s.Wipe(3)
	s.Restart(3)
	s.awaitLost(true)
	s.Run(3 * time.Second)
	return func() {
		s.Wipe(3)
		d.directory, d.logs = directory, logs
		s.Restart(3)
		s.await("the old disk", func() bool {
			n, _ := s.node(1).inside.Image().Node(3)
			return n.Directory == directory
		})
		s.Run(3 * time.Second)
	}
}

func (s *solo) restart() {
	s.test.Helper()
	restart := &msg.RestartPartition{Partition: s.id}
	for _, node := range s.node(1).inside.Image().Survivors(s.stored()) { // of a move that began too late
		q := &msg.InspectReplica{}
		s.request(int(node), q, nil)
		if q.Remains.Index == 0 {
			restart.Empty = append(restart.Empty, q.Remains.RaftID)
		}
	}
	s.request(0, restart, nil)
}

// wantKeys waits until the leader that node 1 names has exactly these keys, each once.
func (s *solo) wantKeys(want ...string) {
	s.test.Helper()
	s.await(fmt.Sprint("a leader with the keys ", want), func() bool {
		n, _ := s.serverOf(s.id)
		if l, _ := s.node(1).inside.Host().Leadership(s.id); n == nil || n.id != l.Leader {
			return false
		}
		var got []string
		for key, values := range s.read(int(n.id)) {
			if !strings.HasPrefix(key, "\x00") { // a transaction's marker
				got = append(got, slices.Repeat([]string{key}, len(values))...)
			}
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

func TestOldDiskBringsRecordsBackOnlyBeforeTheRestart(t *testing.T) {
	s := newSolo(t, fourNodes(t, false), "solo", nil)
	s.write("old", nil)
	putBack := s.replaceDisk()
	putBack()
	s.request(0, &msg.RestartPartition{Partition: s.id}, kerr.ElectionNotNeeded)
	s.wantKeys("old")

	putBack = s.replaceDisk()
	s.restart()
	s.write("new", nil)
	s.moveTo(3, 2, 4)
	putBack()
	s.moveTo(3)
	s.wantKeys("new")
	s.Check()
}

func TestDecommissionOfADeadNodeLosesNothingBeforeTheRestart(t *testing.T) {
	for _, then := range []string{"return", "cancel", "restart"} {
		t.Run(then, func(t *testing.T) {
			s, key := newSolo(t, fourNodes(t, false), "solo", nil), "old"
			s.createTopic("orders", 2, 3, nil)
			s.ProduceEvery("orders", 2, time.Second)
			s.write(key, nil)
			s.PowerLoss(3)
			s.Run(5 * time.Second)
			s.request(0, &msg.ChangeNode{Node: 3, Change: msg.DecommissionNode}, nil)
			s.awaitLost(true)
			s.Run(10 * time.Second)
			switch then {
			case "cancel":
				s.request(0, &msg.ChangeNode{Node: 3, Change: msg.UndrainNode}, nil)
				s.request(0, &msg.RestartPartition{Partition: s.id}, kerr.ElectionNotNeeded)
			case "restart":
				s.restart()
				key = "new"
				s.write(key, nil)
			}
			s.Restart(3)
			s.await("the end of the decommission", func() bool {
				_, remains := s.node(1).inside.Image().Node(3)
				return remains == (then == "cancel")
			})
			s.wantKeys(key)
		})
	}
}

// The move can't finish, since node 4 opens no log.
func TestReplicaOfAnUnfinishedMoveSavesALostPartition(t *testing.T) {
	s := newSolo(t, fourNodes(t, false), "solo", nil)
	s.write("old", nil)
	s.node(4).disk.opensFrom = s.Now() + time.Hour
	s.Move(s.topic, 0, 2, 4)
	s.Run(3 * time.Second)
	s.replaceDisk()
	s.request(0, &msg.RestartPartition{Partition: s.id}, kerr.ElectionNotNeeded)
	for announced, want := range map[msg.NodeID]msg.NodeID{2: 2, 3: msg.NoNode} {
		if got := s.node(1).inside.Image().Current(s.id, msg.Leadership{Leader: announced}).Leader; got != want {
			t.Errorf("got the leader %d after an announcement of node %d, want %d", got, announced, want)
		}
	}
	q := &msg.InspectReplica{}
	s.request(2, q, nil)
	if q.Remains.Index == 0 || q.Remains.Leads {
		t.Errorf("got %+v, want a follower with entries", q.Remains)
	}
	s.request(2, &msg.RecoverUnsafe{}, nil)
	s.wantKeys("old")
}

// The bucket's checker fails if an object is overwritten, or one of the lost log is deleted.
func TestRestartedPartitionKeepsItsObjects(t *testing.T) {
	long.Test(t)
	s := newSolo(t, fourNodes(t, true), "solo", tieredConfigs(false))
	var kept []string
	for _, key := range []string{"first", "second", "third"} {
		if kept != nil {
			s.bucket.check.rolledBack(s.id)
			s.bucket.check.onlyCopies = kept
			s.replaceDisk()
			s.restart()
		}
		s.write(key, nil)
		s.Run(5 * garbageGrace)
		s.wantKeys(key)
		uploaded := s.bucket.check.needs[s.id].keys
		if len(uploaded) == 0 || slices.ContainsFunc(uploaded, func(key string) bool { return slices.Contains(kept, key) }) {
			t.Fatalf("got the objects %v, want others than %v", uploaded, kept)
		}
		kept = append(kept, uploaded...)
	}
	if err := s.Broken(); err != nil {
		t.Fatal(err)
	}
}

func TestRestartedStagingPartitionDeliversEachNewRecordOnce(t *testing.T) {
	c := fourNodes(t, false)
	target := newSolo(t, c, "target", map[string]string{"troupe.delay.source": "staging"})
	target.moveTo(2)
	s := newSolo(t, c, "staging", map[string]string{"troupe.delay.target": "target"})
	stage := func(keys ...string) {
		for _, key := range keys {
			r := record.Record{Key: []byte(key), Headers: []record.Header{{Key: due.DelayHeader, Value: []byte("100")}}}
			b := record.Build([]record.Record{r}, s.clock.Now())
			s.post(&msg.Append{Batches: []record.Batch{b}, Acks: -1, LeaderEpoch: -1, Sink: ignored{}})
			s.Run(3 * time.Second)
		}
	}
	stage("a", "b")
	target.wantKeys("a", "b")
	s.replaceDisk()
	s.restart()
	stage("c", "d", "e")
	target.wantKeys("a", "b", "c", "d", "e")
}

func TestLinkRefillsARestartedCopyAndKeepsThatOfARestartedSource(t *testing.T) {
	long.Test(t)
	synctest.Test(t, func(t *testing.T) {
		east, west := newPair(t, 1)
		source := newSolo(t, east.Cluster, "solo", nil)
		source.write("old", nil)
		settings := &msg.LinkSettings{Bootstrap: strings.Join(east.guests.kafkaAddresses, ","), ReplicationFactor: 1}
		if err := east.During(func() error {
			_, err := adminapi.Client(west.operate).ChangeLink(t.Context(), "dr", linkapi.Create, linkapi.Change{Settings: settings})
			return err
		}); err != nil {
			t.Fatal(err)
		}
		east.Run(5 * time.Second)
		topic, _ := west.node(1).inside.Image().Topic("solo")
		copied := &solo{erasure{Cluster: west.Cluster, test: t, id: msg.TopicPartition{Topic: topic.ID}}, "solo"}
		copied.moveTo(3)
		copied.wantKeys("old")
		west.links[west.node(3).life].end()
		copied.replaceDisk()
		copied.restart()
		copied.wantKeys("old")

		source.replaceDisk()
		source.restart()
		for _, key := range []string{"a", "b", "c"} {
			source.write(key, nil)
		}
		east.Run(10 * time.Second)
		copied.wantKeys("old")
		var status any
		err := east.During(func() error { return west.operate(t.Context(), "GET", "/admin/links/dr", nil, &status) })
		if got := fmt.Sprint(status); !strings.Contains(got, "the source has lost records") {
			t.Errorf("got the status %s and %v, want the partition reported as diverged", got, err)
		}
	})
}

func TestNodeWithoutAStoreLeadsNoTieredPartition(t *testing.T) {
	c := fourNodes(t, true)
	c.Run(3 * time.Second)
	c.createTiered(tieredTopic, 1, false)
	c.Run(3 * time.Second)
	preferred, bucket := c.Leader(tieredTopic, 0), c.bucket
	c.bucket = nil
	c.Restart(preferred)
	c.bucket = bucket
	c.Run(40 * time.Second)
	if got, sick := c.Leader(tieredTopic, 0), c.ownSicknesses()[preferred-1]; got == preferred || got == 0 || sick != msg.NoObjectStore {
		t.Errorf("got the leader %d, and %q on node %d, want another leader and %q", got, sick, preferred, msg.NoObjectStore)
	}
}
