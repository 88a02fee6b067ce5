package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

// Cluster sends requests so that a node that hangs holds up only what needs this node. franz-go and kadm pick any node for a request, and
// wait for it. Timeout bounds the wait for each response, with its retries.
type Cluster struct {
	Client  *kgo.Client
	Timeout time.Duration
}

// headStart is how long a node may take to respond before the next one gets the same request.
const headStart = 200 * time.Millisecond

// askAny returns the first response to a read that any node can serve, and the node that has sent it. The response must be small, since
// on a slow link every node sends it.
func (c Cluster) askAny(ctx context.Context, build func() kmsg.Request) (kmsg.Response, kmsg.Requestor, error) {
	type result struct {
		response kmsg.Response
		from     *kgo.Broker
		err      error
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	nodes := append(c.Client.SeedBrokers(), c.Client.DiscoveredBrokers()...)
	results := make(chan result, len(nodes))
	for asked, failed := 0, 0; ; {
		if asked < len(nodes) {
			node := nodes[asked]
			asked++
			go func() {
				// To cancel a request, franz-go closes a connection that later requests share.
				detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.Timeout)
				defer cancel()
				response, err := node.Request(detached, build())
				results <- result{response, node, err}
			}()
		}
		turn, end := context.WithTimeout(ctx, headStart)
		select {
		case r := <-results:
			end()
			failed++
			if r.err == nil || failed == len(nodes) {
				return r.response, r.from, r.err
			}
		case <-turn.Done():
			end()
			if ctx.Err() != nil {
				return nil, nil, fmt.Errorf("no node responded within %s: %w", c.Timeout, ctx.Err())
			}
		}
	}
}

// askQuickest is askAny for a response that may be large. It tries again if the node fails just after it was chosen.
func (c Cluster) askQuickest(ctx context.Context, q kmsg.Request) (response kmsg.Response, from kmsg.Requestor, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	withoutTopics := func() kmsg.Request { return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}} }
	for range 2 {
		if _, from, err = c.askAny(ctx, withoutTopics); err != nil {
			return nil, nil, err
		}
		if response, err = from.Request(ctx, q); err == nil {
			return response, from, nil
		}
		if ctx.Err() != nil {
			return nil, nil, fmt.Errorf("got no complete response within %s: %w", c.Timeout, ctx.Err())
		}
	}
	return nil, nil, err
}

// nodeError names the node whose request has failed.
func (c Cluster) nodeError(node int32, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return explained{fmt.Sprintf("node %d did not respond within %s", node, c.Timeout), err}
	}
	return fmt.Errorf("node %d: %w", node, err)
}

// Members are the nodes of a cluster.
type Members struct {
	// All includes Fenced. Both are sorted.
	All, Fenced []int32
	// Responder is a node that has just responded.
	Responder kmsg.Requestor
	// MayDescribe reports whether the client has Describe on the cluster.
	MayDescribe bool
}

// Members returns the cluster's nodes.
func (c Cluster) Members(ctx context.Context) (*Members, error) {
	response, from, err := c.askAny(ctx, func() kmsg.Request {
		return &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeFencedBrokers: true, IncludeClusterAuthorizedOperations: true}
	})
	r, _ := response.(*kmsg.DescribeClusterResponse)
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("listing the nodes: %w", err)
	}
	m := &Members{Responder: from, MayDescribe: r.ClusterAuthorizedOperations != 0}
	for _, b := range r.Brokers {
		m.All = append(m.All, b.NodeID)
		if b.IsFenced {
			m.Fenced = append(m.Fenced, b.NodeID)
		}
	}
	slices.Sort(m.All)
	slices.Sort(m.Fenced)
	return m, nil
}

// Metadata is what one node knows about some topics.
type Metadata struct {
	Topics kadm.TopicDetails
	// Hidden counts the topics that ACLs omit from a list of all. It is 0 for a client that may not describe the cluster.
	Hidden int
	// Responder is the node that has sent the metadata.
	Responder kmsg.Requestor
	running   []int32
}

// Metadata describes the named topics, or without names all topics, including the internal ones.
func (c Cluster) Metadata(ctx context.Context, names ...string) (*Metadata, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.UnknownTags.Set(model.HiddenTag, nil)
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, from, err := c.askQuickest(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("looking up topics: %w", err)
	}
	r := response.(*kmsg.MetadataResponse)
	m := &Metadata{Topics: kadm.TopicDetails{}, Responder: from}
	for _, b := range r.Brokers {
		m.running = append(m.running, b.NodeID)
	}
	for _, t := range r.Topics {
		name := orEmpty(t.Topic)
		if len(names) == 0 && strings.HasPrefix(name, model.HiddenTopicPrefix) {
			m.Hidden++
			continue
		}
		partitions := kadm.PartitionDetails{}
		for _, p := range t.Partitions {
			partitions[p.Partition] = kadm.PartitionDetail{Topic: name, Partition: p.Partition, Leader: p.Leader,
				LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR, OfflineReplicas: p.OfflineReplicas,
				Err: kerr.ErrorForCode(p.ErrorCode)}
		}
		m.Topics[name] = kadm.TopicDetail{Topic: name, ID: t.TopicID, IsInternal: t.IsInternal, Partitions: partitions,
			Err: kerr.ErrorForCode(t.ErrorCode)}
	}
	return m, nil
}

// Topic returns a topic, with the errors of TopicNamed.
func (m *Metadata) Topic(name string) (kadm.TopicDetail, error) { return topicAmong(m.Topics, name) }
