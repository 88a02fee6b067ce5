package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// The start offsets of share groups are copied like committed offsets. Kafka's protocol tells nothing of the records that a group has
// finished after them. Troupe adds the whole state (msg.ShareStateTag), which a link copies like the metadata of an offset.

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
	return !known || last != c.Here || c.Here == c.Source && c.metadata != c.metadataHere
}

func (i *Importer) copiesJobs() bool { return kinds.Jobs.CarriedBy(i.operation()) }

// fetchStarts is fetchOffsets for share groups. In the topics for which unfetched is true, it adds where they will begin. lacking has the
// groups for which the cluster has no API, and bare those of which a state is missing.
func (i *Importer) fetchStarts(ctx context.Context, c *cluster, groups []string, unfetched func(topic string) bool,
	into map[string]kadm.OffsetResponses) (lacking, bare []string, _ error) {
	client, admin := i.sourceClient, i.source
	if c.isOwn {
		client, admin = i.Target, i.target
	}
	states, failed := kafkaclient.ReadShareStates(ctx, client, groups), groupErrors{}
	if err := kafkaclient.AddUnfetched(ctx, admin, states, unfetched); err != nil {
		return nil, nil, fmt.Errorf("looking up where share groups begin in new partitions: %w", err)
	}
	for _, name := range groups {
		starts := states[name].Starts
		switch err := overview.ExplainAge(ctx, admin, kmsg.DescribeShareGroupOffsets, states[name].Err); {
		case err == nil || errors.Is(err, kerr.GroupIDNotFound):
			into[name] = starts
		case errors.Is(err, overview.ErrNoShareAPI) && !c.isOwn:
			lacking = append(lacking, name)
		default:
			failed.add(name, c.explain(err, "Describe on the group"))
		}
		if !i.copiesJobs() || states[name].Partial {
			bare = append(bare, name)
		}
		if !i.copiesJobs() {
			starts.Each(func(o kadm.OffsetResponse) {
				o.Metadata = ""
				starts[o.Topic][o.Partition] = o
			})
		}
	}
	return lacking, bare, failed.join("reading the start offsets in " + c.name)
}

// setStarts sets the start offsets and states of share groups here. busy are those with members.
func (i *Importer) setStarts(ctx context.Context, due map[string]kadm.Offsets) (busy []string, _ groupErrors) {
	failed := groupErrors{}
	var rejected []string
	for _, group := range sortedKeys(due) {
		bare := kadm.Offsets{}
		whole := slices.DeleteFunc(due[group].Sorted(), func(o kadm.Offset) bool {
			if o.Metadata == "" {
				bare.Add(o)
			}
			return o.Metadata == ""
		})
		err := kafkaclient.WriteShareStates(ctx, i.Target, group, whole)
		if code, responded := errors.AsType[*kerr.Error](err); responded && !code.Retriable && code != kerr.NonEmptyGroup {
			rejected = append(rejected, fmt.Sprintf("%s: %v", describeRepeats(group), err))
			bare, err = due[group], nil
		}
		if err == nil && len(bare) > 0 {
			err = overview.SetShareStarts(ctx, i.target, group, bare)
		}
		switch {
		case errors.Is(err, kerr.NonEmptyGroup):
			busy = append(busy, group)
		case err != nil:
			failed.add(group, i.to.explain(err, "Read on the group or its topics"))
		default:
			due[group].Each(func(o kadm.Offset) { i.starts.remember(group, place{o.Topic, o.Partition}, o.At) })
		}
	}
	i.warn("rejected states of share groups", rejected...)
	return busy, failed
}

func describeRepeats(group string) string {
	return fmt.Sprintf("share group %s continues here at its start offsets; records that it has finished after them come again", group)
}
