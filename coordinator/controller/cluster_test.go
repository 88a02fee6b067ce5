package controller

import (
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// simulatedCluster is a cluster of controllers over one simulated log. Each node has a replica, which may lag, one of
// them leads, and links between controllers may be cut.
type simulatedCluster struct {
	// movesNeedNodes keeps moves to disconnected nodes from finishing.
	movesNeedNodes bool

	t        *testing.T
	rnd      *rand.Rand
	steps    *actors.Deterministic
	clock    *clock.Virtual
	nodes    []*simulatedNode // by node id, from 1
	settings Settings

	committed     []record.Batch
	start         int64
	epoch         int32
	leader        msg.NodeID
	group         []msg.Placed // the members of the metadata log's group
	transfers     []msg.NodeID // whom leadership of a partition was asked for
	registrations int          // registrations that were taken
	heartbeats    map[msg.NodeID]*msg.Heartbeat
	sizes         map[string]int64 // of each partition of a topic
}

// simulatedNode is a node.
type simulatedNode struct {
	*simulatedCluster
	id           msg.NodeID
	system       *actors.System
	ref          actors.Ref
	state        msg.State
	pending      []*msg.Append
	waits        []*msg.Wait
	disconnected bool
	lagging      bool // its replica gets no entries, although its heartbeats are answered
	confirmed    time.Time
	stopped      bool
	images       []*metadata.Image
	refused      []error
	renewed      time.Time // the lease
	starts       int       // of its process
	rack         string
	disk         int64 // its size, or 0
	mute         bool  // it does not report its load
}

func newSimulatedCluster(t *testing.T, seed uint64, nodes int) *simulatedCluster {
	cluster := &simulatedCluster{t: t, rnd: rand.New(rand.NewPCG(seed, 3)), steps: actors.NewDeterministic(seed),
		clock: clock.NewVirtual(time.UnixMilli(0)), leader: msg.NoNode, heartbeats: map[msg.NodeID]*msg.Heartbeat{}}
	for id := range nodes + 1 {
		cluster.nodes = append(cluster.nodes, &simulatedNode{simulatedCluster: cluster, id: msg.NodeID(id),
			state: msg.State{Leader: msg.NoNode}})
	}
	cluster.group = []msg.Placed{{Node: 1, RaftID: 1}}
	return cluster
}

// startNode starts a node's process.
func (cluster *simulatedCluster) startNode(id msg.NodeID) {
	p := cluster.nodes[id]
	p.starts++
	p.stopped, p.waits = false, nil
	p.system = actors.NewSystem(actors.Options{Node: id, Clock: cluster.clock, Log: zerolog.New(io.Discard), Dispatcher: cluster.steps})
	planner, err := p.system.Spawn(PlannerSpec(func(to msg.NodeID, _ string) msg.Target { return link{p, cluster.nodes[to]} }))
	if err != nil {
		cluster.t.Fatal(err)
	}
	p.ref, err = p.system.Spawn(Spec(Options{
		Node: msg.Registration{ID: id, Incarnation: fmt.Sprint("start", p.starts), Directory: fmt.Sprint("dir", id), MinLevel: 1,
			MaxLevel: metadata.FeatureLevel, Rack: p.rack},
		Founding: Founding{ClusterID: "c", Secret: "s", Quorum: []metadata.Quorum{{Node: 1, Directory: "dir1", RaftID: 1, Voter: true}}},
		Log:      p, Random: seededRandom{cluster.rnd}, Settings: cluster.settings, Planner: planner,
		Applied:    func(i *metadata.Image, _ metadata.Changes) { p.images = append(p.images, i) },
		Peers:      func(to msg.NodeID) msg.Target { return link{p, cluster.nodes[to]} },
		Partition:  func(node msg.NodeID, _ msg.TopicPartition) msg.Target { return transferCounter{cluster, node} },
		Leadership: func(msg.TopicPartition) (msg.Leadership, bool) { return msg.Leadership{Leader: msg.NoNode}, true },
		Refused:    func(err error) { p.refused = append(p.refused, err) },
		Renewed:    func(at time.Time) { p.renewed = at },
		Confirmed:  func(at time.Time) { p.confirmed = at },
	}))
	if err != nil {
		cluster.t.Fatal(err)
	}
}

// link carries messages from one controller to another, unless it is disconnected: then they are lost, and so may be the answer.
type link struct{ from, to *simulatedNode }

func (w link) Post(m msg.Message) error {
	if w.from.disconnected || w.to.disconnected {
		return nil
	}
	if w.to.stopped {
		return msg.ErrStopped
	}
	switch m := m.(type) {
	case *msg.ReadLoad:
		w.to.report(m)
		return nil
	case *msg.RegisterNode:
		w.to.registrations++
	case *msg.Heartbeat:
		w.to.heartbeats[w.from.id] = m
	}
	return w.to.ref.Post(m)
}

// transferCounter counts what partition leaders are asked for.
type transferCounter struct {
	*simulatedCluster
	node msg.NodeID
}

func (t transferCounter) Post(m msg.Message) error {
	t.transfers = append(t.transfers, t.node)
	return nil
}

func (p *simulatedNode) image() *metadata.Image {
	if len(p.images) == 0 {
		return metadata.Empty()
	}
	return p.images[len(p.images)-1]
}

// Post implements msg.Partition: it is the node's replica of the metadata log.
func (p *simulatedNode) Post(m msg.Message) error {
	switch m := m.(type) {
	case *msg.Append:
		if p.state.Role != msg.Leader || m.LeaderEpoch != p.state.Epoch {
			m.Refuse(msg.Errorf(kerr.NotLeaderForPartition, "epoch %d", m.LeaderEpoch))
			return nil
		}
		p.pending = append(p.pending, m)
		p.state.LogEnd += int64(m.Batches[0].Count())
	case *msg.Wait:
		p.waits = append(p.waits, m)
	case *msg.Assign:
		if p.state.Role == msg.Leader {
			p.group = m.Members
		}
	case *msg.DeleteRecords:
		p.simulatedCluster.start = max(p.simulatedCluster.start, m.Offset)
		m.Answer(m.Offset, nil)
	case *msg.Transfer:
		p.elect(m.To)
		m.Answer(nil)
	}
	p.wake()
	return nil
}

func (p *simulatedNode) wake() {
	p.waits = slices.DeleteFunc(p.waits, func(w *msg.Wait) bool {
		if w.Waiter.Expired() || p.state.HighWatermark > w.Offset || p.state.Epoch != w.Epoch {
			w.Waiter.Wake()
			return true
		}
		return false
	})
}

// View implements msg.Partition.
func (p *simulatedNode) View() msg.View { s := p.state; return simulatedView{p: p, state: &s} }

type simulatedView struct {
	msg.View
	p     *simulatedNode
	state *msg.State
}

func (v simulatedView) State() *msg.State { return v.state }

func (v simulatedView) Members() []msg.Member {
	var out []msg.Member
	for _, m := range v.p.group {
		out = append(out, msg.Member{Placed: m})
	}
	return out
}

func (v simulatedView) Read(req msg.ReadRequest) (msg.ReadResult, error) {
	if req.Offset < v.p.simulatedCluster.start {
		return msg.ReadResult{}, kerr.OffsetOutOfRange
	}
	for _, b := range v.p.committed {
		if b.LastOffset() >= req.Offset {
			return msg.ReadResult{Chunks: [][]byte{b}, Bytes: len(b), Release: func() {}}, nil
		}
	}
	return msg.ReadResult{Release: func() {}}, nil
}

func (cluster *simulatedCluster) end() int64 {
	if len(cluster.committed) == 0 {
		return 0
	}
	return cluster.committed[len(cluster.committed)-1].LastOffset() + 1
}

// elect makes a node the leader. Uncommitted entries of the previous leader are lost, or are committed without its
// knowledge.
func (cluster *simulatedCluster) elect(id msg.NodeID) {
	old := cluster.leader
	cluster.epoch++
	cluster.leader = id
	if old != msg.NoNode {
		p := cluster.nodes[old]
		for _, a := range p.pending {
			if cluster.rnd.IntN(2) == 0 {
				cluster.commitBatch(a)
			}
			a.Refuse(msg.Errorf(kerr.NotLeaderForPartition, "node %d leads", id))
		}
		p.pending = nil
	}
	for _, p := range cluster.nodes[1:] {
		p.state.Role, p.state.Leader, p.state.Epoch = msg.Follower, id, cluster.epoch
		if p.id == id {
			p.state.Role = msg.Leader
			p.deliver()
		}
		p.state.LogEnd = p.state.HighWatermark
		p.wake()
	}
}

func (cluster *simulatedCluster) commitBatch(a *msg.Append) {
	b := slices.Clone(a.Batches[0])
	b.Stamp(cluster.end(), cluster.epoch)
	a.Base = cluster.end()
	cluster.committed = append(cluster.committed, b)
}

// commit commits what the leader has proposed.
func (cluster *simulatedCluster) commit() {
	if cluster.leader == msg.NoNode {
		return
	}
	p := cluster.nodes[cluster.leader]
	pending := p.pending
	p.pending = nil
	for _, a := range pending {
		cluster.commitBatch(a)
	}
	p.deliver()
	for _, a := range pending {
		a.Answer()
	}
}

// deliver brings a node's replica up to date.
func (p *simulatedNode) deliver() {
	p.state.HighWatermark = p.end()
	p.state.LogEnd = max(p.state.LogEnd, p.state.HighWatermark)
	if len(p.pending) == 0 {
		p.state.LogEnd = p.state.HighWatermark
	}
	p.state.LogStart = p.simulatedCluster.start
	p.wake()
}

// runFor delivers all messages and advances the time.
func (cluster *simulatedCluster) runFor(pass time.Duration) {
	for step := 100 * time.Millisecond; pass > 0; pass -= step {
		cluster.steps.Run()
		cluster.commit()
		for _, p := range cluster.nodes[1:] {
			if !p.disconnected && !p.lagging {
				p.deliver()
			}
		}
		cluster.steps.Run()
		cluster.finishMoves()
		cluster.clock.Advance(step)
	}
	cluster.steps.Run()
}

// finishMoves reports of every partition that its group is as asked for, as its leader would.
func (cluster *simulatedCluster) finishMoves() {
	if cluster.leader == msg.NoNode {
		return
	}
	for _, t := range cluster.nodes[cluster.leader].image().Topics() {
		for n, p := range t.Partitions {
			q := &msg.MoveDone{Completion: msg.Completion{Done: func(error) {}},
				Partition: msg.TopicPartition{Topic: t.ID, Partition: int32(n)},
				Move:      p.Move}
			for _, r := range p.Members() {
				q.RaftIDs = append(q.RaftIDs, r.RaftID)
			}
			away := func(r metadata.Replica) bool { return cluster.movesNeedNodes && cluster.nodes[r.Node].disconnected }
			if p.Moving() && !slices.ContainsFunc(p.Members(), away) {
				_ = cluster.nodes[cluster.leader].ref.Post(q)
			}
		}
	}
}

// send sends a request to a node's controller, and returns where its answer will be.
func (cluster *simulatedCluster) send(id msg.NodeID, q request, asked *msg.Completion) *[]error {
	answers := &[]error{}
	asked.Done = func(err error) { *answers = append(*answers, err) }
	if err := cluster.nodes[id].ref.Post(q); err != nil {
		cluster.t.Fatal(err)
	}
	return answers
}

func (cluster *simulatedCluster) join(id msg.NodeID) {
	q := &msg.JoinCluster{Node: id, Directory: fmt.Sprint("dir", id)}
	cluster.send(cluster.leader, q, &q.Completion)
	cluster.runFor(time.Second)
	cluster.startNode(id)
	cluster.runFor(time.Second)
}

// newThreeNodeCluster returns a cluster whose three nodes have joined and are registered.
func newThreeNodeCluster(t *testing.T, seed uint64, settings Settings) *simulatedCluster {
	cluster := newSimulatedCluster(t, seed, 3)
	cluster.settings = settings
	cluster.startNode(1)
	cluster.elect(1)
	cluster.runFor(time.Second)
	cluster.join(2)
	cluster.join(3)
	return cluster
}

func (cluster *simulatedCluster) describeNodes(id msg.NodeID) string {
	out := ""
	for _, n := range cluster.nodes[id].image().Nodes() {
		out += fmt.Sprint(n.ID)
		if n.Fenced {
			out += "f"
		}
		out += " "
	}
	return out
}

func TestNodesJoinAndStayAlive(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	cluster.runFor(30 * time.Second)
	for id := msg.NodeID(1); id <= 3; id++ {
		if got := cluster.describeNodes(id); got != "1 2 3 " {
			t.Errorf("node %d sees nodes %s", id, got)
		}
		if got := cluster.nodes[id].image().Secret(); got != "s" {
			t.Errorf("node %d has secret %q", id, got)
		}
	}
	if len(cluster.group) != 3 || cluster.group[0].Learner || cluster.group[1].Learner || cluster.group[2].Learner {
		t.Errorf("the log's group is %+v, want three voters", cluster.group)
	}
	if b := cluster.heartbeats[2]; b.Applied != cluster.nodes[2].image().Offset() || b.Stopping {
		t.Errorf("node 2 says in its heartbeats %+v", b)
	}
	if batches := len(cluster.committed); batches > 10 {
		t.Errorf("%d batches were written: heartbeats are not to be seen in the log", batches)
	}
}

func TestSilentNodeIsFenced(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	cluster.nodes[3].disconnected = true
	cluster.runFor(5 * time.Second)
	if got := cluster.describeNodes(1); got != "1 2 3 " {
		t.Errorf("after 5 s without node 3 there are nodes %s", got)
	}
	cluster.runFor(3 * time.Second)
	for id, maxAge := range map[msg.NodeID]time.Duration{2: time.Second, 3: time.Minute} {
		if ago := cluster.clock.Now().Sub(cluster.nodes[id].renewed); ago > maxAge || id == 3 && ago < 7*time.Second {
			t.Errorf("node %d's lease was renewed %s ago", id, ago)
		}
	}
	if got := cluster.describeNodes(2); got != "1 2 3f " {
		t.Errorf("after 8 s without node 3 there are nodes %s", got)
	}
	cluster.nodes[3].disconnected = false
	cluster.runFor(3 * time.Second)
	if got := cluster.describeNodes(3); got != "1 2 3 " {
		t.Errorf("node 3 is heard again, and there are nodes %s", got)
	}
}

func TestNewLeaderKeepsNodesAlive(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	cluster.elect(2)
	cluster.runFor(20 * time.Second)
	if got := cluster.describeNodes(1); got != "1 2 3 " {
		t.Errorf("there are nodes %s", got)
	}
}

func TestStoppingNodeIsFencedAtOnce(t *testing.T) {
	for _, leader := range []msg.NodeID{1, 3} {
		cluster := newThreeNodeCluster(t, 1, Settings{})
		cluster.elect(leader)
		cluster.runFor(time.Second)
		q := &msg.StopNode{}
		answers := cluster.send(3, q, &q.Completion)
		cluster.runFor(300 * time.Millisecond)
		if got := cluster.describeNodes(1); got != "1 2 3f " || len(*answers) != 1 || (*answers)[0] != nil {
			t.Errorf("led by %d: nodes %s, answered %v", leader, got, *answers)
		}
		cluster.runFor(20 * time.Second)
		if got := cluster.describeNodes(1); got != "1 2 3f " {
			t.Errorf("led by %d: a stopping node is back: %s", leader, got)
		}
	}
	cluster := newThreeNodeCluster(t, 1, Settings{})
	cluster.elect(msg.NodeID(2))
	cluster.nodes[3].state.Leader = msg.NoNode
	q := &msg.StopNode{}
	answers := cluster.send(3, q, &q.Completion)
	cluster.steps.Run()
	if len(*answers) != 1 || msg.Code((*answers)[0]) != kerr.NotController.Code {
		t.Errorf("without a leader a stopping node is answered %v", *answers)
	}
}

// A stopping node is answered also when the leader's controller is not there, and when its own is gone by the time of the answer.
func TestStoppingNodeIsAnsweredWithoutController(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	cluster.nodes[1].stopped = true
	q := &msg.StopNode{}
	answers := cluster.send(3, q, &q.Completion)
	cluster.steps.Run()
	if len(*answers) != 1 || msg.Code((*answers)[0]) != kerr.NotController.Code {
		t.Errorf("without a controller that leads it is answered %v", *answers)
	}
	cluster = newThreeNodeCluster(t, 1, Settings{})
	q = &msg.StopNode{}
	answers = cluster.send(3, q, &q.Completion)
	for !cluster.heartbeats[3].Stopping {
		cluster.steps.Step()
	}
	cluster.nodes[3].system.Stop(cluster.nodes[3].ref, nil)
	cluster.runFor(time.Second)
	if len(*answers) != 1 || (*answers)[0] != nil {
		t.Errorf("with its own controller gone it is answered %v", *answers)
	}
}

func TestRestartedNodeRegistersNewIncarnation(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	cluster.nodes[2].stopped = true
	cluster.nodes[2].system.Stop(cluster.nodes[2].ref, nil)
	cluster.runFor(time.Second)
	cluster.startNode(2)
	cluster.runFor(time.Second)
	n, _ := cluster.nodes[3].image().Node(2)
	if n.Incarnation != "start2" {
		t.Errorf("node 2 is registered as %s", n.Incarnation)
	}
}

// A node that has started is not kept waiting by a controller that did not lead yet, or was not there, when it asked; nor does
// it ask on and on.
func TestFailedRegistrationIsRetriedSoon(t *testing.T) {
	for _, c := range []struct {
		why           string
		fault, repair func(leader *simulatedNode)
	}{
		{"does not lead", func(p *simulatedNode) { p.state.Role = msg.Follower }, func(p *simulatedNode) { p.state.Role = msg.Leader }},
		{"is not there", func(p *simulatedNode) { p.stopped = true }, func(p *simulatedNode) { p.stopped = false }},
		{"is there", func(*simulatedNode) {}, func(*simulatedNode) {}},
	} {
		cluster := newThreeNodeCluster(t, 1, Settings{HeartbeatInterval: 10 * time.Second, SessionTimeout: time.Hour})
		cluster.nodes[2].stopped = true
		cluster.nodes[2].system.Stop(cluster.nodes[2].ref, nil)
		cluster.runFor(time.Second)
		c.fault(cluster.nodes[1])
		cluster.startNode(2)
		cluster.steps.Run()
		c.repair(cluster.nodes[1])
		cluster.runFor(time.Second)
		if n, _ := cluster.nodes[1].image().Node(2); n.Incarnation != "start2" {
			t.Errorf("the leader %s: a second later node 2 is registered as %s", c.why, n.Incarnation)
		}
		if cluster.registrations > 4 {
			t.Errorf("the leader %s: three nodes have asked %d times to be registered", c.why, cluster.registrations)
		}
	}
}

// The heartbeats of a decommissioned node are refused.
func TestDecommissionedNodeIsRefused(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	q := &msg.ChangeNode{Node: 3, Change: msg.DecommissionNode}
	answers := cluster.send(1, q, &q.Completion)
	cluster.runFor(2 * time.Second)
	if got := cluster.describeNodes(1); got != "1 2 " || len(*answers) != 1 || (*answers)[0] != nil {
		t.Fatalf("nodes %s, answered %v", got, *answers)
	}
	cluster.runFor(5 * time.Second)
	if refused := cluster.nodes[3].refused; len(refused) != 1 || msg.Code(refused[0]) != kerr.BrokerIDNotRegistered.Code {
		t.Errorf("node 3 received the refusals %v, want one, that it is not registered", refused)
	}
	if got := cluster.describeNodes(1); got != "1 2 " {
		t.Errorf("the removed node is back: %s", got)
	}
}

// A process's heartbeats are refused when a newer process has registered with its node id.
func TestReplacedIncarnationIsRefused(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	q := &msg.RegisterNode{Node: msg.Registration{ID: 3, Incarnation: "other", Directory: "dir3", MinLevel: 1,
		MaxLevel: metadata.FeatureLevel}}
	cluster.nodes[3].disconnected = true // its replica is behind, and its heartbeats go through
	cluster.send(1, q, &q.Completion)
	cluster.runFor(300 * time.Millisecond)
	cluster.nodes[3].disconnected = false
	cluster.steps.Run()
	cluster.clock.Advance(time.Second)
	cluster.steps.Run()
	if refused := cluster.nodes[3].refused; len(refused) != 1 || msg.Code(refused[0]) != kerr.StaleBrokerEpoch.Code {
		t.Errorf("node 3 received the refusals %v, want one, that its incarnation is stale", refused)
	}
}

// The log stays short, and a node that was away while its start moved reads on from there.
func TestSnapshotsKeepLogShort(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{SnapshotRecords: 50})
	cluster.nodes[3].disconnected = true
	for range 300 {
		q := &msg.AllocateProducerIDs{Node: 2}
		cluster.send(1, q, &q.Completion)
		cluster.runFor(100 * time.Millisecond)
	}
	cluster.runFor(6 * time.Second)
	if length := cluster.end() - cluster.start; cluster.start == 0 || length > 150 {
		t.Errorf("the log begins at %d and ends at %d", cluster.start, cluster.end())
	}
	cluster.nodes[3].disconnected = false
	cluster.runFor(5 * time.Second)
	if got, want := cluster.nodes[3].image(), cluster.nodes[1].image(); !reflect.DeepEqual(got, want) {
		t.Errorf("node 3, which was away, has another image: %+v, want %+v", got, want)
	}
	cluster.startNode(2) // and one that knows nothing begins there
	cluster.runFor(3 * time.Second)
	if got, want := cluster.nodes[2].image(), cluster.nodes[1].image(); !reflect.DeepEqual(got, want) {
		t.Errorf("node 2, which has started, has another image: %+v, want %+v", got, want)
	}
}

