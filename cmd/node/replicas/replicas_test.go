package replicas

import (
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/replica"
)

// fakeHost is a host and a disk that record the calls.
type fakeHost struct {
	// assigned holds the members that each partition was last sent.
	assigned map[msg.TopicPartition][]msg.Placed
	running  map[msg.TopicPartition]bool
	// leaving holds the partitions that are being deleted, with their callbacks. If it is nil, deletion is immediate.
	leaving map[msg.TopicPartition]func()
	disk    []string
	calls   []string
	// started is called when a partition starts, if it is set.
	started func()
}

func (h *fakeHost) Start(s replica.Spec) error {
	if h.leaving[s.ID] != nil {
		return partitions.ErrDeleting
	}
	h.running[s.ID] = true
	h.recordCall("start", s.Topic, s.ID.Partition)
	if h.started != nil {
		h.started()
	}
	return nil
}

func (h *fakeHost) Delete(id msg.TopicPartition, done func()) {
	delete(h.running, id)
	if h.leaving != nil {
		h.leaving[id] = done
	}
	h.recordCall("delete", id.String(), id.Partition)
}

func (h *fakeHost) Partition(id msg.TopicPartition) (msg.Partition, bool) {
	return fakePartition{h, id}, h.running[id]
}

func (h *fakeHost) All() []msg.TopicPartition { return nil }
func (h *fakeHost) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{}, false
}
func (h *fakeHost) Logs() ([]string, error)  { return h.disk, nil }
func (h *fakeHost) Remove(name string) error { h.calls = append(h.calls, "remove "+name); return nil }
func (h *fakeHost) recordCall(what, name string, p int32) {
	h.calls = append(h.calls, what+" "+name+"/"+string('0'+p))
}

// takeCalls returns what was done since the last call, sorted.
func (h *fakeHost) takeCalls() string {
	slices.Sort(h.calls)
	text := strings.Join(h.calls, ", ")
	h.calls = nil
	return text
}

type fakePartition struct {
	h  *fakeHost
	id msg.TopicPartition
}

func (p fakePartition) View() msg.View { panic("nobody reads here") }

func (p fakePartition) Post(m msg.Message) error {
	if a, ok := m.(*msg.Assign); ok {
		p.h.assigned[p.id] = a.Members
	} else {
		p.h.recordCall("configure", p.id.String(), p.id.Partition)
	}
	return nil
}

var (
	ordersID = msg.TopicID{1}
	otherID  = msg.TopicID{2}

	metadataPartition = msg.TopicPartition{Topic: msg.MetadataTopicID}
)

// cluster is an image with two nodes and a topic of two partitions: number 0 on this node, number 1 on the other.
func cluster(t *testing.T) *metadata.Image {
	return metadatatest.New(t).Apply(metadata.NodeRegistered{Registration: msg.Registration{ID: 1, Directory: "here"}},
		metadata.NodeRegistered{Registration: msg.Registration{ID: 2, Directory: "there"}}).
		Topic("orders", ordersID, 1, 1).Topic("orders", ordersID, 2, 2).Apply(metadata.RaftIDsIssued{Next: 100}).Image()
}

func newReplicas(disk ...string) (*Set, *fakeHost) {
	h := &fakeHost{running: map[msg.TopicPartition]bool{}, assigned: map[msg.TopicPartition][]msg.Placed{}, disk: disk}
	return New(Options{Node: configs.Node{ID: 1}, Directory: "here", Host: h, Logs: h, Log: zerolog.Nop()}), h
}

func TestStartAllStartsOwnAndRemovesStaleLogs(t *testing.T) {
	mine := msg.TopicPartition{Topic: ordersID}.String()
	deleted := msg.TopicPartition{Topic: otherID, Partition: 3}.String()
	moved := msg.TopicPartition{Topic: ordersID, Partition: 1}.String()
	r, h := newReplicas(mine, deleted, moved, metadataPartition.String(), "no-partition")
	r.StartAll(cluster(t))
	// What is no partition's log is not ours to delete.
	if got, want := h.takeCalls(), "remove "+moved+", remove "+deleted+", start orders/0"; got != want {
		t.Errorf("did %s\nwant %s", got, want)
	}
}

func TestLogThatIsForkedWhilePartitionsStartIsKept(t *testing.T) {
	r, h := newReplicas()
	h.started = func() { h.disk = append(h.disk, msg.TopicPartition{Topic: otherID}.String()) }
	r.StartAll(cluster(t))
	if got, want := h.takeCalls(), "start orders/0"; got != want {
		t.Errorf("did %s\nwant %s", got, want)
	}
}

func TestReplicaInAnotherDirectoryIsNotStarted(t *testing.T) {
	r, h := newReplicas()
	r.o.Directory = "wiped and new"
	r.StartAll(cluster(t))
	if got := h.takeCalls(); got != "" {
		t.Errorf("did %s", got)
	}
}

