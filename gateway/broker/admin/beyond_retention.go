package admin

import (
	"math"
	"slices"
	"sync"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

const (
	// limitsPerPartition are those of its retention, those that cover every record, and those that cover none.
	limitsPerPartition = 3
	// limitsPerRequest bounds the logs that one request opens.
	limitsPerRequest = 100 * limitsPerPartition
)

// TopicsBeyondRetention returns the topics that have records which their retention does not cover with the margin of
// kinds.AgeKeptBy, and those of which a leader has not told. Both are sorted.
func (c *Client) TopicsBeyondRetention() (beyond, unknown []string) {
	image := c.Image()
	var mu sync.Mutex
	var all sync.WaitGroup
	for leader, logs := range c.retentionLimits() {
		all.Go(func() {
			failed := leader == msg.NoNode
			for some := range slices.Chunk(logs, limitsPerRequest) {
				q := &msg.ReadHorizons{Logs: some}
				failed = failed || c.request(leader, msg.LogsName, q) != nil || len(q.Horizons) != len(some)
				mu.Lock()
				for n := 0; n < len(some); n += limitsPerPartition {
					t, exists := image.TopicByID(some[n].ID.Topic)
					exceeded, known := false, false
					if !failed {
						exceeded, known = judgeRetention(some[n], q.Horizons[n], q.Horizons[n+1], q.Horizons[n+2])
					}
					if exists && exceeded {
						beyond = append(beyond, t.Name)
					} else if exists && !known {
						unknown = append(unknown, t.Name)
					}
				}
				mu.Unlock()
			}
		})
	}
	all.Wait()
	slices.Sort(beyond)
	slices.Sort(unknown)
	beyond = slices.Compact(beyond)
	return beyond, slices.DeleteFunc(slices.Compact(unknown), func(name string) bool {
		_, known := slices.BinarySearch(beyond, name)
		return known
	})
}

// judgeRetention reports whether the records within the limits begin later than all records.
func judgeRetention(limits msg.LogLimits, retained, all, none msg.Horizon) (exceeded, known bool) {
	switch {
	case all.BySize < 0: // the node is not the leader
		return false, false
	case all.BySize == none.BySize: // an empty log stays idle, and reports no times
		return false, true
	}
	return retained.ByTime > all.ByTime || retained.BySize > all.BySize, limits.Time < 0 || retained.ByTime >= 0
}

// retentionLimits returns the limitsPerPartition of each partition that has a retention, by leader.
func (c *Client) retentionLimits() map[msg.NodeID][]msg.LogLimits {
	image, now := c.Image(), c.Clock.Now()
	byLeader := map[msg.NodeID][]msg.LogLimits{}
	for _, t := range image.Topics() {
		config := configs.Topic(c.Configs.Topic(image, t.Name))
		if t.Internal || !config.Delete || config.RetentionTime < 0 && config.RetentionBytes < 0 {
			continue
		}
		retained, all := msg.LogLimits{Time: -1, Bytes: config.RetentionBytes}, msg.LogLimits{Time: -1, Bytes: math.MaxInt64}
		if config.RetentionTime >= 0 {
			retained.Time, all.Time = max(now.UnixMilli()-kinds.AgeKeptBy(config.RetentionTime.Milliseconds()), 0), 0
		}
		for p := range t.Partitions {
			id := msg.TopicPartition{Topic: t.ID, Partition: int32(p)}
			retained.ID, all.ID = id, id
			led, _ := c.Directory.Leadership(id)
			byLeader[led.Leader] = append(byLeader[led.Leader], retained, all, msg.LogLimits{ID: id, Time: -1})
		}
	}
	return byLeader
}
