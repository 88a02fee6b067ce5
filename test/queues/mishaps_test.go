//go:build e2e

package queues

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
)

// deleteRecords deletes most of one partition, while workers have some of its records.
func (f *factory) deleteRecords(r *rand.Rand) {
	f.publish(r, 30)
	last, err := f.published[len(f.published)-1].Wait(f.t.Context())
	must(f.t, err)
	f.atAnyNode(func(c connection) (int16, error) {
		resp, err := call[*kmsg.DeleteRecordsResponse](c, 2, &kmsg.DeleteRecordsRequest{TimeoutMillis: 5000,
			Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "jobs",
				Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: last.Partition, Offset: last.Offset}}}}})
		if err != nil {
			return 0, err
		}
		return resp.Topics[0].Partitions[0].ErrorCode, nil
	})
	f.findStarts()
}

// expireRecords has retention delete a backlog.
func (f *factory) expireRecords(r *rand.Rand) {
	f.resting.Store(true)
	defer f.resting.Store(false)
	f.publish(r, 100)
	must(f.t, f.publisher.Flush(f.t.Context()))
	before := f.starts
	f.configure(setConfigs(kmsg.ConfigResourceTypeTopic, "jobs", "retention.ms", "1"))
	poll.NoError(f.t, func() error {
		f.findStarts()
		if f.starts == before {
			return fmt.Errorf("got the log starts %v, want later ones", f.starts)
		}
		return nil
	})
	f.configure(setConfigs(kmsg.ConfigResourceTypeTopic, "jobs", "retention.ms", "-1"))
}

func (f *factory) rejectLetters(rejects bool) {
	f.configure(setConfigs(kmsg.ConfigResourceTypeTopic, "dlq.jobs", "errors.deadletterqueue.group.enable", fmt.Sprint(!rejects)))
}

// findStarts notes which records are deleted.
func (f *factory) findStarts() {
	for p := range int32(partitions) {
		f.atAnyNode(func(c connection) (int16, error) {
			resp, err := call[*kmsg.ListOffsetsResponse](c, 6, &kmsg.ListOffsetsRequest{ReplicaID: -1,
				Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "jobs",
					Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: p, CurrentLeaderEpoch: -1, Timestamp: -2}}}}})
			if err != nil {
				return 0, err
			}
			got := resp.Topics[0].Partitions[0]
			for ; got.ErrorCode == 0 && f.starts[p] < got.Offset; f.starts[p]++ {
				f.deleted[place{p, f.starts[p]}] = time.Now()
			}
			return got.ErrorCode, nil
		})
	}
}
