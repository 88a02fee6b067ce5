package deletion

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// nodeLayers are the configs of one node. If it has not responded, silence says why, and the layers from guessed on are another node's.
type nodeLayers struct {
	configs.Layers
	silence error
	guessed configs.Source
}

// fallsBackToGuess reports whether a change lets a value come from a layer that is not known.
func (n nodeLayers) fallsBackToGuess(before, after configs.Layers) bool {
	if n.silence == nil {
		return false
	}
	_, ownPolicy := after.Own["cleanup.policy"]
	was, is := configs.Topic(before), configs.Topic(after)
	return slices.ContainsFunc(inherited, func(key string) bool {
		applied, applies := was.Compact, is.Compact
		if strings.HasPrefix(key, "retention.") {
			applied, applies = was.Delete, is.Delete
		}
		if ownPolicy && !applies {
			return false
		}
		old, next := configs.Resolve(msg.TopicResource, key, before), configs.Resolve(msg.TopicResource, key, after)
		return next.Source >= n.guessed && (next.Source > old.Source || applies && !applied)
	})
}

// relaxGuesses returns the layers before a change, in which each guess that the change overrides deletes as little as possible.
func (n nodeLayers) relaxGuesses(before, after configs.Layers) configs.Layers {
	if n.silence == nil {
		return before
	}
	own := map[string]string{}
	maps.Copy(own, before.Own)
	for _, key := range inherited {
		old, next := configs.Resolve(msg.TopicResource, key, before), configs.Resolve(msg.TopicResource, key, after)
		if old.Source >= n.guessed && next.Source < old.Source {
			own[key] = lenient[key]
		}
	}
	before.Own = own
	return before
}

// Estimate returns what a change would delete of the records that exist now. Any replica may become the leader, which applies its own
// node's configs, so the tightest limits among a partition's replicas count.
func Estimate(ctx context.Context, cluster kafkaclient.Cluster, change Change, now time.Time) Loss {
	if !change.ConcernsRecords() {
		return Loss{}
	}
	e := estimate{cluster: cluster, change: change, limits: map[kafkaclient.Partition]limits{}, doubts: map[kafkaclient.Partition]error{}}
	if err := e.run(ctx, now); err != nil {
		e.loss.addUnknown(cmp.Or(change.Topic, "all topics"), err)
	}
	return e.loss
}

// estimate is the state of one call of Estimate.
type estimate struct {
	cluster kafkaclient.Cluster
	change  Change
	nodes   map[int32]nodeLayers
	// limits has the partitions that may lose records, and doubts why the limits of some may be tighter.
	limits map[kafkaclient.Partition]limits
	doubts map[kafkaclient.Partition]error
	loss   Loss
}

func (e *estimate) run(ctx context.Context, now time.Time) error {
	members, err := e.cluster.Members(ctx)
	if err != nil {
		return err
	}
	if err := e.readNodes(ctx, members); err != nil || !e.mayTighten() {
		return err
	}
	var names []string
	if e.change.Topic != "" {
		names = []string{e.change.Topic}
	}
	m, err := e.cluster.Metadata(ctx, names...)
	if err != nil {
		return err
	}
	switch {
	case names != nil:
		if _, err := m.Topic(e.change.Topic); err != nil {
			return err
		}
	case m.Hidden > 0:
		e.loss.addUnknown("hidden topics", errors.New("you need Describe and DescribeConfigs on them"))
	case !members.MayDescribe:
		e.loss.addUnknown("topics that may be hidden", errors.New("you need Describe on the cluster"))
	}
	for topic, own := range e.cluster.TopicConfigs(ctx, m.Responder, m.Topics.Names(), topicKeys...) {
		for _, p := range m.Topics[topic].Partitions {
			e.findLimits(kafkaclient.Partition{Topic: topic, Number: p.Partition}, p.Replicas, own)
		}
	}
	e.count(ctx, m, now)
	return nil
}

// readNodes finds the layers of each node. For a topic, it reads them from the topic's configs, which needs no permission on the cluster.
// Only the stored configs of a node that is down need one.
func (e *estimate) readNodes(ctx context.Context, members *kafkaclient.Members) error {
	described := e.cluster.NodeConfigs(ctx, members, members.All, e.change.Topic, e.change.keys()...)
	model := slices.IndexFunc(members.All, func(node int32) bool { return described[node].Err == nil })
	if model < 0 {
		return fmt.Errorf("requesting the configs: %w", described[members.All[0]].Err)
	}
	e.nodes = map[int32]nodeLayers{}
	for node, d := range described {
		if d.Err == nil {
			e.nodes[node] = nodeLayers{Layers: layersOf(d)}
			continue
		}
		n := nodeLayers{layersOf(described[members.All[model]]), d.Err, configs.DynamicBroker}
		n.Node = nil
		if stored := e.cluster.StoredConfigs(ctx, members, node); stored.Err == nil {
			n.Node, n.guessed = stored.Overrides(kmsg.ConfigSourceDynamicBrokerConfig), configs.StaticBroker
		}
		e.nodes[node] = n
	}
	return nil
}

// mayTighten reports whether the change can tighten any limit. If not, neither hidden topics nor offline partitions matter.
func (e *estimate) mayTighten() bool {
	for id, n := range e.nodes {
		after := e.change.applied(id, n.Layers)
		before := n.relaxGuesses(n.Layers, after)
		if n.fallsBackToGuess(n.Layers, after) || tightened(before, after) != noLimits ||
			e.change.Topic == "" && tightensDefaults(before, after) {
			return true
		}
	}
	return false
}

func (e *estimate) findLimits(p kafkaclient.Partition, replicas []int32, topic kafkaclient.Configs) {
	if topic.Err != nil {
		e.limits[p], e.doubts[p] = noLimits, fmt.Errorf("requesting the configs: %w", topic.Err)
		return
	}
	l, own := noLimits, topic.Overrides(kmsg.ConfigSourceDynamicTopicConfig)
	for _, id := range replicas {
		n := e.nodes[id]
		before := n.Layers
		before.Own = own
		after := e.change.applied(id, before)
		l = l.and(tightened(n.relaxGuesses(before, after), after))
		if n.fallsBackToGuess(before, after) {
			e.doubts[p] = fmt.Errorf("%w, and may have a default of its own", n.silence)
		}
	}
	if l != noLimits || e.doubts[p] != nil {
		e.limits[p] = l
	}
}
