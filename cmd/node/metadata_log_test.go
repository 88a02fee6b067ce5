package node

import (
	"errors"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/replicas"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/coordinator/txn"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal/invariants"
)

var ordersID = msg.TopicID{1}

// oneReplica is a host and an empty disk with room for one partition.
type oneReplica struct {
	replicas.Host
	runs bool
}

func (h *oneReplica) Start(replica.Spec) error                           { h.runs = true; return nil }
func (h *oneReplica) Delete(msg.TopicPartition, func())                  { h.runs = false }
func (h *oneReplica) Partition(msg.TopicPartition) (msg.Partition, bool) { return h, h.runs }
func (*oneReplica) Post(msg.Message) error                               { return nil }
func (*oneReplica) View() msg.View                                       { return nil }
func (*oneReplica) Logs() ([]string, error)                              { return nil, nil }
func (*oneReplica) Remove(string) error                                  { return nil }

func TestPartitionsStartOnlyFromCurrentImage(t *testing.T) {
	h := &oneReplica{}
	r := replicas.New(replicas.Options{Node: configs.Node{ID: 1}, Directory: "here", Host: h, Logs: h, Log: zerolog.Nop()})
	n := &Node{o: Options{ID: 1, Clock: clock.System()}, startup: newStartup(), lifetime: newLifetime()}
	t.Cleanup(n.lifetime.cancelRunning)
	n.newMonitor()
	n.objects = n.newObjectStore()
	n.member.incarnation, n.actors.replicas = "now", r
	still := clock.NewVirtual(time.Unix(0, 0))
	system := actors.NewSystem(actors.Options{Node: 1, Clock: still, Log: zerolog.Nop(), Dispatcher: actors.NewDeterministic(1)})
	n.actors.host = partitions.NewHost(partitions.HostOptions{System: system, Node: 1, Log: zerolog.Nop()})
	n.member.identity.Store(&bootstrap.Identity{Cluster: "c"})
	n.image.Store(metadata.Empty())
	var err error
	if n.authority, err = n.newAuthority(); err != nil {
		t.Fatal(err)
	}
	n.quotas = quota.New(n.o.Clock, n.o.Static)
	n.network.announcer = leaders.NewAnnouncer(1, still, zerolog.Nop())
	n.network.peers = datadir.NewPeerAddresses(1, zerolog.Nop(), func(msg.NodeID, msg.Endpoint) {})
	n.actors.coordinators = group.NewCoordinators(group.Options{Directory: h}, nil, zerolog.Nop())
	n.actors.transactions = txn.NewCoordinators(txn.Options{Directory: h}, nil, zerolog.Nop())
	n.actors.schedulers = n.newSchedulers()
	n.actors.jobRetention = n.newJobRetention()
	if n.network.bus, err = server.Start(server.Options{Bus: bus.Options{Node: 1, Cluster: "c"}}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.network.bus.Close)
	n.deps.updatePeers = n.updatePeers

	register := func(incarnation string) metadata.Record {
		return metadata.NodeRegistered{Registration: msg.Registration{ID: 1, Incarnation: incarnation, Directory: "here"}}
	}
	before := metadatatest.New(t).Apply(register("before")).Topic("orders", ordersID, 1).Image()
	past, changes := metadatatest.Step(t, metadata.Empty(), before.Snapshot()...)
	n.applyImage(past, changes)
	if h.runs || n.Image() == past {
		t.Errorf("an image without this start's registration is in use; its partition runs: %v", h.runs)
	}

	present, changes := metadatatest.Step(t, past, register("now"))
	n.applyImage(present, changes)
	if !h.runs || n.Image() != present {
		t.Errorf("an image with it: its partition runs: %v, it is published: %v; want both", h.runs, n.Image() == present)
	}
	if !n.startup.isUpToDate() {
		t.Error("the node does not know that its image is up to date")
	}

	later, changes := metadatatest.Step(t, present, metadata.TopicDeleted{ID: ordersID})
	n.applyImage(later, changes)
	if h.runs || n.Image() != later {
		t.Errorf("a later image: the deleted partition runs: %v, it is published: %v; want false and true", h.runs, n.Image() == later)
	}
}

func TestNodeExitsIfItCanNoLongerLearnOfWithdrawnAccess(t *testing.T) {
	exited := make(chan error, 1)
	o := options(t, t.TempDir())
	o.Static, o.Fatal, o.Log = map[string]string{"authorizer.mode": "on"}, func(err error) { exited <- err }, zerolog.Nop()
	n := start(t, o)
	n.assertionFailed(msg.PartitionName(msg.TopicPartition{Topic: ordersID}), errors.New("a bug"))
	if len(exited) > 0 {
		t.Fatalf("after another partition has halted: got %v, want the node to continue", <-exited)
	}
	log, _ := n.actors.host.Partition(metadataPartition)
	q := &msg.RecoverUnsafe{} // the replica rejects it on its own step
	q.Done = func(error) { invariants.Check(false, "a bug") }
	if err := log.Post(q); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-exited:
		if got := exitCode(err); got != 1 {
			t.Errorf("got exit code %d, want 1", got)
		}
	case <-time.After(time.Minute):
		t.Error("got a node that continues, want it to exit")
	}
}
