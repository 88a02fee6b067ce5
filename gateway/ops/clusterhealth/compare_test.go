package clusterhealth

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

var (
	metadataLog = msg.TopicPartition{Topic: msg.MetadataTopicID}
	orders      = msg.TopicPartition{Topic: msg.TopicID{1}}
	single      = msg.TopicPartition{Topic: msg.TopicID{2}}
)

// world is a healthy cluster as node 1 sees it. Node 1 leads orders, on the nodes 1 to 3. Node 4 has the only replica of single.
type world struct {
	Observer
	t         testing.TB
	paths     map[[2]msg.NodeID]msg.PathState
	unlinked  [2]msg.NodeID
	status    map[msg.NodeID]nodehealth.Status
	announced map[msg.TopicPartition]msg.Leadership
	local     map[msg.TopicPartition]*msg.State
}

func newDisk(id msg.NodeID) metadata.Record {
	return metadata.NodeRegistered{Registration: msg.Registration{ID: id, Directory: "new"}}
}

func replicasOn(nodes ...msg.NodeID) (all []metadata.Replica) {
	for _, n := range nodes {
		all = append(all, metadata.Replica{Node: n, Directory: "d", RaftID: uint64(n) + 1})
	}
	return all
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, status: map[msg.NodeID]nodehealth.Status{1: {}, 2: {}, 3: {}, 4: {}},
		announced: map[msg.TopicPartition]msg.Leadership{}, local: map[msg.TopicPartition]*msg.State{orders: {Leader: 1, Epoch: 1}}}
	w.Observer = Observer{
		Node: 1, MinISR: func(string) int { return 2 }, Reached: []msg.NodeID{2, 3, 4},
		Status: func(n msg.NodeID) (nodehealth.Status, bool) {
			s, heard := w.status[n]
			return s, heard
		},
		Unlinked:  func(from, to msg.NodeID) bool { return w.unlinked == [2]msg.NodeID{from, to} },
		Path:      func(from, to msg.NodeID) msg.PathState { return w.paths[[2]msg.NodeID{from, to}] },
		Announced: func(id msg.TopicPartition) msg.Leadership { return w.announced[id] },
		Local:     func(id msg.TopicPartition) *msg.State { return w.local[id] },
		MetadataMembers: []msg.Member{
			{Placed: msg.Placed{Node: 1, RaftID: 1}}, {Placed: msg.Placed{Node: 2}}, {Placed: msg.Placed{Node: 4, Learner: true}},
		},
	}
	w.Image = metadatatest.New(t).Nodes(2, 3, 4).Topic("orders", orders.Topic, 1, 1, 2, 3).Topic("single", single.Topic, 1, 4).Image()
	w.announce(metadataLog, 2, 1)
	w.announce(orders, 1, 2, 3)
	w.announce(single, 4)
	return w
}

func (w *world) apply(records ...metadata.Record) {
	w.Image = metadatatest.From(w.t, w.Image).Apply(records...).Image()
}

// announce takes the leader first.
func (w *world) announce(id msg.TopicPartition, inSync ...msg.NodeID) {
	w.announced[id] = msg.Leadership{Leader: inSync[0], Epoch: 1, InSync: inSync}
}

func seesAll(string) bool { return true }

