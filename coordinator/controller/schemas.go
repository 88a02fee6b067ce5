package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// hasSoundRegistry reports whether the schema registry's topic has one partition and keeps its records. A copy does not count, since it
// has to follow its source.
func (r *round) hasSoundRegistry() bool {
	topic, exists := r.image().Topic(msg.SchemasTopic)
	if !exists || len(topic.Partitions) != 1 {
		return false
	}
	layers := r.node.Topic(r.image(), msg.SchemasTopic)
	return layers.Own[msg.StoredBatchesConfig] != "true" && onlyCompacts(layers)
}

func onlyCompacts(layers configs.Layers) bool {
	config := configs.Topic(layers)
	return config.Compact && !config.Delete
}

// checkSchemasStay rejects overrides with which retention would delete schemas. The registry would then give their ids to other ones.
func (r *round) checkSchemasStay(a *msg.AlteredResource, after map[string]string) error {
	layers := r.node.Topic(r.image(), msg.SchemasTopic)
	switch {
	case a.Type == msg.TopicResource && a.Name == msg.SchemasTopic:
		layers.Own = after
	case a.Type == msg.BrokerResource && a.Name == "":
		layers.Cluster = after
	case a.Type == msg.BrokerResource:
		layers.Node = after
	default:
		return nil
	}
	if a.ByLink || !r.hasSoundRegistry() || onlyCompacts(layers) {
		return nil
	}
	return msg.Errorf(kerr.PolicyViolation, "topic %s stores the schema registry, and would lose schemas: it needs the topic config "+
		"cleanup.policy=compact", msg.SchemasTopic)
}

// checkSchemasOrdered rejects more partitions for the schema registry's topic.
func (r *round) checkSchemasOrdered(t *msg.ExpandedTopic) error {
	if t.Name != msg.SchemasTopic || t.ByLink || !r.hasSoundRegistry() {
		return nil
	}
	return msg.Errorf(kerr.PolicyViolation, "topic %s stores the schema registry, which works only with one partition", t.Name)
}