// Draining the node that leads the log gives the log to another.
func TestDrainingNodeTransfersLogLeadership(t *testing.T) {
	cluster := newThreeNodeCluster(t, 1, Settings{})
	q := &msg.ChangeNode{Node: 1, Change: msg.DrainNode}
	cluster.send(1, q, &q.Completion)
	cluster.runFor(3 * time.Second)
	if cluster.leader == 1 {
		t.Error("a draining node leads the metadata log")
	}
}

// Leaders, links and processes fail at random. Every answered request has taken effect, all images agree, and the
// cluster is healthy when the faults end.
func TestControllersAgreeAfterFaults(t *testing.T) {
	for seed := range uint64(15) {
		cluster := newThreeNodeCluster(t, seed, Settings{SnapshotRecords: 60})
		made := map[string]*[]error{}
		requests := map[string]*msg.CreateTopics{}
		for n := range 150 {
			switch id := msg.NodeID(1 + cluster.rnd.IntN(3)); cluster.rnd.IntN(10) {
			case 0:
				cluster.elect(id)
			case 1:
				cluster.nodes[id].disconnected = !cluster.nodes[id].disconnected
			case 2, 3:
				cluster.nodes[id].deliver()
			case 4, 5:
				name := fmt.Sprint("t", n)
				q := &msg.CreateTopics{Topics: []*msg.NewTopic{{Name: name, Partitions: 2,
					ReplicationFactor: int16(1 + cluster.rnd.IntN(3))}}}
				requests[name], made[name] = q, cluster.send(id, q, &q.Completion)
			case 6:
				cluster.steps.Run()
				cluster.commit()
			case 7:
				if cluster.rnd.IntN(4) == 0 && id != cluster.leader {
					cluster.nodes[id].system.Stop(cluster.nodes[id].ref, nil)
					cluster.steps.Run()
					cluster.startNode(id)
				}
			default:
				cluster.runFor(time.Duration(cluster.rnd.IntN(10)) * 100 * time.Millisecond)
			}
			for range cluster.rnd.IntN(20) {
				cluster.steps.Step()
			}
		}
		for _, p := range cluster.nodes[1:] {
			p.disconnected = false
		}
		cluster.runFor(20 * time.Second)
		cluster.checkImagesEqual(seed)
		for name, answers := range made {
			if len(*answers) != 1 {
				t.Errorf("seed %d: topic %s was answered %d times", seed, name, len(*answers))
			} else if _, ok := cluster.nodes[1].image().Topic(name); (*answers)[0] == nil && requests[name].Topics[0].Err == nil && !ok {
				t.Errorf("seed %d: topic %s was answered and is not there", seed, name)
			}
		}
		if t.Failed() {
			return
		}
	}
}

