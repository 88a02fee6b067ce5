package kafkaclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/anygroup"
)

// ShareStates is how far a share group has come.
type ShareStates struct {
	// Starts are its start offsets. Their Metadata is the JSON of the whole msg.ShareState, or "" if the cluster does not reveal that.
	Starts kadm.OffsetResponses
	// Partial is set if the state of a fetched partition is missing.
	Partial bool
	Err     error
	// added has for each topic the first partition that was added after the group had begun to read it.
	added map[string]int32
	// cut is set if the response had no room for a state.
	cut bool
}

// shareStateBatch is how many groups one request asks for.
const shareStateBatch = 100

// ReadShareStates returns an entry for each of some share groups.
func ReadShareStates(ctx context.Context, cl *kgo.Client, groups []string) map[string]*ShareStates {
	all := map[string]*ShareStates{}
	for some := range slices.Chunk(groups, shareStateBatch) {
		q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, group := range some {
			g := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}
			g.UnknownTags.Set(msg.ShareStateTag, nil)
			q.Groups = append(q.Groups, g)
		}
		r, err := q.RequestWith(ctx, cl)
		for n := 0; r != nil && n < len(r.Groups); n++ {
			all[r.Groups[n].GroupID] = shareStatesOf(&r.Groups[n])
		}
		for _, group := range some {
			if all[group] == nil {
				all[group] = &ShareStates{Err: cmp.Or(err, errors.New("the response does not have the group"))}
			} else if all[group].cut && len(some) > 1 {
				all[group] = ReadShareStates(ctx, cl, []string{group})[group]
			}
		}
	}
	return all
}

func shareStatesOf(g *kmsg.DescribeShareGroupOffsetsResponseGroup) *ShareStates {
	s := &ShareStates{Starts: kadm.OffsetResponses{}, Err: kerr.ErrorForCode(g.ErrorCode), added: map[string]int32{}}
	for _, t := range g.Topics {
		var listed int32
		var counts []int32
		for _, p := range t.Partitions {
			var details msg.ShareDetails
			p.UnknownTags.Each(func(tag uint32, value []byte) {
				if tag == msg.ShareStateTag && json.Unmarshal(value, &details) == nil {
					counts, s.cut = append(counts, details.Partitions), s.cut || details.State == nil
				}
			})
			listed, s.Err = max(listed, p.Partition+1), cmp.Or(s.Err, kerr.ErrorForCode(p.ErrorCode))
			if p.StartOffset >= 0 {
				s.Partial = s.Partial || details.State == nil
				s.Starts.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: t.Topic, Partition: p.Partition, At: p.StartOffset,
					LeaderEpoch: -1, Metadata: string(details.State)}})
			}
		}
		s.added[t.Topic] = listed // if the cluster does not tell, a job is rather delivered than skipped
		if counts != nil {
			s.added[t.Topic] = slices.Min(counts)
		}
	}
	return s
}

// AddUnfetched adds the log start offsets of partitions that were added to the wanted topics, and that no member has fetched. A group
// begins there, while its copy would take them for as old as the others, and begin at their end.
func AddUnfetched(ctx context.Context, admin *kadm.Client, groups map[string]*ShareStates, wanted func(topic string) bool) error {
	topics := map[string]bool{}
	for _, g := range groups {
		for topic := range g.added {
			if wanted(topic) {
				topics[topic] = true
			}
		}
	}
	if len(topics) == 0 {
		return nil
	}
	listed, err := admin.ListTopics(ctx, slices.Sorted(maps.Keys(topics))...)
	if err != nil {
		return err
	}
	starts := kadm.ListedOffsets{}
	for _, g := range groups {
		for topic, first := range g.added {
			for p := range listed[topic].Partitions {
				if _, fetched := g.Starts.Lookup(topic, p); fetched || p < first {
					continue
				}
				if starts[topic] == nil {
					found, err := CompleteOffsets(admin.ListStartOffsets(ctx, topic))
					if err != nil {
						return err
					}
					starts[topic] = found[topic]
				}
				g.Starts.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic, Partition: p, At: starts[topic][p].Offset,
					LeaderEpoch: -1}})
			}
		}
	}
	return nil
}

// shareStateBytes is the size of the states after which a request takes no more.
const shareStateBytes = 256 << 10

// WriteShareStates gives a share group without members the states that are the Metadata of some start offsets. Only a link may do that.
func WriteShareStates(ctx context.Context, cl *kgo.Client, group string, starts []kadm.Offset) error {
	for len(starts) > 0 {
		q := kmsg.NewPtrAlterShareGroupOffsetsRequest()
		q.GroupID = group
		for size := 0; len(starts) > 0 && (size == 0 || size+len(starts[0].Metadata) < shareStateBytes); starts = starts[1:] {
			p := kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: starts[0].Partition, StartOffset: starts[0].At}
			p.UnknownTags.Set(msg.ShareStateTag, []byte(starts[0].Metadata))
			size += len(starts[0].Metadata)
			q.Topics = append(q.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: starts[0].Topic,
				Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{p}})
		}
		r, err := anygroup.AtCoordinator(ctx, kadm.NewClient(cl), group, func() (*kmsg.AlterShareGroupOffsetsResponse, error) {
			r, err := q.RequestWith(ctx, cl)
			if err == nil && r.ErrorCode != 0 {
				err = SayWhy(kerr.ErrorForCode(r.ErrorCode), orEmpty(r.ErrorMessage))
			}
			return r, err
		})
		if err != nil {
			return err
		}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("partition %d of %s: %w", p.Partition, t.Topic, SayWhy(err, orEmpty(p.ErrorMessage)))
				}
			}
		}
	}
	return nil
}
