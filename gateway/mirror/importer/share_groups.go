package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// The start offsets of share groups are copied like committed offsets. Kafka's protocol tells nothing of the records that a group has
// finished after them, so these are delivered again here.

// shareStarts remembers the start offsets that this process has found equal in both clusters, or has made so. One that has changed here
// since then shows that the group was used here. It is safe for concurrent use.
type shareStarts struct{ sync.Map }

type sharePlace struct {
	group string
	place
}

func (s *shareStarts) remember(group string, at place, offset int64) {
	s.Store(sharePlace{group, at}, offset)
}

// usedHere reports whether an offset here may be the work of the group's own workers. Otherwise it follows the source back, too, as it
// must when dead letters are sent back there.
func (s *shareStarts) usedHere(c *Committed, topic string) bool {
	at := place{topic, c.Partition}
	if c.Here == c.Source {
		s.remember(c.Group, at, c.Here)
	}
	last, known := s.Load(sharePlace{c.Group, at})
	return !known || last != c.Here
}

// fetchStarts is fetchOffsets for share groups. lacking has those for which the cluster has no API.
func fetchStarts(ctx context.Context, c *cluster, admin *kadm.Client, groups []string, into map[string]kadm.OffsetResponses,
) (lacking []string, _ error) {
	failed := groupErrors{}
	for name, g := range overview.ShareOffsets(ctx, admin, groups...) {
		switch {
		case g.Err == nil || errors.Is(g.Err, kerr.GroupIDNotFound):
			into[name] = overview.AsCommitted(g.Offsets)
		case errors.Is(g.Err, overview.ErrNoShareAPI) && !c.isOwn:
			lacking = append(lacking, name)
		default:
			failed.add(name, c.explain(g.Err, "Describe on the group"))
		}
	}
	slices.Sort(lacking)
	return lacking, failed.join("reading the start offsets in " + c.name)
}

// setStarts sets the start offsets of share groups here.
func (i *Importer) setStarts(ctx context.Context, due map[string]kadm.Offsets) error {
	failed := groupErrors{}
	for _, group := range sortedKeys(due) {
		switch err := overview.SetShareStarts(ctx, i.target, group, due[group]); {
		case errors.Is(err, kerr.NonEmptyGroup):
			i.sayOnce("group %s has members here, so its offsets stay as they are", group)
		case err != nil:
			failed.add(group, i.to.explain(err, "Read on the group or its topics"))
		default:
			due[group].Each(func(o kadm.Offset) { i.starts.remember(group, place{o.Topic, o.Partition}, o.At) })
			i.sayOnce("share group %s continues here at its start offsets; records that it has finished after them come again", group)
		}
	}
	return failed.join("setting start offsets in " + i.to.name)
}

// withConsent adds the default of the config with which a topic takes dead letters. Troupe describes it only if it is set, so it would
// count as unknown here.
func withConsent(described map[string]kadm.Config) map[string]kadm.Config {
	if _, has := described[configs.AcceptsDeadLetters]; has || len(described) == 0 {
		return described
	}
	described = maps.Clone(described)
	described[configs.AcceptsDeadLetters] = kadm.Config{Key: configs.AcceptsDeadLetters, Value: new("false")}
	return described
}

const shareConfigsProblem = "the configs of share groups"

// copyShareConfigs gives share groups the configs that they have in the source, without which they might lose their order or drop
// records. A failure holds nothing up, as it may be a config that this cluster does not have.
func (i *Importer) copyShareConfigs(ctx context.Context, found *groupOffsets) {
	failed := groupErrors{}
	for _, group := range sortedKeys(found.groups) {
		if !found.isShare[group] {
			continue
		}
		if err := i.copyConfigsOf(ctx, group, found.groups[group][0].Topic); err != nil && ctx.Err() == nil {
			failed.add(group, err)
		}
	}
	err := failed.join("copying its configs")
	if i.problem(shareConfigsProblem, err); err != nil && i.Link == nil {
		i.sayOnce("%v; set them with `troupe group alter`", err)
	}
}

// copyConfigsOf removes no config. If topics are renamed, the group may be at home here, so it only gets those that it lacks.
func (i *Importer) copyConfigsOf(ctx context.Context, group, topic string) error {
	wanted, err := kafkaclient.OwnConfigsOfGroup(ctx, i.sourceClient, group)
	if err != nil || len(wanted) == 0 {
		return i.from.explain(err, "DescribeConfigs on the group")
	}
	if err := i.confirm(ctx); err != nil {
		return err
	}
	here, err := kafkaclient.OwnConfigsOfGroup(ctx, i.Target, group)
	if err != nil {
		return i.to.explain(err, "DescribeConfigs on the group")
	}
	if err := kafkaclient.CopyGroupConfigs(ctx, i.Target, group, wanted, here, i.here(topic) != topic); err != nil {
		return fmt.Errorf("in %s: %w", i.to.name, err)
	}
	return nil
}
