//go:build e2e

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

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

const (
	orders = "orders"
	// patience is how long all clients may take to make progress. A group may first have to give up a member of a restarted node.
	patience = 3 * time.Minute
	// workPause is the time between the steps of a client. There are dozens, so some request is nearly always in flight.
	workPause = 300 * time.Millisecond
	// noNode is the index of no node.
	noNode = -1
)

// endpoints are the URLs of a node.
type endpoints struct{ kafka, nats, http string }

// workload has the clients of a cluster, and what they have written and read. Each record has a value of its own.
type workload struct {
	*testing.T
	nodes       []endpoints
	bootstrap   []string
	clients     []*session
	stopWriters []func()
	values      atomic.Int64
	producers   sync.Map // the value of each producer id

	mu      sync.Mutex
	acked   map[string][]string       // by topic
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

// startWorkload starts three nodes of the earlier release, with the clients of startFeatures and a tiered topic.
func startWorkload(t *testing.T, earlier string) (*workload, []*process.Node) {
	store := objectStore(t)
	w, nodes := startWorkloadWith(t, earlier, func(_ int, n *process.Node) { store(n) })
	w.startTiering()
	return w, nodes
}

// startWorkloadWith configures and starts three nodes of a binary, with the topic orders and the clients of startFeatures.
func startWorkloadWith(t *testing.T, binary string, configure func(index int, n *process.Node)) (*workload, []*process.Node) {
	nats := ports.Free(t, 3)
	var each []process.Option
	for i, address := range nats {
		each = append(each, func(n *process.Node) {
			process.Args("--nats", address)(n)
			configure(i, n)
		})
	}
	nodes := startCluster(t, binary, each...)
	w := &workload{T: t, acked: map[string][]string{}, read: map[string]map[string]int{}, schemas: map[int]string{}}
	for i, n := range nodes {
		w.nodes = append(w.nodes, endpoints{kafka: "kafka://" + n.Bootstrap, nats: "nats://" + nats[i], http: "http://" + n.HTTP})
		w.bootstrap = append(w.bootstrap, n.Bootstrap)
	}
	createTopic(t, w.bootstrap, orders, 6, nil)
	w.startFeatures()
	return w, nodes
}

func (w *workload) connect() client.Client {
	c, err := client.Connect(w.Context(), w.nodes[0].kafka, client.WithTimeout(maxWait))
	if err != nil {
		w.Fatal(err)
	}
	return c
}

// startWriters starts workers that checkRecords stops.
func (w *workload) startWriters(workers map[string]worker) {
	w.stopWriters = append(w.stopWriters, w.start(workers))
}

// start runs each worker for each node, until stop is called or the test ends.
func (w *workload) start(workers map[string]worker) (stop func()) {
	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	for name, work := range workers {
		for node := range w.nodes {
			s := &session{name: fmt.Sprintf("%s of node %d", name, node+1), node: node}
			w.clients = append(w.clients, s)
			running.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(workPause) {
					if err := work(ctx, s); err != nil {
						s.lastError.Store(err.Error())
					}
				}
			})
		}
	}
	w.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

// publish calls send with new values for a topic until it fails.
func (w *workload) publish(ctx context.Context, s *session, topic string, send func(value string) error) error {
	for tick := time.Tick(workPause); ctx.Err() == nil; <-tick {
		value := fmt.Sprintf("%d from %s", w.values.Add(1), s.name)
		if err := send(value); err != nil {
			return err
		}
		w.mu.Lock()
		w.acked[topic] = append(w.acked[topic], value)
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

// awaitLeadership elects the preferred leaders until a node leads a partition of the topic.
func (w *workload) awaitLeadership(admin *kadm.Client, node int) {
	w.Helper()
	poll.NoError(w, func() error {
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
	const want = 5
	began, slowest := time.Now(), ""
	var before []int64
	for _, s := range w.clients {
		before = append(before, s.successes.Load())
	}
	poll.NoError(w, func() error {
		for i, s := range w.clients {
			if got := s.successes.Load() - before[i]; got < want && s.node != down {
				slowest = s.name
				return fmt.Errorf("%s, the %s has had %d successes, want %d; its last error: %v", when, s.name, got, want,
					s.lastError.Load())
			}
		}
		return nil
	})
	w.Logf("%s, the clients make progress; the %s took %.1f s", when, slowest, time.Since(began).Seconds())
}

// restartAll changes and restarts one node after the other.
func (w *workload) restartAll(nodes []*process.Node, what string, change func(*process.Node)) {
	for i, n := range nodes {
		report(w.T, n.Stop())
		change(n)
		n.Restart()
		awaitReplicas(w.T, w.bootstrap, len(nodes))
		w.awaitProgress(fmt.Sprintf("%s, node %d", what, i+1), noNode)
	}
}

// awaitFeatureLevel waits until all nodes have a feature level, and the clients make progress at it.
func (w *workload) awaitFeatureLevel(nodes []*process.Node, level int) {
	poll.NoError(w, func() error {
		for i, n := range nodes {
			if countMetric(n, "troupe_cluster_feature_level", level) != 1 {
				return fmt.Errorf("node %d reports another feature level or none, want %d", i+1, level)
			}
		}
		return nil
	})
	w.awaitProgress(fmt.Sprint("at feature level ", level), noNode)
}

// checkRecords stops the writers, checks each topic, and waits until all readers of orders have its acknowledged records.
func (w *workload) checkRecords() {
	for _, stop := range w.stopWriters {
		stop()
	}
	for topic := range w.acked {
		w.checkStoredOnce(topic)
	}
	acked := w.acked[orders]
	poll.NoError(w, func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		for reader, read := range w.read {
			for _, value := range acked {
				if read[value] == 0 {
					return fmt.Errorf("%s has %d records and lacks %q, want %d acknowledged ones", reader, len(read), value, len(acked))
				}
			}
		}
		w.Logf("%d records were acknowledged, and read by %q", len(acked), slices.Sorted(maps.Keys(w.read)))
		return nil
	})
}
