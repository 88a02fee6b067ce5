package importer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/msg"
)

// groupsAtOnce is how many groups are set back at the same time, so that a coordinator which does not respond delays few others.
const groupsAtOnce = 64

// SetBack gives groups the noted offsets of the source in topics that have failed over, unless they have committed since. The notes are
// what remains to be done, so it deletes each one when its group has responded. It returns the groups that had other offsets, and has to
// be repeated after an error.
func (s *Standby) SetBack(ctx context.Context, opened map[string]msg.LinkTopic) (changed []string, _ error) {
	copies := map[string]msg.TopicID{}
	for name, t := range opened {
		copies[name] = t.ID
	}
	all, err := s.notesOf(ctx, copies)
	if err != nil {
		return nil, err
	}
	byGroup := map[string][]string{}
	for of := range all {
		if !strings.HasPrefix(of.group, msg.DelayGroupPrefix) { // no test has that id, and the scheduler has begun
			byGroup[of.group] = append(byGroup[of.group], of.topic)
		}
	}
	var mu sync.Mutex
	var work errgroup.Group
	work.SetLimit(groupsAtOnce)
	left, failed := notes{}, groupErrors{}
	for group, topics := range byGroup {
		work.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, s.i.Timeout)
			defer cancel()
			isShare := all[groupTopic{group, topics[0]}].Share
			here, unread := s.i.offsetsHere(ctx, []string{group}, func(string) bool { return isShare })
			for _, topic := range topics {
				of, differed, err := groupTopic{group, topic}, false, unread
				if err == nil {
					differed, err = s.setBack(ctx, of, all[of], here[group][topic], opened[topic])
				}
				mu.Lock()
				switch {
				case err == nil && differed:
					left[of], changed = nil, append(changed, group)
				case err == nil:
					left[of] = nil
				case errors.Is(err, errWorkers):
					left[of] = all[of]
					failed.add(group, err)
				default:
					failed.add(group, err)
				}
				mu.Unlock()
			}
			return nil
		})
	}
	return changed, errors.Join(work.Wait(), failed.join("setting it back to the source's offsets"), s.i.storeNotes(ctx, left))
}

// setBack reports whether the offsets here differed from the note.
func (s *Standby) setBack(ctx context.Context, of groupTopic, n *note, here map[int32]kadm.OffsetResponse, t msg.LinkTopic) (bool, error) {
	due := kadm.Offsets{}
	for p, at := range n.Offsets {
		o, exists := here[p]
		if metadata := string(n.Metadata[p]); !exists || o.At != at || metadata != "" && o.Metadata != metadata {
			due.Add(kadm.Offset{Topic: of.topic, Partition: p, At: at, LeaderEpoch: -1, Metadata: metadata})
		}
	}
	if n.Share {
		return s.setStartsBack(ctx, of.group, n, here, due)
	}
	for p, o := range here {
		if _, inSource := n.Offsets[p]; !inSource && o.At >= 0 {
			due.AddOffset(of.topic, p, -1, -1)
		}
	}
	if len(due) == 0 {
		return false, nil
	}
	return true, s.commitBack(ctx, of, t, due[of.topic])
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

// setStartsBack is setBack for a share group, whose state can't be replaced under its workers, and has no commit time. So the note keeps
// what was found first, and a group that has changed since then stays as it is.
func (s *Standby) setStartsBack(ctx context.Context, group string, n *note, here map[int32]kadm.OffsetResponse, due kadm.Offsets) (bool,
	error) {
	found := map[int32]mark{}
	for p, o := range here {
		found[p] = markOf(o.At, o.Metadata)
	}
	if len(due) == 0 || n.Found != nil && !maps.Equal(n.Found, found) {
		return false, nil
	}
	n.Found = found
	busy, failed := s.i.setStarts(ctx, map[string]kadm.Offsets{group: due})
	if busy != nil {
		return true, errWorkers
	}
	return true, failed.join("setting its start offsets")
}
