package streams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// layout is the topics of an application as a session has found them.
type layout struct {
	cluster    string
	topics     map[string]clientinternal.TopicDetails
	partitions map[*part]int32
}

var (
	changelogConfigs = map[string]string{"cleanup.policy": "compact", "segment.bytes": "67108864"}
	// Records of a repartition topic are deleted when they are processed, however old their event time is.
	repartitionConfigs = map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1",
		"segment.bytes": "67108864", "message.timestamp.type": "CreateTime", futureLimit: "9223372036854775807"}
)

// futureLimit is the config that rejects timestamps in the future. Kafka has it since 3.6.
const futureLimit = "message.timestamp.after.max.ms"

// prepareTopics checks the topics of the application's owner, and creates the internal ones.
func (a *App) prepareTopics(ctx context.Context, parts []*part) (*layout, error) {
	cluster, err := a.client.Admin().Cluster(ctx)
	if err != nil {
		return nil, sendError{err}
	}
	l := &layout{cluster: cluster.ID, topics: map[string]clientinternal.TopicDetails{}, partitions: map[*part]int32{}}
	for _, name := range a.externalTopics() {
		details, err := a.awaitTopic(ctx, name)
		if errors.Is(err, client.ErrUnknownTopic) {
			return nil, fmt.Errorf("topic %s does not exist: create it first (%w)", name, client.ErrUnknownTopic)
		} else if err != nil {
			return nil, sendError{err}
		}
		l.topics[name] = details
	}
	existing, err := a.countInternalPartitions(ctx, parts)
	if err == nil {
		err = l.countPartitions(parts, existing)
	}
	if err != nil {
		return nil, err
	}
	for _, p := range parts { // before any is created, as it would have the wrong number for the remedy
		for _, name := range p.internalTopics() {
			if n := existing[name]; n > 0 && n != l.partitions[p] {
				return nil, cmp.Or(checkOwner(ctx, a.client, a.topology.name, name), errOtherPartitions(p, name, n, l.partitions[p]))
			}
		}
	}
	for _, p := range parts {
		for _, name := range p.internalTopics() {
			configs := repartitionConfigs
			if strings.HasSuffix(name, changelogSuffix) {
				configs = changelogConfigs
			}
			if l.topics[name], err = a.internalTopic(ctx, name, l.partitions[p], configs); err != nil {
				return nil, err
			}
		}
	}
	if name := a.topology.stateOffsetsTopic(); name != "" {
		l.topics[name], err = a.internalTopic(ctx, name, 1, stateOffsetsConfigs)
	}
	return l, err
}

// grownRemedy keeps the state, since a new repartition topic gets its number of partitions, and so sends each key to where it is.
const grownRemedy = "put Repartition before the steps with state, and use RepartitionedTableFrom instead of TableFrom; with the same " +
	"names, the steps keep their state if the producers use murmur2, so don't reset unless Run then asks for it"

func errOtherPartitions(p *part, topic string, got, want int32) error {
	if inputs := p.inputs(); len(inputs) > 0 && got < want {
		return fmt.Errorf("topic %s has %d partitions, but %s has %d, so keys have moved: %s", inputs[0].topic, want, topic, got,
			grownRemedy)
	}
	return fmt.Errorf("topic %s has %d partitions, want %d as the other topics of its tasks: keys have moved, so reset the application",
		topic, got, want)
}

// countInternalPartitions returns the number of partitions of each internal topic that exists.
func (a *App) countInternalPartitions(ctx context.Context, parts []*part) (map[string]int32, error) {
	existing := map[string]int32{}
	for _, p := range parts {
		for _, name := range p.internalTopics() {
			n, err := clientinternal.CountPartitions(ctx, a.client, name)
			if err != nil && !errors.Is(err, client.ErrUnknownTopic) {
				return nil, sendError{err}
			}
			existing[name] = int32(n)
		}
	}
	return existing, nil
}

func (a *App) externalTopics() []string {
	names := slices.Clone(a.topology.outputs)
	for _, s := range a.topology.sources {
		if s.feeder == nil {
			names = append(names, s.topic)
		}
	}
	for _, s := range a.topology.stores {
		if s.source == nil {
			names = append(names, s.topic)
		}
	}
	if a.config.deadLetters != "" {
		names = append(names, a.config.deadLetters)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// countPartitions gives each part the partitions of its topics. One that reads only repartition topics keeps those that its internal
// topics have, or else gets those of the part before it.
func (l *layout) countPartitions(parts []*part, existing map[string]int32) error {
	byRoot := map[*source]int32{}
	for _, p := range parts {
		var counts []string
		root, differ := p.sources[0].root(), false
		for _, s := range p.sources {
			if n := int32(len(l.topics[s.topic].Partitions)); s.feeder == nil {
				counts, differ = append(counts, fmt.Sprintf("%s has %d", s.topic, n)), differ || byRoot[root] != 0 && byRoot[root] != n
				byRoot[root] = n
			}
		}
		if differ {
			return fmt.Errorf("topics that are joined or merged must have the same number of partitions, but %s: call Repartition on the "+
				"streams that differ from the others, use RepartitionedTableFrom for such tables, or use a Global table",
				strings.Join(counts, ", "))
		}
		for _, name := range p.internalTopics() {
			byRoot[root] = cmp.Or(byRoot[root], existing[name])
		}
	}
	for _, p := range parts {
		s := p.sources[0]
		for byRoot[s.root()] == 0 && s.feeder != nil {
			s = s.feeder
		}
		l.partitions[p] = byRoot[s.root()]
	}
	return nil
}

func (a *App) internalTopic(ctx context.Context, name string, partitions int32, configs map[string]string) (clientinternal.TopicDetails,
	error) {
	want := client.TopicConfig{Partitions: partitions, Replicas: a.config.replicas, Configs: configs}
	details, err := clientinternal.DescribeTopic(ctx, a.client, name)
	if errors.Is(err, client.ErrUnknownTopic) {
		if err = a.client.Admin().CreateTopic(ctx, name, want); errors.Is(err, client.ErrInvalidConfig) {
			want.Configs = maps.Clone(want.Configs)
			delete(want.Configs, futureLimit)
			err = a.client.Admin().CreateTopic(ctx, name, want)
		}
		if err == nil || errors.Is(err, client.ErrTopicExists) {
			details, err = a.awaitTopic(ctx, name)
		}
	}
	if err != nil {
		return details, sendError{err}
	}
	if got := len(details.Partitions); got != int(partitions) && !strings.HasSuffix(name, stateOffsetsSuffix) {
		return details, sendError{fmt.Errorf("topic %s was just created with %d partitions instead of %d", name, got, partitions)}
	}
	for _, config := range []string{"cleanup.policy", "message.timestamp.type"} {
		if got, wanted := details.Configs[config], want.Configs[config]; got != "" && wanted != "" && got != wanted {
			return details, fmt.Errorf("topic %s has %s=%s, want %s: change that, or rename its step", name, config, got, wanted)
		}
	}
	return details, nil
}

// awaitTopic describes a topic that may be new. Nodes learn of it at different times.
func (a *App) awaitTopic(ctx context.Context, name string) (clientinternal.TopicDetails, error) {
	for attempt := 1; ; attempt++ {
		details, err := clientinternal.DescribeTopic(ctx, a.client, name)
		if !errors.Is(err, client.ErrUnknownTopic) || attempt == 20 {
			return details, err
		}
		time.Sleep(firstBackoff)
	}
}
