package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

// Config is a config as DescribeConfigs returns it.
type Config = kmsg.DescribeConfigsResponseResourceConfig

// Configs are those of one topic or node, or the reason why they are unknown.
type Configs struct {
	List []Config
	Err  error
}

// Overrides returns the values that come from one source, by name. That of a secret is "".
func (c Configs) Overrides(source kmsg.ConfigSource) map[string]string {
	values := map[string]string{}
	for _, config := range c.List {
		if config.Source == source {
			values[config.Name] = orEmpty(config.Value)
		}
	}
	return values
}

// configsBatch is how many resources one request describes. The configs of a topic take about 3 kB.
const configsBatch = 100

// describeConfigs returns an entry for the name of each resource. It sends no further request after one has failed.
func (c Cluster) describeConfigs(ctx context.Context, node kmsg.Requestor,
	resources ...kmsg.DescribeConfigsRequestResource) map[string]Configs {
	all, missing := map[string]Configs{}, errors.New("the response does not have the configs")
	for some := range slices.Chunk(resources, configsBatch) {
		limited, cancel := context.WithTimeout(ctx, c.Timeout)
		r, err := (&kmsg.DescribeConfigsRequest{Resources: some, IncludeSynonyms: true}).RequestWith(limited, node)
		cancel()
		if err != nil {
			missing = err
			break
		}
		for _, d := range r.Resources {
			all[d.ResourceName] = Configs{d.Configs, SayWhy(kerr.ErrorForCode(d.ErrorCode), orEmpty(d.ErrorMessage))}
		}
	}
	for _, resource := range resources {
		if _, described := all[resource.ResourceName]; !described {
			all[resource.ResourceName] = Configs{Err: missing}
		}
	}
	return all
}

// TopicConfigs returns the configs of each topic as one node has them. Without names, it returns all configs.
func (c Cluster) TopicConfigs(ctx context.Context, node kmsg.Requestor, topics []string, names ...string) map[string]Configs {
	var resources []kmsg.DescribeConfigsRequestResource
	for _, topic := range topics {
		resources = append(resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
			ConfigNames: names})
	}
	return c.describeConfigs(ctx, node, resources...)
}

// NodeConfigs asks some members at once for their own configs, or for those of a topic unless that is "". Without names, it returns all.
func (c Cluster) NodeConfigs(ctx context.Context, m *Members, nodes []int32, topic string, names ...string) map[int32]Configs {
	found := make([]Configs, len(nodes))
	var requests sync.WaitGroup
	for i, node := range nodes {
		if slices.Contains(m.Fenced, node) {
			found[i].Err = fmt.Errorf("node %d is down", node)
			continue
		}
		resource := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names}
		if topic == "" {
			resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(node))
		}
		requests.Go(func() {
			found[i] = c.describeConfigs(ctx, c.Client.Broker(int(node)), resource)[resource.ResourceName]
			if found[i].Err != nil {
				found[i].Err = c.nodeError(node, found[i].Err)
			}
		})
	}
	requests.Wait()
	all := map[int32]Configs{}
	for i, node := range nodes {
		all[node] = found[i]
	}
	return all
}

// StoredConfigs returns the dynamic configs that apply to a node, also if it is down. It fails if the responder is of release 0.9.0.
func (c Cluster) StoredConfigs(ctx context.Context, m *Members, node int32) Configs {
	resource := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node))}
	resource.UnknownTags.Set(model.StoredConfigsTag, nil)
	return c.describeConfigs(ctx, m.Responder, resource)[resource.ResourceName]
}
