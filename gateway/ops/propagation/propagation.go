package propagation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
)

// Limit bounds each wait.
const Limit = time.Second

const (
	// pause separates the rounds of a wait.
	pause = 5 * time.Millisecond
	// requestTimeout ends a request that has outlasted the wait. To cancel it, franz-go closes a connection that other calls share.
	requestTimeout = 30 * time.Second
)

// AwaitTopics waits until the nodes agree on which of these topics exist, and on their numbers of partitions.
func AwaitTopics(ctx context.Context, cl *kgo.Client, names ...string) {
	await(ctx, cl, func(ctx context.Context, node *kgo.Broker) (facts []string, _ error) {
		q := kmsg.NewPtrMetadataRequest()
		q.Topics = []kmsg.MetadataRequestTopic{} // nil would be all topics
		for _, name := range names {
			q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		r, err := q.RequestWith(ctx, node)
		if err != nil {
			return nil, err
		}
		for _, t := range r.Topics {
			facts = append(facts, fmt.Sprint(t.TopicID, len(t.Partitions)))
		}
		return facts, nil
	})
}

// AwaitConfigs waits until the nodes agree on the configs that were set for a topic, a group, or the cluster, which is the broker
// without a name.
func AwaitConfigs(ctx context.Context, cl *kgo.Client, kind kmsg.ConfigResourceType, name string) {
	own := []kmsg.ConfigSource{kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceGroupConfig,
		kmsg.ConfigSourceDynamicDefaultBrokerConfig}
	await(ctx, cl, func(ctx context.Context, node *kgo.Broker) (facts []string, _ error) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
		r, err := q.RequestWith(ctx, node)
		if err != nil {
			return nil, err
		}
		for _, resource := range r.Resources {
			for _, c := range resource.Configs {
				if c.Value != nil && slices.Contains(own, c.Source) {
					facts = append(facts, c.Name+"="+*c.Value)
				}
			}
		}
		return facts, nil
	})
}

// AwaitACLs waits until the nodes agree on all ACLs.
func AwaitACLs(ctx context.Context, cl *kgo.Client) {
	awaitSameResponse(ctx, cl, func() kmsg.Request {
		return &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
	})
}

// AwaitUsers waits until the nodes agree on the SCRAM users and their mechanisms. No response shows that a password has changed.
func AwaitUsers(ctx context.Context, cl *kgo.Client) {
	awaitSameResponse(ctx, cl, func() kmsg.Request { return kmsg.NewPtrDescribeUserSCRAMCredentialsRequest() })
}

// AwaitTokens waits until the nodes agree on the delegation tokens that the client may see.
func AwaitTokens(ctx context.Context, cl *kgo.Client) {
	awaitSameResponse(ctx, cl, func() kmsg.Request { return kmsg.NewPtrDescribeDelegationTokenRequest() })
}

// AwaitQuotas waits until the nodes agree on all quotas.
func AwaitQuotas(ctx context.Context, cl *kgo.Client) {
	awaitSameResponse(ctx, cl, func() kmsg.Request { return kmsg.NewPtrDescribeClientQuotasRequest() })
}

// awaitSameResponse is for responses that have nothing of the node itself, and whose lists are sorted.
func awaitSameResponse(ctx context.Context, cl *kgo.Client, request func() kmsg.Request) {
	await(ctx, cl, func(ctx context.Context, node *kgo.Broker) ([]string, error) {
		r, err := node.Request(ctx, request())
		if err != nil {
			return nil, err
		}
		r.SetVersion(r.MaxVersion()) // nodes of different releases may use different ones
		return []string{string(r.AppendTo(nil))}, nil
	})
}

// question returns what a node knows, in any order.
type question func(ctx context.Context, node *kgo.Broker) (facts []string, _ error)

func await(ctx context.Context, cl *kgo.Client, ask question) {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	nodes := cl.DiscoveredBrokers()
	for len(nodes) > 1 && ctx.Err() == nil && !agree(ctx, nodes, ask) {
		clock.Sleep(ctx, clock.System(), pause)
	}
}

// agree reports whether all nodes that respond without an error know the same. It returns false when ctx ends.
func agree(ctx context.Context, nodes []*kgo.Broker, ask question) bool {
	type answer struct {
		facts []string
		err   error
	}
	answers := make(chan answer, len(nodes))
	for _, node := range nodes {
		go func() {
			detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
			defer cancel()
			facts, err := ask(detached, node)
			slices.Sort(facts)
			answers <- answer{facts, err}
		}()
	}
	var known [][]string
	for range nodes {
		select {
		case a := <-answers:
			if a.err == nil {
				known = append(known, a.facts)
			}
		case <-ctx.Done():
			return false
		}
	}
	return len(slices.CompactFunc(known, slices.Equal)) <= 1
}
