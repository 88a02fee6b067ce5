package kafkaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/model"
)

// Partition identifies a partition.
type Partition struct {
	Topic  string
	Number int32
}

func (p Partition) String() string { return fmt.Sprintf("%s:%d", p.Topic, p.Number) }

// Compare orders partitions by topic and number.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Number, q.Number))
}

// Offset is what a partition's leader has responded. At is -1 with an error.
type Offset struct {
	At  int64
	Err error
}

// Special timestamps of ListOffsets.
const (
	LogEnd     = -1
	LogStart   = -2
	LocalStart = -4
)

// Offsets returns the first offset of each partition with at least a timestamp, or -1 if there is none.
func (c Cluster) Offsets(ctx context.Context, m *Metadata, timestamps map[Partition]int64) map[Partition]Offset {
	return c.askLeaders(ctx, m, timestamps, func(ctx context.Context, leader kmsg.Requestor, led byTopic, found report) error {
		q := kmsg.NewPtrListOffsetsRequest()
		for topic, partitions := range led {
			t := kmsg.ListOffsetsRequestTopic{Topic: topic}
			for number, timestamp := range partitions {
				p := kmsg.NewListOffsetsRequestTopicPartition()
				p.Partition, p.Timestamp = number, timestamp
				t.Partitions = append(t.Partitions, p)
			}
			q.Topics = append(q.Topics, t)
		}
		r, err := q.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				found(Partition{t.Topic, p.Partition}, p.Offset, p.ErrorCode)
			}
		}
		return nil
	})
}

// OffsetsAt is Offsets with one timestamp for all partitions.
func (c Cluster) OffsetsAt(ctx context.Context, m *Metadata, partitions []Partition, timestamp int64) map[Partition]Offset {
	timestamps := map[Partition]int64{}
	for _, p := range partitions {
		timestamps[p] = timestamp
	}
	return c.Offsets(ctx, m, timestamps)
}

// DeleteRecords deletes the records before an offset of each partition, and returns the new log start offsets.
func (c Cluster) DeleteRecords(ctx context.Context, m *Metadata, before map[Partition]int64) map[Partition]Offset {
	return c.askLeaders(ctx, m, before, func(ctx context.Context, leader kmsg.Requestor, led byTopic, found report) error {
		q := kmsg.NewPtrDeleteRecordsRequest()
		q.TimeoutMillis = int32(min(c.Timeout, time.Hour).Milliseconds())
		for topic, partitions := range led {
			t := kmsg.DeleteRecordsRequestTopic{Topic: topic}
			for number, offset := range partitions {
				t.Partitions = append(t.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: number, Offset: offset})
			}
			q.Topics = append(q.Topics, t)
		}
		r, err := q.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				found(Partition{t.Topic, p.Partition}, p.LowWatermark, p.ErrorCode)
			}
		}
		return nil
	})
}

type (
	// byTopic has a value for each partition of a request.
	byTopic map[string]map[int32]int64
	// report takes the response for one partition.
	report func(p Partition, offset int64, code int16)
	// leaderRequest sends an idempotent request for the partitions of one leader.
	leaderRequest func(ctx context.Context, leader kmsg.Requestor, led byTopic, found report) error
)

const (
	// leaderWait is how long a partition without a leader is taken to be in an election.
	leaderWait = 2 * time.Second
	// leaderPause separates the attempts to reach a leader.
	leaderPause = 200 * time.Millisecond
)

var errNoLeader = SayWhy(kerr.LeaderNotAvailable, "it has no leader")

// askLeaders asks all leaders at once, and follows those that change. The result has every partition.
func (c Cluster) askLeaders(ctx context.Context, m *Metadata, values map[Partition]int64, send leaderRequest) map[Partition]Offset {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	results, pending, now := map[Partition]Offset{}, maps.Clone(values), clock.System().Now
	for offline := now().Add(leaderWait); ; {
		maps.Copy(results, c.askLeadersOnce(ctx, m, pending, send))
		topics := map[string]bool{}
		for p := range pending {
			if err := results[p].Err; !mayPassWithElection(err) || errors.Is(err, errNoLeader) && now().After(offline) {
				delete(pending, p)
			} else {
				topics[p.Topic] = true
			}
		}
		if len(pending) == 0 || !clock.Sleep(ctx, clock.System(), leaderPause) {
			return results
		}
		if fresh, err := c.Metadata(ctx, slices.Collect(maps.Keys(topics))...); err == nil {
			m = fresh
		}
		if ctx.Err() != nil {
			return results
		}
	}
}

