package upgrade

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/process"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/program"
)

// TestAllProtocolsWorkWhileNodesAreUpgraded gives each of three nodes clients of Kafka's protocol, NATS, the REST API and the schema
// registry, and upgrades one node after the other. The feature level rises with the last one, while the others have requests in flight.
// While the releases are mixed, a leader of each is killed and restarted. After each step the clients of all running nodes make progress.
// Every acknowledged record is stored once and reaches every reader, and an id names one schema.
func TestAllProtocolsWorkWhileNodesAreUpgraded(t *testing.T) {
	if *from == "" {
		t.Skip("needs -upgrade.from, the binary of an earlier release")
	}
	current := process.Binary(program.Troupe(t))
	nats := ports.Free(t, 3)
	nodes := startCluster(t, *from, process.Args("--nats", nats[0]), process.Args("--nats", nats[1]), process.Args("--nats", nats[2]))
	w := &workload{T: t, acked: map[string]bool{}, read: map[string]map[string]int{}, schemas: map[int]string{}}
	for i, n := range nodes {
		w.nodes = append(w.nodes, endpoints{kafka: "kafka://" + n.Bootstrap, nats: "nats://" + nats[i], http: "http://" + n.HTTP})
	}
	bootstrap := []string{nodes[0].Bootstrap, nodes[1].Bootstrap, nodes[2].Bootstrap}
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 6, 3, nil, orders); err != nil {
		t.Fatal(err)
	}
	stopWriters := w.start(map[string]worker{
		"Kafka publisher": w.publishKafka, "NATS publisher": w.publishNATS, "NATS publisher with ids": w.publishNATSWithIDs,
		"REST publisher": w.publishREST, "REST publisher with keys": w.publishRESTWithKeys, "registry": w.registerSchemas,
	})
	defer stopWriters()
	defer w.start(map[string]worker{
		"Kafka member": w.joinKafka, "NATS member": w.joinNATS, "REST member": w.joinREST, "REST reader": w.fetchREST,
	})()

	w.awaitProgress("before the upgrade", noNode)
	for i, n := range nodes {
		awaitReplicas(t, bootstrap, len(nodes))
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
		current(n)
		n.Restart()
		w.awaitProgress(fmt.Sprintf("after the upgrade of %d nodes", i+1), noNode)
		if i+1 == len(nodes) {
			break
		}
		for _, victim := range []int{i, i + 1} { // of this release, and of the earlier one
			awaitReplicas(t, bootstrap, len(nodes))
			w.awaitLeadership(kadm.NewClient(cl), victim)
			nodes[victim].Kill()
			w.awaitProgress(fmt.Sprintf("with %d nodes upgraded and node %d killed", i+1, victim+1), victim)
			nodes[victim].Restart()
			w.awaitProgress(fmt.Sprintf("with %d nodes upgraded and node %d restarted", i+1, victim+1), noNode)
		}
	}
	w.await(func() error {
		for i, n := range nodes {
			if countMetric(n, "troupe_cluster_feature_level", metadata.FeatureLevel) != 1 {
				return fmt.Errorf("node %d reports another feature level or none, want %d", i+1, metadata.FeatureLevel)
			}
		}
		return nil
	})
	w.awaitProgress("at the new feature level", noNode)
	stopWriters()
	w.checkRecords()
	w.checkSchemas()
}

const (
	orders = "orders"
	// patience is how long all clients may take to make progress. A group may first have to give up a member of a restarted node.
	patience = 3 * time.Minute
	// noNode is the index of no node.
	noNode = -1
)

// endpoints are the URLs of a node.
type endpoints struct{ kafka, nats, http string }

// workload has the clients of a cluster, and what they have written and read. Each record has a value of its own.
type workload struct {
	*testing.T
	nodes   []endpoints
	clients []*session
	values  atomic.Int64

	mu      sync.Mutex
	acked   map[string]bool
	read    map[string]map[string]int // how often a group or a reader got each value
	schemas map[int]string            // by id
}

// session is a client of one node.
type session struct {
	name      string
	node      int
	successes atomic.Int64
	lastError atomic.Value // its text
}

// worker works until ctx ends or a request fails. Then it is called again.
type worker func(ctx context.Context, s *session) error

// start runs each worker for each node. stop ends them.
func (w *workload) start(workers map[string]worker) (stop func()) {
	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	for name, work := range workers {
		for node := range w.nodes {
			s := &session{name: fmt.Sprintf("%s of node %d", name, node+1), node: node}
			w.clients = append(w.clients, s)
			running.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
					if err := work(ctx, s); err != nil {
						s.lastError.Store(err.Error())
					}
				}
			})
		}
	}
	return func() { cancel(); running.Wait() }
}

// publish calls send with new values until it fails.
func (w *workload) publish(ctx context.Context, s *session, send func(value string) error) error {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		value := fmt.Sprintf("%d from %s", w.values.Add(1), s.name)
		if err := send(value); err != nil {
			return err
		}
		w.mu.Lock()
		w.acked[value] = true
		w.mu.Unlock()
		s.successes.Add(1)
	}
	return nil
}

// receive counts a value for a reader, and returns how often that has got it. Members of a group are one reader.
func (w *workload) receive(s *session, reader, value string) int {
	s.successes.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.read[reader] == nil {
		w.read[reader] = map[string]int{}
	}
	w.read[reader][value]++
	return w.read[reader][value]
}

// await waits until check returns nil.
func (w *workload) await(check func() error) {
	w.Helper()
	for until := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		if err := check(); err == nil {
			return
		} else if time.Now().After(until) {
			w.Fatalf("after %v: %v", patience, err)
		}
	}
}

// awaitLeadership elects the preferred leaders until a node leads a partition of the topic.
func (w *workload) awaitLeadership(admin *kadm.Client, node int) {
	w.Helper()
	w.await(func() error {
		topics, err := admin.ListTopicsWithInternal(w.Context())
		if err != nil {
			return err
		}
		for _, p := range topics[orders].Partitions {
			if int(p.Leader) == node+1 {
				return nil
			}
		}
		_, err = admin.ElectLeaders(w.Context(), kadm.ElectPreferredReplica, topics.TopicsSet())
		return fmt.Errorf("node %d leads no partition of %s, want at least one; the last election's error: %v", node+1, orders, err)
	})
}

// awaitProgress waits for all clients but those of the node that is down.
func (w *workload) awaitProgress(when string, down int) {
	w.Helper()
	var before []int64
	for _, s := range w.clients {
		before = append(before, s.successes.Load())
	}
	w.await(func() error {
		for i, s := range w.clients {
			if got := s.successes.Load() - before[i]; got < 30 && s.node != down {
				return fmt.Errorf("%s, the %s has had %d successes, want 30; its last error: %v", when, s.name, got, s.lastError.Load())
			}
		}
		return nil
	})
	w.Logf("%s, the clients make progress; %d values were sent", when, w.values.Load())
}

// checkRecords waits until all readers have all acknowledged records. fetchREST, which reads the whole topic, reports duplicates.
func (w *workload) checkRecords() {
	w.await(func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		for reader, read := range w.read {
			for value := range w.acked {
				if read[value] == 0 {
					return fmt.Errorf("%s has %d records and lacks %q, want %d acknowledged ones", reader, len(read), value, len(w.acked))
				}
			}
		}
		w.Logf("%d records were acknowledged, and read by %q", len(w.acked), slices.Sorted(maps.Keys(w.read)))
		return nil
	})
}
