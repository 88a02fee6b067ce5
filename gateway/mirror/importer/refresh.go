package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// refresh creates topics and partitions that the target lacks, and has the lanes copy them. A topic that can't be copied is an error. At
// first nothing is changed then, and later the other topics continue.
func (i *Importer) refresh(ctx context.Context, first bool) error {
	began, complete := i.Clock.Now(), i.coordinates()
	plans, err := i.plans(ctx)
	if err != nil {
		return err
	}
	var failed error
	if i.Link != nil {
		failed = i.judgeTopics(ctx, plans)
	} else {
		failed = i.checkUnlisted(ctx, plans, first)
	}
	for n := range plans {
		failed = errors.Join(failed, plans[n].obstacle())
	}
	if failed != nil && first {
		return failed
	}
	if len(plans) == 0 && first {
		return errors.New("the source has no topic to copy; it lists only those on which the import's user has Describe")
	}
	i.problem("the replication factors of copies", i.keepReplicas(ctx, plans))
	copyACLs := i.aclsFirst()
	for n := range plans {
		if plans[n].err != nil {
			continue
		}
		if err := i.prepare(ctx, &plans[n], copyACLs); err != nil {
			failed = errors.Join(failed, fmt.Errorf("topic %s: %w", plans[n].name, err))
			complete = complete && len(plans[n].to.Partitions) >= len(plans[n].from.Partitions)
		}
	}
	if complete && i.coordinates() {
		i.listed.Store(&began)
	}
	i.dealLanes()
	if i.coordinates() {
		i.warnOfConfigs(plans)
	}
	return errors.Join(failed, i.trim(ctx))
}

// checkUnlisted finds out why the source does not list topics that have an unfinished copy: they are deleted, or the user may not see them.
func (i *Importer) checkUnlisted(ctx context.Context, plans []plan, first bool) (failed error) {
	isCopy := map[string]bool{}
	if first {
		here, err := view(ctx, i.to, i.Target, i.selects)
		if err != nil {
			return fmt.Errorf("looking at the topics of this cluster: %w", err)
		}
		for name := range here.topics {
			if strings.HasPrefix(here.own(name, sourceConfig), i.sourceCluster+"/") && here.own(name, storedConfig) == "true" {
				isCopy[name] = true
			}
		}
	}
	for _, t := range i.copied() {
		isCopy[t.name] = true
	}
	for _, p := range plans {
		delete(isCopy, p.name)
	}
	for _, name := range sortedKeys(isCopy) {
		absent, err := i.sourceLacks(ctx, name)
		if failed = errors.Join(failed, err); absent {
			i.forget(name)
			i.sayOnce("%s was deleted in the source. Delete the copy, too, or open it to producers with `troupe topic alter %s --set %s=false`",
				name, name, storedConfig)
		}
	}
	return failed
}

// prepare makes a topic ready for its records. It calls beforeCreating if it creates the topic.
func (i *Importer) prepare(ctx context.Context, p *plan, beforeCreating func(context.Context, *plan) error) error {
	if p.conflict != nil || p.state != Missing && p.state != Importing {
		i.forget(p.name)
		return nil
	}
	if p.state == Missing && i.coordinates() {
		if err := beforeCreating(ctx, p); err != nil {
			return err
		}
		if err := i.create(ctx, p, false); err != nil {
			return err
		}
	}
	i.deal(p)
	if p.state == Missing || !i.coordinates() {
		return nil
	}
	err := i.grow(ctx, p)
	if i.Link != nil {
		err = errors.Join(err, i.followConfigs(ctx, p))
	}
	return err
}

// grow adds the partitions that a copy lacks.
func (i *Importer) grow(ctx context.Context, p *plan) error {
	if len(p.from.Partitions) <= len(p.to.Partitions) {
		return nil
	}
	name := i.here(p.name)
	grown, err := i.target.UpdatePartitions(ctx, len(p.from.Partitions), name)
	if err == nil {
		err = why(grown[name].Err, grown[name].ErrMessage)
	}
	if err != nil {
		return fmt.Errorf("adding partitions: %w", i.to.explain(err, "Alter on topic "+name))
	}
	i.RefreshSoon()
	return nil
}

// deal gives the lanes the leaders of a topic, and its new partitions.
func (i *Importer) deal(p *plan) {
	i.mu.Lock()
	defer i.mu.Unlock()
	t := i.topics[p.name]
	if t != nil && hasID(t.places.Load().to) && t.places.Load().to.ID != p.to.ID { // the copy was deleted, and begins again
		t.over.Store(true)
		t = nil
	}
	if t == nil {
		t = &topic{name: p.name, shared: &shared{}}
		i.topics[p.name] = t
	}
	before := t.places.Swap(p.places())
	for _, part := range t.partitions {
		if before.from.Partitions[part.number].LeaderEpoch != p.from.Partitions[part.number].LeaderEpoch {
			part.doubt()
		}
	}
	for n := len(t.partitions); n < len(p.from.Partitions); n++ {
		t.partitions = append(t.partitions, newPartition(t, int32(n), i.serial))
		i.serial++
	}
}

// forget ends the copying of a topic.
func (i *Importer) forget(name string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if t := i.topics[name]; t != nil {
		t.over.Store(true)
		delete(i.topics, name)
	}
}

func (i *Importer) create(ctx context.Context, p *plan, validateOnly bool) error {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.TimeoutMillis, q.ValidateOnly = int32(i.Timeout.Milliseconds()), validateOnly
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions = i.here(p.name), int32(len(p.from.Partitions))
	t.ReplicationFactor = cmp.Or(p.keptReplicas, i.ReplicationFactor)
	stored := "true"
	p.configs[sourceConfig], p.configs[storedConfig] = &p.origin, &stored
	if i.Link != nil {
		p.configs[msg.LinkNameConfig], p.configs[msg.LinkPathConfig] = &i.Link.Name, new(strings.Join(p.path, ","))
	}
	for key, value := range p.configs {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, value
		t.Configs = append(t.Configs, c)
	}
	q.Topics = append(q.Topics, t)
	answer, err := q.RequestWith(ctx, i.Target)
	if err != nil {
		return fmt.Errorf("creating it: %w", err)
	}
	if len(answer.Topics) != 1 {
		return errors.New("creating it: the response does not have it")
	}
	err = errorOf(answer.Topics[0].ErrorCode, answer.Topics[0].ErrorMessage)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) { // another import may have made it; the next look at it tells
		return fmt.Errorf("creating it: %w", i.to.explain(err, "Create on topic "+p.name))
	}
	if validateOnly {
		return nil
	}
	i.RefreshSoon()
	if err == nil {
		i.sayOnce("created %s with %d partitions", t.Topic, len(p.from.Partitions))
	}
	return nil
}

// places are where the partitions of a topic are led, and what happens to their records there.
type places struct {
	from, to kadm.TopicDetail
	policy   policy
	staging  bool
}