// mayPassWithElection reports whether a request has failed because a leader is gone, or is not ready.
func mayPassWithElection(err error) bool {
	code, responded := errors.AsType[*kerr.Error](err)
	return err != nil && !responded || slices.Contains([]*kerr.Error{kerr.NotLeaderForPartition, kerr.LeaderNotAvailable,
		kerr.OffsetNotAvailable, kerr.UnknownTopicOrPartition}, code)
}

func (c Cluster) askLeadersOnce(ctx context.Context, m *Metadata, values map[Partition]int64, send leaderRequest) map[Partition]Offset {
	results, leaders := map[Partition]Offset{}, map[int32]byTopic{}
	for p, value := range values {
		detail, exists := m.Topics[p.Topic].Partitions[p.Number]
		if !exists || !slices.Contains(m.running, detail.Leader) {
			results[p] = Offset{-1, errNoLeader}
			continue
		}
		if leaders[detail.Leader] == nil {
			leaders[detail.Leader] = byTopic{}
		}
		led := leaders[detail.Leader]
		if led[p.Topic] == nil {
			led[p.Topic] = map[int32]int64{}
		}
		led[p.Topic][p.Number] = value
	}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for leader, led := range leaders {
		requests.Go(func() {
			found := map[Partition]Offset{}
			err := send(ctx, c.Client.Broker(int(leader)), led, func(p Partition, offset int64, code int16) {
				if code != 0 {
					offset = -1
				}
				found[p] = Offset{offset, kerr.ErrorForCode(code)}
			})
			missing := Offset{-1, c.nodeError(leader, cmp.Or(err, ErrNoPartition))}
			mu.Lock()
			defer mu.Unlock()
			for topic, partitions := range led {
				for number := range partitions {
					results[Partition{topic, number}] = missing
				}
			}
			maps.Copy(results, found)
		})
	}
	requests.Wait()
	return results
}

// Size is the size of a partition's largest replica. Tier is set for a tiered partition, whose Bytes are the local ones.
type Size struct {
	Bytes int64
	Tier  *model.TierSizes
}

// Sizes asks all nodes with replicas of the partitions at once. A partition is missing if none of them has reported it, as for a client
// that may not describe the cluster.
func (c Cluster) Sizes(ctx context.Context, m *Metadata, partitions []Partition) map[Partition]Size {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var mu sync.Mutex
	var requests sync.WaitGroup
	sizes := map[Partition]Size{}
	for _, node := range m.running {
		q := m.logDirsRequest(node, partitions)
		if len(q.Topics) == 0 {
			continue
		}
		requests.Go(func() {
			r, err := q.RequestWith(ctx, c.Client.Broker(int(node)))
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, dir := range r.Dirs {
				for _, t := range dir.Topics {
					for _, p := range t.Partitions {
						id := Partition{t.Topic, p.Partition}
						sizes[id] = Size{max(sizes[id].Bytes, p.Size), cmp.Or(sizes[id].Tier, model.FindTierSizes(p.UnknownTags.Each))}
					}
				}
			}
		})
	}
	requests.Wait()
	return sizes
}

// logDirsRequest names those of the partitions that have a replica on a node.
func (m *Metadata) logDirsRequest(node int32, partitions []Partition) *kmsg.DescribeLogDirsRequest {
	hosted := map[string][]int32{}
	for _, p := range partitions {
		if slices.Contains(m.Topics[p.Topic].Partitions[p.Number].Replicas, node) {
			hosted[p.Topic] = append(hosted[p.Topic], p.Number)
		}
	}
	q := kmsg.NewPtrDescribeLogDirsRequest()
	for topic, numbers := range hosted {
		q.Topics = append(q.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: numbers})
	}
	return q
}