// Faults are written as cause@node, with ! if they block a restart.
func TestEachDifferenceFromTheMetadataIsAFault(t *testing.T) {
	reports := func(s nodehealth.Status) func(*world) { return func(w *world) { w.status[3] = s } }
	has := func(causes ...Cause) func(*world) {
		var s nodehealth.Status
		for _, c := range causes {
			if bit := c.kind().bit; bit != 0 {
				s.Defects |= bit
			} else {
				s.NamedDefects = s.NamedDefects.With(string(c))
			}
		}
		return reports(s)
	}
	haveWith := func(c Cause, peers map[msg.NodeID][]msg.NodeID) func(*world) {
		return func(w *world) {
			for node, to := range peers {
				w.status[node] = nodehealth.Status{Defects: c.kind().bit, DefectPeers: nodehealth.DefectPeers("").With(c.kind().bit, to)}
			}
		}
	}
	slowLink := map[[2]msg.NodeID]msg.PathState{{2, 3}: msg.PathFaulty, {3, 2}: msg.PathFaulty}
	for name, c := range map[string]struct {
		change func(*world)
		want   string
	}{
		"nothing":                    {func(*world) {}, ""},
		"a silent node":              {func(w *world) { delete(w.status, 3) }, "node_unheard@3!"},
		"a stopping node":            {reports(nodehealth.Status{Stopping: true}), "node_down@3!"},
		"a dead node in the ISR":     {func(w *world) { w.Reached = []msg.NodeID{2, 4} }, "node_down@3! out_of_sync@3!"},
		"a fenced leader":            {func(w *world) { w.apply(metadata.NodeFenced{Node: 4}) }, "node_down@4! no_leader@-1"},
		"a replaced disk in the ISR": {func(w *world) { w.apply(newDisk(3)) }, "out_of_sync@3!"},
		"the only disk is replaced":  {func(w *world) { w.apply(newDisk(4)) }, "lost_partitions@-1"},
		"no announcement":            {func(w *world) { w.announce(single, msg.NoNode) }, "no_leader@-1"},
		"a leader that does not run": {func(w *world) { clear(w.local) }, "no_leader@-1!"},
		"a follower that is missing": {func(w *world) { clear(w.local); w.announce(orders, 2, 1, 3) }, "out_of_sync@1!"},
		"an ISR of one":              {func(w *world) { w.announce(orders, 1) }, "under_min_isr@-1 out_of_sync@2! out_of_sync@3!"},
		"no controller":              {func(w *world) { w.announce(metadataLog, msg.NoNode) }, "no_controller@-1!"},
		"a voter that lags":          {func(w *world) { w.announce(metadataLog, 2) }, "metadata_out_of_sync@1"},
		"a lost vote": {func(w *world) {
			w.apply(metadata.QuorumChanged{Quorum: []metadata.Quorum{{Node: 1, RaftID: 2, Voter: true}}})
		}, "metadata_out_of_sync@1!"},
		"a voter that has never registered": {func(w *world) { w.MetadataMembers[2].Placed = msg.Placed{Node: 5} },
			"node_down@5! metadata_out_of_sync@5"},
		"sickness":                     {reports(nodehealth.Status{Sick: msg.WrongClock | msg.FullDisk}), "wrong_clock@3 full_disk@3!"},
		"corruption":                   {reports(nodehealth.Status{Corrupt: true}), "corrupt_log@3"},
		"a lost object":                {has("lost_object"), "lost_object@3"},
		"a disk and the store":         {has("offline_disk", "failing_store"), "offline_disk@3 failing_store@3"},
		"log output":                   {has("failing_log_output"), "failing_log_output@3"},
		"identity provider":            {has("unusable_provider"), "unusable_provider@3"},
		"routes":                       {has("missing_route", "blocked_route"), "missing_route@3 blocked_route@3"},
		"a certificate":                {has("unusable_certificate"), "unusable_certificate@3!"},
		"a bit and a name":             {has(HangingTransaction, "lost_object"), "lost_object@3 transaction_out_of_sync@3"},
		"no store, and no need for it": {has("missing_store"), ""},
		"a slow link":                  {func(w *world) { w.paths = slowLink }, "faulty_link@2! faulty_link@3!"},
		"a relayed link":               {func(w *world) { w.unlinked = [2]msg.NodeID{3, 2} }, "relayed_link@2!"},
		"a node that two others can't link to": {func(w *world) {
			w.Unlinked = func(from, to msg.NodeID) bool { return from == 4 && to < 3 }
		}, "relayed_link@4!"},
		"a node with two slow links": {func(w *world) {
			w.Path = func(from, to msg.NodeID) msg.PathState {
				return map[bool]msg.PathState{true: msg.PathFaulty}[max(from, to) == 4 && min(from, to) < 3]
			}
		}, "faulty_link@4!"},
		"two bypass a route port": {haveWith("blocked_route", map[msg.NodeID][]msg.NodeID{1: {3}, 2: {3}}), "blocked_route@3"},
		"one lacks all routes":    {haveWith("missing_route", map[msg.NodeID][]msg.NodeID{1: {2}, 2: {1, 3}, 3: {2}}), "missing_route@2"},
		"a node that lacks the others' new CA": {haveWith("unusable_certificate", map[msg.NodeID][]msg.NodeID{1: {3}, 2: {3}}),
			"unusable_certificate@3!"},
		"a certificate that one node rejects": {haveWith("unusable_certificate", map[msg.NodeID][]msg.NodeID{2: {3}}),
			"unusable_certificate@2!"},
		"no link to a dead node": {func(w *world) {
			w.unlinked, w.Reached = [2]msg.NodeID{2, 3}, []msg.NodeID{2, 4}
		}, "node_down@3! out_of_sync@3!"},
		"a slow link between the only two nodes": {func(w *world) {
			w.Image, w.paths = metadatatest.New(t).Nodes(2).Image(), map[[2]msg.NodeID]msg.PathState{{1, 2}: msg.PathFaulty}
		}, "faulty_link@1"},
		"a slow link of a sick node": {func(w *world) {
			w.paths, w.status[3] = slowLink, nodehealth.Status{Sick: msg.BrokenNetwork}
		}, "broken_network@3!"},
		"no store for a tiered topic": {func(w *world) {
			has("missing_store")(w)
			w.apply(metadata.ConfigSet{Resource: "topic", Name: "orders", Key: "remote.storage.enable", Value: "true"})
		}, "missing_store@3"},
		"a fork that lacks its third replica": {func(w *world) {
			id := msg.TopicID{3}
			w.apply(metadata.TopicCreated{ID: id, Name: "fork"}, metadata.PartitionCreated{Topic: id, Replicas: replicasOn(2, 3)},
				metadata.PartitionBegun{Topic: id, Beginning: msg.Beginning{Last: 1}},
				metadata.PartitionMoving{Topic: id, Target: replicasOn(2, 3, 4)})
			w.announce(msg.TopicPartition{Topic: id}, 2, 3)
		}, "out_of_sync@4!"},
		"a move that has just removed its old replica": {func(w *world) {
			w.apply(metadata.PartitionMoving{Topic: orders.Topic, Target: replicasOn(1, 2, 4)})
			w.announce(orders, 1, 2, 4)
		}, ""},
		"a move whose old and new replicas are both behind": {func(w *world) {
			w.apply(metadata.PartitionMoving{Topic: orders.Topic, Target: replicasOn(1, 2, 4)})
			w.announce(orders, 1, 2)
		}, "out_of_sync@3!"},
		"a move to the observer, which has not heard of the leader yet": {func(w *world) {
			w.apply(metadata.PartitionMoving{Topic: single.Topic, Target: replicasOn(1)})
			w.local[single] = &msg.State{Leader: msg.NoNode}
		}, ""},
	} {
		w := newWorld(t)
		c.change(w)
		var got []string
		for _, f := range w.Compare().Faults(seesAll) {
			got = append(got, fmt.Sprint(f.Cause, "@", f.Node, map[bool]string{true: "!"}[f.BlocksRestart]))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDefectOfALaterReleaseIsAWarningThatBlocksNoRestart(t *testing.T) {
	w := newWorld(t)
	w.status[3] = nodehealth.Status{NamedDefects: nodehealth.NamedDefects("").With("bad_fan")}
	want := Fault{Cause: "bad_fan", Severity: Warning, Node: 3, Text: `node 3 reports the fault "bad_fan" of a later release`,
		Remedy: "GET /admin/faults of that node has its meaning and remedy"}
	if got := w.Compare().Faults(seesAll); len(got) != 1 || got[0] != want {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestOnlyTheLeaderCountsAPartitionAsUnderReplicated(t *testing.T) {
	for _, c := range []struct {
		inSync []msg.NodeID
		want   [2]int
	}{{[]msg.NodeID{1, 2, 3}, [2]int{}}, {[]msg.NodeID{1, 2}, [2]int{1, 0}}, {[]msg.NodeID{1}, [2]int{1, 1}}, {[]msg.NodeID{2}, [2]int{}}} {
		w := newWorld(t)
		w.announce(orders, c.inSync...)
		w.local[orders].Leader = c.inSync[0]
		j := w.Compare()
		if got := [2]int{j.LedUnderReplicated, j.LedUnderMinISR}; got != c.want {
			t.Errorf("the ISR %v: got %v under-replicated and under the minimum, want %v", c.inSync, got, c.want)
		}
	}
}

func TestFaultsNameOnlyTheTopicsThatTheReaderSees(t *testing.T) {
	var j Judgement
	j.AddPartition(OutOfSync, 1, "secret", 0, true)
	j.AddPartition(OutOfSync, 1, "-public", 7, true)
	got := j.Faults(func(topic string) bool { return topic != "secret" })[0].String()
	const want = "node 1 has replicas out of sync in -public and 1 more (2 partitions): they catch up once the node is healthy; " +
		"`troupe partition describe -- -public:7` shows the lag and its cause"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRemedyForAFaultBetweenNodesIsForTheOneThatDiffers(t *testing.T) {
	var j Judgement
	j.addPairs([]pair{{"blocked_route", 2, 3}, {"blocked_route", 1, 3}})
	const want = "node 3 bypasses a blocked NATS route through the peer listener: open the port of --nats-routes between it and node 1 " +
		"and node 2, and check --nats-routes-advertise"
	if got := j.Faults(seesAll); len(got) != 1 || got[0].String() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRemedyForLostPartitionsLeavesNoTopicOffline(t *testing.T) {
	var j Judgement
	for _, topic := range []string{msg.TransactionsTopic, msg.SchemasTopic, "orders"} {
		j.AddPartition(LostPartitions, msg.NoNode, topic, 0, false)
	}
	const want = "`troupe partition recover --lost --unsafe --include __transaction_state --include _schemas`"
	if got := j.Faults(seesAll)[0].Remedy; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %s at its end", got, want)
	}
}

func TestRemedyForAFencedNodeOfAnOlderReleaseIsItsUpgrade(t *testing.T) {
	for level, want := range map[int]string{
		metadata.ServingLevel - 1: "stop it, and start it with this release",
		metadata.ServingLevel:     "start it, or check its network",
	} {
		w := newWorld(t)
		node := metadata.NodeRegistered{Registration: msg.Registration{ID: 2, Directory: "d", MaxLevel: level}}
		w.Image = metadatatest.AtLevel(t, metadata.ServingLevel).Apply(node, metadata.NodeFenced{Node: 2}).Image()
		if got := w.Compare().Faults(seesAll); len(got) == 0 || got[0].Cause != NodeDown || !strings.HasPrefix(got[0].Remedy, want) {
			t.Errorf("a node that knows level %d: got %v, want first that it is down, with the remedy %q", level, got, want)
		}
	}
}

func TestEachSicknessHasARemedy(t *testing.T) {
	for _, cause := range (^msg.Sickness(0)).Causes() {
		if !slices.Contains(Causes(), Cause(cause)) {
			t.Errorf("%s: got no row in kinds, want one", cause)
		}
	}
}

func (w *world) addPartitions(n int32) {
	for number := int32(1); number <= n; number++ {
		id := msg.TopicPartition{Topic: orders.Topic, Partition: number}
		w.announced[id], w.local[id] = w.announced[orders], w.local[orders]
	}
	w.Image = metadatatest.From(w.t, w.Image).Topic("orders", orders.Topic, int(n)+1, 1, 2, 3).Image()
}

func TestHealthyPartitionsCostNoAllocation(t *testing.T) {
	w := newWorld(t)
	want := testing.AllocsPerRun(5, func() { w.Compare() })
	w.addPartitions(100)
	if got := testing.AllocsPerRun(5, func() { w.Compare() }); got > want {
		t.Errorf("got %v allocations with 100 more partitions, want %v as before", got, want)
	}
}

func BenchmarkCompareTenThousandPartitions(b *testing.B) {
	w := newWorld(b)
	w.addPartitions(10_000)
	for b.Loop() {
		w.Compare()
	}
}
