package importer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/msg"
)

// groupsAtOnce is how many groups are set back at the same time, so that a coordinator which does not respond delays few others.
const groupsAtOnce = 64

// Failover describes the topics of a link in which groups are set back.
type Failover struct {
	// Opened are the topics that have failed over, and Copies the ids of those that still follow the source.
	Opened map[string]msg.LinkTopic
	Copies map[string]msg.TopicID
	// DryRun only reports.
	DryRun bool
}

// GroupSetBack is what a failover does to one group of the source.
type GroupSetBack struct {
	Name  string
	Share bool
	// Changed is set if the group was set back, or would be in a dry run.
	Changed bool
	// Old has the offsets here that are replaced or deleted, and Source those at which the group is to continue.
	Old, Source kadm.Offsets
}

// SetBack gives the source's groups their noted offsets in topics that have failed over, and deletes their other offsets there, unless they
// have committed since. It returns the groups that were still to be done, sorted by name, and has to be repeated after an error.
func (s *Standby) SetBack(ctx context.Context, f Failover) ([]GroupSetBack, error) {
	plan, err := s.planSetBack(ctx, f)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var work errgroup.Group
	work.SetLimit(groupsAtOnce)
	left, failed, done := notes{}, groupErrors{}, []string{}
	groups := make([]GroupSetBack, len(plan.groups))
	for n, name := range sortedKeys(plan.groups) {
		work.Go(func() error {
			g := &groups[n]
			*g = GroupSetBack{Name: name, Share: plan.groups[name], Old: kadm.Offsets{}, Source: kadm.Offsets{}}
			changed, err := s.setGroupBack(ctx, plan, g)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(left, changed)
			if err != nil {
				failed.add(name, err)
			}
			if err == nil || errors.Is(err, errWorkers) { // whose notes have what remains
				done = append(done, name)
			}
			return nil
		})
	}
	err = errors.Join(work.Wait(), failed.join("setting it back to the source's offsets"))
	if f.DryRun {
		return groups, err
	}
	return groups, errors.Join(err, s.recordSetBack(ctx, plan, done, left))
}

// setGroupBack fills in g, and returns the notes to store. It deletes none unless the group has responded for all topics, since the next
// attempt would take a topic without a note for one that the group has not read in the source.
func (s *Standby) setGroupBack(ctx context.Context, plan *setBackPlan, g *GroupSetBack) (notes, error) {
	ctx, cancel := context.WithTimeout(ctx, s.i.Timeout)
	defer cancel()
	fetched, err := s.i.offsetsHere(ctx, []string{g.Name}, func(string) bool { return g.Share })
	if err != nil {
		return nil, err
	}
	left := notes{}
	var busy, failed error
	for topic, opened := range plan.Opened {
		of, here := groupTopic{g.Name, topic}, fetched[g.Name][topic]
		n := plan.noteOf(of, here)
		if n == nil {
			continue
		}
		due := g.compare(topic, n, here)
		left[of], err = nil, nil
		switch {
		case len(due) == 0 || plan.DryRun:
		case g.Share:
			err = s.setStartsBack(ctx, of, n, due)
		default:
			err = s.commitBack(ctx, of, opened, due[topic])
		}
		switch {
		case errors.Is(err, errWorkers):
			left[of], busy = n, err
		case err != nil:
			failed = err
		case len(due) > 0:
			g.Changed = true
		}
	}
	if failed != nil {
		maps.DeleteFunc(left, func(_ groupTopic, n *note) bool { return n == nil })
	}
	return left, cmp.Or(failed, busy)
}

// compare returns the offsets to set in a topic, with -1 for those to delete, and adds the topic to g.
//
// The state of a share group can't be replaced under its workers, and has no commit time. So the note keeps what was found first, and a
// group that has changed since then stays as it is. Its offsets can be deleted only for a whole topic.
func (g *GroupSetBack) compare(topic string, n *note, here map[int32]kadm.OffsetResponse) kadm.Offsets {
	due, found := kadm.Offsets{}, map[int32]mark{}
	for p, at := range n.Offsets {
		g.Source.AddOffset(topic, p, at, -1)
		o, exists := here[p]
		if metadata := string(n.Metadata[p]); !exists || o.At != at || metadata != "" && o.Metadata != metadata {
			due.Add(kadm.Offset{Topic: topic, Partition: p, At: at, LeaderEpoch: -1, Metadata: metadata})
		}
	}
	for p, o := range here {
		found[p] = markOf(o.At, o.Metadata)
		if _, inSource := n.Offsets[p]; !inSource && o.At >= 0 && (!g.Share || len(n.Offsets) == 0) {
			due.AddOffset(topic, p, -1, -1)
		}
	}
	if g.Share {
		if n.Found != nil && !maps.Equal(n.Found, found) {
			return nil
		}
		n.Found = found
	}
	for p, to := range due[topic] {
		if o, exists := here[p]; exists && o.At >= 0 && o.At != to.At {
			g.Old.Add(o.Offset)
		}
	}
	return due
}

// commitBack leaves it to the coordinator to tell which offsets were committed since the failover.
func (s *Standby) commitBack(ctx context.Context, of groupTopic, t msg.LinkTopic, due map[int32]kadm.Offset) error {
	topic := kmsg.OffsetCommitRequestTopic{Topic: of.topic, TopicID: t.ID}
	for p, o := range due {
		topic.Partitions = append(topic.Partitions,
			kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: o.At, LeaderEpoch: -1, Metadata: &o.Metadata})
	}
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group, q.Topics = of.group, []kmsg.OffsetCommitRequestTopic{topic}
	q.UnknownTags.Set(msg.SetBackTag, binary.BigEndian.AppendUint64(nil, uint64(t.FailoverTime)))
	r, err := q.RequestWith(ctx, s.i.Target)
	if err != nil {
		return err
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	if errors.Is(err, kerr.GroupIDNotFound) { // a share group has that name here
		return nil
	}
	return err
}

var errWorkers = errors.New("it has workers here: stop them")

// setStartsBack is commitBack for a share group.
func (s *Standby) setStartsBack(ctx context.Context, of groupTopic, n *note, due kadm.Offsets) error {
	if len(n.Offsets) == 0 {
		err := s.i.deleteOffsetsOf(ctx, of.group, due.TopicsSet(), false, true)
		if errors.Is(err, kerr.NonEmptyGroup) {
			return errWorkers
		}
		return err
	}
	busy, failed := s.i.setStarts(ctx, map[string]kadm.Offsets{of.group: due})
	if busy != nil {
		return errWorkers
	}
	return failed.join("setting its start offsets")
}