func TestImageChangesAreApplied(t *testing.T) {
	r, h := newReplicas()
	image := cluster(t)
	r.StartAll(image)
	h.takeCalls()
	replica := []metadata.Replica{{Node: 1, Directory: "here", RaftID: 4}}
	orders := msg.TopicPartition{Topic: ordersID}.String()
	for _, c := range []struct {
		name    string
		records []metadata.Record
		want    string
	}{
		{"a topic is made", []metadata.Record{
			metadata.TopicCreated{ID: otherID, Name: "other"}, metadata.PartitionCreated{Topic: otherID, Number: 0, Replicas: replica},
		}, "start other/0"},
		{"a topic grows: the old partition runs on", []metadata.Record{
			metadata.PartitionCreated{Topic: ordersID, Number: 2, Replicas: replica},
		}, "start orders/2"},
		{"a topic is configured", []metadata.Record{
			metadata.SetConfig(msg.TopicResource, "orders", "retention.ms", "1000"),
		}, "configure " + orders + "/0, configure " + orders[:len(orders)-1] + "2/2"},
		{"a default changes for those that have no value of their own", []metadata.Record{
			metadata.SetConfig(msg.BrokerResource, "", "log.retention.ms", "2000"),
		}, "configure " + msg.TopicPartition{Topic: otherID}.String() + "/0"},
		{"a default that concerns no topic", []metadata.Record{
			metadata.SetConfig(msg.BrokerResource, "", "num.partitions", "3"),
		}, ""},
		{"a topic is deleted", []metadata.Record{
			metadata.TopicDeleted{ID: otherID},
		}, "delete " + msg.TopicPartition{Topic: otherID}.String() + "/0"},
	} {
		var changes metadata.Changes
		image, changes = metadatatest.Step(t, image, c.records...)
		r.ApplyChanges(image, changes)
		r.Remove(changes.Deleted)
		if got := h.takeCalls(); got != c.want {
			t.Errorf("%s: did %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestMovedPartitionsAreStartedAndDeleted(t *testing.T) {
	r, h := newReplicas()
	image := cluster(t)
	r.StartAll(image)
	h.takeCalls()
	id := msg.TopicPartition{Topic: ordersID, Partition: 1}
	there, here := metadata.Replica{Node: 2, Directory: "there", RaftID: 3}, metadata.Replica{Node: 1, Directory: "here", RaftID: 9}
	for _, c := range []struct {
		name     string
		record   metadata.Record
		want     string
		assigned []msg.Placed
	}{
		{"it comes here", metadata.PartitionMoving{Topic: ordersID, Number: 1, Target: []metadata.Replica{here}}, "start orders/1",
			[]msg.Placed{{Node: 1, RaftID: 9}}},
		{"it is here", metadata.PartitionMoved{Topic: ordersID, Number: 1, Replicas: []metadata.Replica{here}}, "",
			[]msg.Placed{{Node: 1, RaftID: 9}}},
		{"it is to leave", metadata.PartitionMoving{Topic: ordersID, Number: 1, Target: []metadata.Replica{there}}, "",
			[]msg.Placed{{Node: 2, RaftID: 3}}},
		{"it has left", metadata.PartitionMoved{Topic: ordersID, Number: 1, Replicas: []metadata.Replica{there}},
			"delete " + id.String() + "/1", nil},
	} {
		var changes metadata.Changes
		image, changes = metadatatest.Step(t, image, c.record)
		clear(h.assigned)
		r.ApplyChanges(image, changes)
		if got := h.takeCalls(); got != c.want || !slices.Equal(h.assigned[id], c.assigned) {
			t.Errorf("%s: did %s and assigned %v\nwant %s and %v", c.name, got, h.assigned[id], c.want, c.assigned)
		}
	}
}

// A topic may have many partitions, each of which moves in a step of its own.
func TestOnlyMovedPartitionIsAssigned(t *testing.T) {
	r, h := newReplicas()
	replica := func(id uint64) []metadata.Replica {
		return []metadata.Replica{{Node: 1, Directory: "here", RaftID: id}}
	}
	image, _ := metadatatest.Step(t, cluster(t), metadata.PartitionCreated{Topic: ordersID, Number: 2, Replicas: replica(4)})
	r.StartAll(image)
	clear(h.assigned)
	image, changes := metadatatest.Step(t, image, metadata.PartitionMoving{Topic: ordersID, Number: 2, Target: replica(5)})
	r.ApplyChanges(image, changes)
	if id := (msg.TopicPartition{Topic: ordersID, Partition: 2}); len(h.assigned) != 1 || len(h.assigned[id]) != 1 {
		t.Fatalf("assigned: %v", h.assigned)
	}
}

func TestReturningReplicaStartsAfterDeletion(t *testing.T) {
	r, h := newReplicas()
	h.leaving = map[msg.TopicPartition]func(){}
	image := cluster(t)
	r.StartAll(image)
	r.o.Revisit = func(id msg.TopicID) { // as the controller does
		topic, _ := image.TopicByID(id)
		r.ApplyChanges(image, metadata.Changes{Moved: []*metadata.Topic{topic}})
	}
	id := msg.TopicPartition{Topic: ordersID}
	there, here := metadata.Replica{Node: 2, Directory: "there", RaftID: 9}, metadata.Replica{Node: 1, Directory: "here", RaftID: 10}
	for _, record := range []metadata.Record{
		metadata.PartitionMoving{Topic: ordersID, Number: 0, Target: []metadata.Replica{there}},
		metadata.PartitionMoved{Topic: ordersID, Number: 0, Replicas: []metadata.Replica{there}},
		metadata.PartitionMoving{Topic: ordersID, Number: 0, Target: []metadata.Replica{here}},
	} {
		var changes metadata.Changes
		image, changes = metadatatest.Step(t, image, record)
		r.ApplyChanges(image, changes)
	}
	if h.running[id] {
		t.Fatal("it is started while the one before it is there")
	}
	gone := h.leaving[id]
	delete(h.leaving, id)
	gone()
	if want := []msg.Placed{{Node: 1, RaftID: 10}}; !h.running[id] || !slices.Equal(h.assigned[id], want) {
		t.Fatalf("it runs: %v; it was assigned %v, want %v", h.running[id], h.assigned[id], want)
	}
}

// A move that is cancelled, or given another target, may have gone so far that the replicas of its target are the
// group, and nobody else has what was acknowledged since. They stay until the group is known to do without them.
func TestReplicaOfCancelledMoveStaysUntilDropped(t *testing.T) {
	i := cluster(t)
	id := msg.TopicPartition{Topic: ordersID, Partition: 1}
	there, here := metadata.Replica{Node: 2, Directory: "there", RaftID: 3}, metadata.Replica{Node: 1, Directory: "here", RaftID: 10}
	r, h := newReplicas(id.String())
	r.StartAll(i)
	for _, c := range []struct {
		record metadata.Record
		want   string
	}{
		{metadata.PartitionMoving{Topic: ordersID, Number: 1, Target: []metadata.Replica{here}}, "start orders/1"},
		{metadata.PartitionMoving{Topic: ordersID, Number: 1}, ""},
		{metadata.PartitionMoved{Topic: ordersID, Number: 1, Replicas: []metadata.Replica{there}}, "delete " + id.String() + "/1"},
	} {
		h.takeCalls()
		var changes metadata.Changes
		i, changes = metadatatest.Step(t, i, c.record)
		r.ApplyChanges(i, changes)
		if got := h.takeCalls(); got != c.want {
			t.Errorf("after %T did %q, want %q", c.record, got, c.want)
		}
		if again, g := newReplicas(id.String()); c.want == "" {
			if again.StartAll(i); g.takeCalls() != "start orders/0, start orders/1" || len(g.assigned[id]) != 1 ||
				g.assigned[id][0].RaftID != there.RaftID {
				t.Errorf("a node that starts meanwhile did not start the replica, or assigned it %v", g.assigned[id])
			}
		}
	}
}

func TestLogNamesAreParsed(t *testing.T) {
	for _, want := range []msg.TopicPartition{{Topic: ordersID, Partition: 7}, metadataPartition,
		{Topic: msg.TopicID{0xff, 0xff, 0xfe}, Partition: 123456}} {
		if got, err := msg.ParseTopicPartition(want.String()); err != nil || got != want {
			t.Errorf("%s: %v, %v", want, got, err)
		}
	}
	for _, name := range []string{"", "orders", "orders-0", "-0", ordersID.String(), ordersID.String() + "-", ordersID.String() + "-x"} {
		if got, err := msg.ParseTopicPartition(name); err == nil {
			t.Errorf("%q is taken for %v", name, got)
		}
	}
}

func TestRestartedPartitionKeepsNoReplicaOfItsLostGroup(t *testing.T) {
	r, h := newReplicas()
	id, founders := msg.TopicPartition{Topic: ordersID, Partition: 1}, []metadata.Replica{{Node: 1, Directory: "here", RaftID: 9}}
	i, _ := metadatatest.Step(t, cluster(t),
		metadata.PartitionMoving{Topic: ordersID, Number: 1, Target: []metadata.Replica{{Node: 1, Directory: "here", RaftID: 8}}})
	r.StartAll(i)
	h.takeCalls()
	i, changes := metadatatest.Step(t, i, metadata.PartitionMoved{Topic: ordersID, Number: 1, Replicas: founders},
		metadata.PartitionRestarted{Topic: ordersID, Number: 1, Founders: founders, Restart: metadata.Restart{Epoch: 5, Time: 1}})
	for _, want := range []string{"delete " + id.String() + "/1", "start orders/1", ""} {
		r.ApplyChanges(i, changes)
		if got := h.takeCalls(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
