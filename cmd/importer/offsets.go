package importer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// snapshot holds committed offsets of the source, and where its partitions ended after these were read. A job commits its input offsets
// after it has written its output, or in the same transaction, to any topic. So the offsets are committed here only when all partitions
// have passed these ends. Otherwise a job that continues here would skip input whose output is missing.
type snapshot struct {
	offsets *groupOffsets
	// ends are high watermarks: committed output may lie behind another producer's open transaction.
	ends  map[place]int64
	taken time.Time
}

// takeSnapshot reads the offsets of the source, unless earlier ones still wait: newer ones might never be reached.
func (i *Importer) takeSnapshot(ctx context.Context) error {
	if i.pending.Load() != nil {
		return nil
	}
	topics := byName(i.copied())
	found, unread := i.sourceOffsets(ctx, func(topic string) bool { return topics[topic] != nil })
	if len(found.groups) == 0 {
		return unread
	}
	if err := i.refresh(ctx, false); err != nil { // the output may be in a new topic
		return errors.Join(unread, err)
	}
	ends, err := i.sourceEnds(ctx, i.copied())
	if err == nil {
		i.pending.Store(&snapshot{found, ends, time.Now()})
	}
	return errors.Join(unread, err)
}

func byName(topics []topic) map[string][]*partition {
	all := map[string][]*partition{}
	for _, t := range topics {
		all[t.name] = t.partitions
	}
	return all
}

// awaited returns the first of the partitions that the snapshot waits for, or "". It does not wait for topics that are no longer copied.
func (s *snapshot) awaited(topics map[string][]*partition) (first string) {
	for at, end := range s.ends {
		partitions, copied := topics[at.topic]
		if copied && (int(at.partition) >= len(partitions) || !partitions[at.partition].hasPassed(end)) {
			if name := at.String(); first == "" || name < first {
				first = name
			}
		}
	}
	return first
}

// hasPassed reports whether the copy has the source's records before an offset.
func (p *partition) hasPassed(offset int64) bool {
	return p.next.Load() >= offset && p.verified.Load() > 0 && p.stopped() == nil
}

// commitSnapshot commits the offsets of the snapshot if the records before them are there, and reports whether none wait any more. The
// offsets of a group that has been used here never go back, and don't change while it has members.
func (i *Importer) commitSnapshot(ctx context.Context) (done bool, err error) {
	s, topics := i.pending.Load(), byName(i.copied())
	if s == nil {
		return true, nil
	}
	if s.awaited(topics) != "" {
		return false, nil
	}
	i.pending.Store(nil)
	all, unread := i.compareOffsets(ctx, s.offsets)
	due := map[string]kadm.Offsets{}
	for _, c := range all {
		end, exists := s.ends[place{c.Topic, c.Partition}]
		at := min(c.Source, end)
		if !exists || topics[c.Topic] == nil || at == c.Here || at < c.Here && c.used {
			continue
		}
		if due[c.Group] == nil {
			due[c.Group] = kadm.Offsets{}
		}
		offsets := due[c.Group]
		offsets.Add(kadm.Offset{Topic: c.Topic, Partition: c.Partition, At: at, LeaderEpoch: -1, Metadata: c.metadata})
	}
	return true, errors.Join(unread, i.commit(ctx, due))
}

// commit commits the offsets of several groups.
func (i *Importer) commit(ctx context.Context, due map[string]kadm.Offsets) error {
	var mu sync.Mutex
	failed := groupErrors{}
	var commits sync.WaitGroup
	slots := make(chan struct{}, 8)
	for group, offsets := range due {
		slots <- struct{}{}
		commits.Go(func() {
			defer func() { <-slots }()
			answers, err := i.target.CommitOffsets(ctx, group, offsets)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				err = answers.Error()
			}
			if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.StaleMemberEpoch) {
				i.sayOnce("group %s has members here, so its offsets stay as they are", group)
			} else if err != nil {
				failed.add(group, i.to.explain(err, "Read on the group or its topics"))
			}
		})
	}
	commits.Wait()
	return failed.join("committing offsets in " + i.to.name)
}