// checkImagesEqual checks that all nodes have the same image, and that it shows a healthy cluster.
func (cluster *simulatedCluster) checkImagesEqual(seed uint64) {
	first := cluster.nodes[1].image()
	for _, p := range cluster.nodes[1:] {
		if !reflect.DeepEqual(p.image().Topics(), first.Topics()) || !reflect.DeepEqual(p.image(), first) { // Topics fills a cache
			cluster.t.Errorf("seed %d: node %d has another image than node 1: %s, %s", seed, p.id, cluster.describeNodes(p.id),
				cluster.describeNodes(1))
		}
	}
	if got := cluster.describeNodes(1); got != "1 2 3 " {
		cluster.t.Errorf("seed %d: nodes %s", seed, got)
	}
	for _, t := range first.Topics() {
		for n, p := range t.Partitions {
			if p.Moving() {
				cluster.t.Errorf("seed %d: partition %s-%d is still moving", seed, t.Name, n)
			}
		}
	}
	if first.SnapshotOpen() {
		cluster.t.Errorf("seed %d: a snapshot is not ended", seed)
	}
	if len(cluster.group) != 3 {
		cluster.t.Errorf("seed %d: the log's group is %v", seed, cluster.group)
	}
}

// expiredLease is that of a leader that has lost its majority.
type expiredLease struct{}

