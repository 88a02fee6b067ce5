package overview

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sort"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// Cluster is the state of a cluster at one moment, as its nodes report it.
type Cluster struct {
	ID         string `json:"cluster"`
	Controller int32  `json:"controller"`
	// Voters are the voters of the metadata log. The other nodes are observers.
	Voters []int32 `json:"voters"`
	Nodes  []Node  `json:"nodes"`
	// Partitions is the number of all partitions, Leaderless of those without a leader, and UnderReplicated of those
	// with replicas that are not in sync.
	Partitions      int    `json:"partitions"`
	Leaderless      int    `json:"leaderless"`
	UnderReplicated int    `json:"under_replicated"`
	Moves           []Move `json:"moves"`
	// RackRisks are sorted by rack.
	RackRisks []RackRisk `json:"rack_risks,omitempty"`
	// Faults are set by SetFaults.
	Faults []clusterhealth.Fault `json:"faults,omitempty"`
	// HealthUnknown is why the health of the nodes could not be read. Collect does not set it.
	HealthUnknown string `json:"health_unknown,omitempty"`
	// Uncounted means that the numbers lack hidden topics, which Apache Kafka does not report.
	Uncounted bool `json:"uncounted_topics,omitempty"`

	// Refused is the error if the client may not describe the cluster. Then Voters, Moves and sizes are not known.
	Refused error `json:"-"`
	// Unled is set if no leader of the metadata log responds. Then Voters and Moves are not known.
	Unled bool `json:"-"`
	// Topics are sorted by name, and their partitions by number.
	Topics []kmsg.MetadataResponseTopic `json:"-"`
	// Hidden are the topics that the client may not describe, under placeholders for their names. The numbers above include them. They are
	// missing with Refused, and from Apache Kafka.
	Hidden []kmsg.MetadataResponseTopic `json:"-"`
	// Sizes holds the bytes of each replica whose node reports them.
	Sizes map[Replica]int64 `json:"-"`
}

// Replica identifies a replica.
type Replica struct {
	Topic     string
	Partition int32
	Node      int32
}

// States of a node. The cluster needs some seconds to fence a node that has died; until then the node is silent.
const (
	Alive  = "alive"
	Silent = "no answer"
	Fenced = "fenced"
)

// Node describes a node. Bytes is -1 if the node did not report it.
type Node struct {
	ID       int32  `json:"id"`
	Address  string `json:"address"`
	Rack     string `json:"rack,omitempty"`
	State    string `json:"state"`
	Leads    int    `json:"leads"`
	Replicas int    `json:"replicas"`
	Bytes    int64  `json:"bytes"`
	// OfflineDirectories are the data directories that have failed.
	OfflineDirectories []string `json:"offline_directories,omitempty"`
	// OpenListeners are those that other machines can use without authentication.
	OpenListeners []string `json:"open_listeners,omitempty"`
	// Sick, ClockUnconfirmed and Corrupt are those of adminapi.Health. Collect does not set them.
	Sick             []string `json:"sick,omitempty"`
	ClockUnconfirmed bool     `json:"clock_unconfirmed,omitempty"`
	Corrupt          bool     `json:"corrupt,omitempty"`
	// StoreFailing is for SetFaults, from a caller that has asked the node.
	StoreFailing bool `json:"-"`
}

// LeaderTimeout limits the wait for the leader of the metadata log. If there is none, the other parts of the state
// are especially important, so they must not be delayed for long.
const LeaderTimeout = 2 * time.Second

// Collect asks the nodes for their state, for at most the given time. It fails only if no node describes the cluster.
// Calls that run at the same time need a client each: a request that times out ends the connection that the others use.
func Collect(ctx context.Context, client *kgo.Client, timeout time.Duration) (*Cluster, error) {
	return CollectWith(ctx, client, timeout, Known{})
}

// Known is what a caller inside a node has without a request.
type Known struct {
	// Topics and Hidden are as in Cluster. If Topics is nil, everything is requested.
	Topics, Hidden []kmsg.MetadataResponseTopic
	// Moving are the only partitions whose sizes are requested. The bytes of the nodes stay unknown.
	Moving []kmsg.DescribeLogDirsRequestTopic
}

