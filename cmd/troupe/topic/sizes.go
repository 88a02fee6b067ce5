package topic

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Sizes returns the bytes of each topic, as the sum over the leaders of its partitions. Followers are not contacted, so a dead one
// causes no delay. A size is -1 if any part of it is unknown, and the error then gives a reason, if a request has failed.
func Sizes(ctx context.Context, admin *kadm.Client, topics kadm.TopicDetails) (map[string]int64, error) {
	type replica struct {
		topic           string
		partition, node int32
	}
	leaders := map[int32]bool{}
	topics.EachPartition(func(p kadm.PartitionDetail) { leaders[p.Leader] = true })
	delete(leaders, -1)
	var (
		requests sync.WaitGroup
		mu       sync.Mutex
		reported = map[replica]int64{}
		failure  error
	)
	for node := range leaders {
		requests.Go(func() {
			dirs, err := admin.DescribeBrokerLogDirs(ctx, node, nil)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failure = err
			}
			dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
				if !p.IsFuture {
					reported[replica{p.Topic, p.Partition, node}] = p.Size
				}
			})
		})
	}
	requests.Wait()
	sizes := map[string]int64{}
	for name, t := range topics {
		if len(t.Partitions) == 0 {
			sizes[name] = -1
		}
		for _, p := range t.Partitions {
			size, ok := reported[replica{name, p.Partition, p.Leader}]
			if !ok {
				sizes[name] = -1
				break
			}
			sizes[name] += size
		}
	}
	return sizes, failure
}