func (expiredLease) Until() time.Time { return time.UnixMilli(0) }
func (expiredLease) Moves() bool      { return false }

func TestNodeIsConfirmedOnlyWhileItHasAllCommits(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(nodes []*simulatedNode, on bool)
		want  []msg.NodeID
	}{
		"cut off":                 {func(n []*simulatedNode, on bool) { n[3].disconnected = on }, []msg.NodeID{1, 2}},
		"only heartbeats succeed": {func(n []*simulatedNode, on bool) { n[3].lagging = on }, []msg.NodeID{1, 2}},
		"leader without a lease": {func(n []*simulatedNode, on bool) {
			if n[1].state.Lease = nil; on {
				n[1].state.Lease = expiredLease{}
			}
		}, nil},
	} {
		cluster := newThreeNodeCluster(t, 1, Settings{})
		confirmedDuring := func(d time.Duration) (ids []msg.NodeID) {
			begin := cluster.clock.Now()
			cluster.runFor(d)
			for _, p := range cluster.nodes[1:] {
				if p.confirmed.After(begin) {
					ids = append(ids, p.id)
				}
			}
			return ids
		}
		tt.fault(cluster.nodes, true)
		change := &msg.ChangeNode{Node: 2, Change: msg.DrainNode}
		cluster.send(1, change, &change.Completion)
		cluster.runFor(time.Second)
		if got := confirmedDuring(3 * time.Second); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got the confirmed nodes %v, want %v", name, got, tt.want)
		}
		tt.fault(cluster.nodes, false)
		if got := confirmedDuring(3 * time.Second); len(got) != 3 {
			t.Errorf("%s, and afterwards: got the confirmed nodes %v, want all", name, got)
		}
	}
}