// CollectWith is Collect without the responses that list every partition.
func CollectWith(ctx context.Context, client *kgo.Client, timeout time.Duration, known Known) (*Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	v := &Cluster{Voters: []int32{}, Moves: []Move{}, Sizes: map[Replica]int64{}}
	source, err := v.lookAtNodes(ctx, client)
	if err != nil {
		return nil, err
	}
	var sized []kmsg.DescribeLogDirsRequestTopic // nil means all
	if known.Topics != nil {
		v.Topics, v.Hidden, sized = known.Topics, known.Hidden, append([]kmsg.DescribeLogDirsRequestTopic{}, known.Moving...)
		if err := learnNodes(ctx, client); err != nil {
			return nil, err
		}
	} else if err := v.lookAtPartitions(ctx, source); err != nil {
		return nil, err
	}
	for _, t := range v.AllTopics() {
		for _, p := range t.Partitions {
			v.count(p)
		}
	}
	var asked sync.WaitGroup
	reports := make([]report, len(v.Nodes))
	for i, n := range v.Nodes {
		if n.State == Alive {
			asked.Go(func() { reports[i] = requestReport(ctx, client, n.ID, sized) })
		}
	}
	soon, enough := context.WithTimeout(ctx, min(LeaderTimeout, timeout/2))
	defer enough()
	moves, err := v.lookAtController(soon, client, source)
	if v.Unled = v.allowed(err) != nil; v.Unled {
		v.Controller = -1
	}
	asked.Wait()
	if errors.Is(ctx.Err(), context.Canceled) { // that says nothing about the nodes
		return nil, ctx.Err()
	}
	for i := range v.Nodes {
		if v.Nodes[i].State == Alive {
			v.addReport(&v.Nodes[i], reports[i])
		}
		if sized != nil {
			v.Nodes[i].Bytes = -1
		}
	}
	v.Uncounted = known.Topics == nil && len(v.Hidden) == 0 && v.hasDeniedReplica(ctx, source)
	v.addMoves(moves)
	v.addRackRisks()
	return v, nil
}

// learnNodes has a new client look up the nodes. It would otherwise do so for their reports, over the connection on which the request for
// the leader of the metadata log waits. Without such a leader, every node would then seem silent.
func learnNodes(ctx context.Context, client *kgo.Client) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil means all
	if _, err := req.RequestWith(ctx, client); err != nil {
		return fmt.Errorf("requesting the nodes: %w", err)
	}
	return nil
}

// nodeRequestor sends requests to one node. It repeats each once, as a connection may be older than the node's process.
type nodeRequestor struct{ node *kgo.Broker }

// Request implements kmsg.Requestor.
func (r nodeRequestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := r.node.Request(ctx, req)
	if err != nil && ctx.Err() == nil {
		return r.node.Request(ctx, req)
	}
	return resp, err
}

// allowed keeps an error that only says what the client may not see.
func (v *Cluster) allowed(err error) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		v.Refused = err
		return nil
	}
	return err
}

// describeCluster asks all nodes that the client knows, and returns the first response with the node that has sent it.
func describeCluster(ctx context.Context, client *kgo.Client) (*kmsg.DescribeClusterResponse, kmsg.Requestor, error) {
	type result struct {
		resp *kmsg.DescribeClusterResponse
		from nodeRequestor
		err  error
	}
	known := append(client.SeedBrokers(), client.DiscoveredBrokers()...)
	results := make(chan result, len(known))
	for _, node := range known {
		go func() {
			req := kmsg.NewPtrDescribeClusterRequest()
			req.EndpointType, req.IncludeFencedBrokers = 1, true
			r := result{from: nodeRequestor{node}}
			if r.resp, r.err = req.RequestWith(ctx, r.from); r.err == nil {
				r.err = kerr.ErrorForCode(r.resp.ErrorCode)
			}
			results <- r
		}()
	}
	var last result
	for range known {
		if last = <-results; last.err == nil {
			break
		}
	}
	return last.resp, last.from, last.err
}

// lookAtNodes adds the nodes, and returns one that responds.
func (v *Cluster) lookAtNodes(ctx context.Context, client *kgo.Client) (kmsg.Requestor, error) {
	resp, source, err := describeCluster(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("requesting the nodes: %w", err)
	}
	v.ID, v.Controller = resp.ClusterID, resp.ControllerID
	for _, b := range resp.Brokers {
		n := Node{ID: b.NodeID, Address: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), State: Alive, Bytes: -1}
		if b.Rack != nil {
			n.Rack = *b.Rack
		}
		if b.IsFenced {
			n.State = Fenced
		}
		v.Nodes = append(v.Nodes, n)
	}
	sort.Slice(v.Nodes, func(i, j int) bool { return v.Nodes[i].ID < v.Nodes[j].ID })
	return source, nil
}

// Node returns the node with an id, or nil if there is none.
func (v *Cluster) Node(id int32) *Node {
	for i := range v.Nodes {
		if v.Nodes[i].ID == id {
			return &v.Nodes[i]
		}
	}
	return nil
}

// lookAtController adds the voters and their leader, and returns the moves in progress. The leader is the first to know of these.
func (v *Cluster) lookAtController(ctx context.Context, client *kgo.Client, source kmsg.Requestor) (moves, error) {
	if err := v.lookAtQuorum(ctx, source); err != nil {
		return nil, err
	}
	if n := v.Node(v.Controller); n != nil && n.State == Alive {
		if found, err := requestMoves(ctx, nodeRequestor{client.Broker(int(n.ID))}); err == nil {
			return found, nil
		}
	}
	return requestMoves(ctx, source)
}

func (v *Cluster) lookAtQuorum(ctx context.Context, source kmsg.Requestor) error {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata",
		Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, source)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("requesting the voters of the metadata log: %w", err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if v.Node(p.LeaderID) != nil { // the list of nodes may be from before an election
				v.Controller = p.LeaderID
			}
			for _, r := range p.CurrentVoters {
				v.Voters = append(v.Voters, r.ReplicaID)
			}
		}
	}
	slices.Sort(v.Voters)
	return nil
}
