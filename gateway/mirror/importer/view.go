package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// clusterView is what one cluster says about topics.
type clusterView struct {
	topics  kadm.TopicDetails
	configs map[string]map[string]kadm.Config
	// failed are the topics that it lists, and does not describe. A copy without its configs would get another retention.
	failed map[string]error
}

func (v *clusterView) own(topic, config string) string {
	if c, ok := v.configs[topic][config]; ok && c.Source == kmsg.ConfigSourceDynamicTopicConfig {
		return c.MaybeValue()
	}
	return ""
}

func (i *Importer) viewSource(ctx context.Context) (*clusterView, error) {
	return view(ctx, i.from, i.sourceClient, func(t kadm.TopicDetail) bool {
		if t.Topic == linkLedger {
			i.sourceHasLinks.Store(true)
		}
		return i.selects(t)
	})
}

func (i *Importer) selects(t kadm.TopicDetail) bool { return !isInternal(t) && i.Selected(t.Topic) }

func isInternal(t kadm.TopicDetail) bool {
	return t.IsInternal || t.Topic == importLedger || t.Topic == linkLedger
}

// view looks up topics with their configs.
func view(ctx context.Context, c *cluster, client *kgo.Client, wanted func(kadm.TopicDetail) bool) (*clusterView, error) {
	v := &clusterView{configs: map[string]map[string]kadm.Config{}, failed: map[string]error{}}
	var err error
	if v.topics, err = kadm.NewClient(client).ListTopicsWithInternal(ctx); err != nil {
		return nil, err
	}
	maps.DeleteFunc(v.topics, func(_ string, t kadm.TopicDetail) bool { return !wanted(t) })
	for names := range slices.Chunk(v.topics.Names(), 500) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range names {
			r := kmsg.NewDescribeConfigsRequestResource()
			r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, name
			q.Resources = append(q.Resources, r)
		}
		described, err := q.RequestWith(ctx, client) // kadm would not tell which topic is denied
		if err != nil {
			return nil, err
		}
		for n := range described.Resources {
			v.add(c, &described.Resources[n])
		}
	}
	return v, nil
}

func (v *clusterView) add(c *cluster, r *kmsg.DescribeConfigsResponseResource) {
	name := r.ResourceName
	switch err := errors.Join(v.topics[name].Err, errorOf(r.ErrorCode, r.ErrorMessage)); {
	case errors.Is(err, kerr.UnknownTopicOrPartition): // it is being created or deleted
		delete(v.topics, name)
	case err != nil:
		v.failed[name] = fmt.Errorf("describing it in %s: %w", c.name, c.explain(err, "DescribeConfigs on topic "+name))
	default:
		v.configs[name] = map[string]kadm.Config{}
		for _, one := range r.Configs {
			v.configs[name][one.Name] = kadm.Config{Key: one.Name, Value: one.Value, Sensitive: one.IsSensitive, Source: one.Source}
		}
	}
}
