package console

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/gateway/ops/overview"
)

var clusterRoutes = []route{
	{"GET cluster", showCluster},
	{"GET throughput", showThroughput},
	{"GET connect", showListeners},
}

const (
	// collectTimeout limits how long the nodes are waited for. What they don't answer is left out.
	collectTimeout = 5 * time.Second
	// maxTroubled limits the partitions that an answer lists.
	maxTroubled = 200
)

// Cluster is the answer to GET cluster.
type Cluster struct {
	*overview.Cluster
	// Unled is set if no leader of the metadata log responds, so that nothing can be changed.
	Unled bool `json:"unled"`
	// Partial is set if the client may not describe the cluster, and so sees less of it.
	Partial bool   `json:"partial,omitempty"`
	Nodes   []Node `json:"nodes"`
	// Topics is the number of topics. Troubled are the first partitions that lack a leader or in-sync replicas, and are not hidden.
	Topics   int        `json:"topics"`
	Troubled []Troubled `json:"troubled"`
	// HiddenTopics counts those of Topics that the client may not describe. With Partial, no number includes them.
	HiddenTopics int `json:"hidden_topics,omitempty"`
	// MoreTroubled counts the partitions that Troubled leaves out.
	MoreTroubled int `json:"more_troubled,omitempty"`
	// InternalTopics and InternalPartitions are included in Topics and Partitions.
	InternalTopics     int `json:"internal_topics"`
	InternalPartitions int `json:"internal_partitions"`
}

// Node completes what the overview has of a node.
type Node struct {
	overview.Node
	Draining bool `json:"draining,omitempty"`
	Leaving  bool `json:"leaving,omitempty"`
	// Alone is the number of partitions that the node leads and that have no other replica.
	Alone int `json:"alone,omitempty"`
	// Listeners are the addresses for Kafka clients by the name of the listener.
	Listeners map[string]msg.Endpoint `json:"listeners"`
	// Metrics are values of the node's metrics by name. Those of several directories or listeners are added up.
	Metrics map[string]float64 `json:"metrics,omitempty"`
}

// Troubled is a partition that lacks a leader or in-sync replicas.
type Troubled struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"in_sync"`
}

func showCluster(q *request) (any, error) {
	image := q.console.o.Admin().Image()
	moving := movingTopics(image)
	if err := q.reserveForOverview(image, moving); err != nil {
		return nil, err
	}
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	metrics, server := q.metrics(), q.console.o.Kafka().Server
	seen, err := overview.CollectWith(q.Context(), cl, collectTimeout, overview.Known{
		Topics: server.ListTopics(q.client, image.Topics()), Hidden: server.ListHiddenTopics(q.client, image.Topics()), Moving: moving,
	})
	if err != nil {
		return nil, err
	}
	seen.SetFaults(q.faults())
	rewordSilence(seen.Faults, q.console.o.Kafka().Node)
	answer := &Cluster{Cluster: seen, Unled: seen.Unled, Partial: seen.Refused != nil, Topics: len(seen.AllTopics()),
		HiddenTopics: len(seen.Hidden)}
	answer.Troubled, answer.MoreTroubled = troubled(seen)
	for _, t := range seen.AllTopics() {
		if t.IsInternal {
			answer.InternalTopics++
			answer.InternalPartitions += len(t.Partitions)
		}
	}
	measured, alone := metrics(), countAlone(seen)
	for _, n := range seen.Nodes {
		one := Node{Node: n, Metrics: measured[n.ID], Alone: alone[n.ID]}
		if bytes, ok := one.Metrics[logBytesMetric]; ok {
			one.Bytes = int64(bytes)
		}
		if known, ok := image.Node(n.ID); ok {
			one.Draining, one.Leaving, one.Listeners = known.Draining, known.Leaving, maps.Clone(known.Listeners)
		}
		answer.Nodes = append(answer.Nodes, one)
	}
	return answer, nil
}

// faults returns nil for a client that may not describe the cluster.
func (q *request) faults() []clusterhealth.Fault {
	if q.console.o.Faults == nil || !q.call.Shows(rights.ClusterDetails, "") {
		return nil
	}
	return q.console.o.Faults(func(topic string) bool { return q.call.Shows(rights.ListedTopic, topic) })
}

// rewordSilence corrects the faults that are worded for a client. The console reaches nodes over their peer links, so their advertised
// addresses are not to blame.
func rewordSilence(faults []clusterhealth.Fault, here msg.NodeID) {
	for i, f := range faults {
		if f.Cause == clusterhealth.NoResponse {
			faults[i].Text = fmt.Sprintf("node %d does not respond to the console on node %d", f.Node, here)
			faults[i].Remedy = "check whether its process hangs or is overloaded, and the network between the nodes"
		}
	}
}

func movingTopics(image *metadata.Image) (moving []kmsg.DescribeLogDirsRequestTopic) {
	for _, t := range image.Topics() {
		if slices.ContainsFunc(t.Partitions, func(p metadata.Partition) bool { return p.Moving() }) {
			moving = append(moving, logDirsTopic(t.Name, len(t.Partitions)))
		}
	}
	return moving
}

// countAlone returns Node.Alone by node.
func countAlone(seen *overview.Cluster) map[int32]int {
	n := map[int32]int{}
	for _, t := range seen.AllTopics() {
		for _, p := range t.Partitions {
			if len(p.Replicas) == 1 {
				n[p.Leader]++
			}
		}
	}
	return n
}

// troubled returns at most maxTroubled partitions, and the number of the others.
func troubled(seen *overview.Cluster) (list []Troubled, more int) {
	list = []Troubled{}
	for _, t := range seen.Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 || slices.ContainsFunc(p.Replicas, func(r int32) bool { return !slices.Contains(p.ISR, r) }) {
				replicas, inSync := append([]int32{}, p.Replicas...), append([]int32{}, p.ISR...)
				list = append(list, Troubled{*t.Topic, p.Partition, p.Leader, replicas, inSync})
			}
		}
	}
	if len(list) <= maxTroubled {
		return list, 0
	}
	budget.TakeTurns(list, func(p Troubled) string { return p.Topic }, nil)
	return list[:maxTroubled], len(list) - maxTroubled
}
