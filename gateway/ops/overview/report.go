package overview

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// report is what only a node itself can tell. dirs is nil if it has not responded.
type report struct {
	dirs          *kmsg.DescribeLogDirsResponse
	openListeners []string
}

func requestReport(ctx context.Context, client *kgo.Client, id int32, topics []kmsg.DescribeLogDirsRequestTopic) report {
	node := nodeRequestor{client.Broker(int(id))}
	dirs, err := (&kmsg.DescribeLogDirsRequest{Topics: topics}).RequestWith(ctx, node)
	if err != nil {
		client.ForceMetadataRefresh() // the node may have another address by the next time
		return report{}
	}
	return report{dirs, requestOpenListeners(ctx, node, id)}
}

// addReport completes a node that is not fenced. One that denies the request has responded, and is alive.
func (v *Cluster) addReport(n *Node, r report) {
	if r.dirs == nil {
		n.State = Silent
		return
	}
	n.OpenListeners = r.openListeners
	if err := kerr.ErrorForCode(r.dirs.ErrorCode); err != nil {
		_ = v.allowed(err) // with any error, the sizes stay unknown
		return
	}
	n.Bytes = 0
	for _, dir := range r.dirs.Dirs {
		if dir.ErrorCode == kerr.KafkaStorageError.Code {
			n.OfflineDirectories = append(n.OfflineDirectories, dir.Dir)
		}
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if n.Bytes += p.Size; !p.IsFuture {
					v.Sizes[Replica{t.Topic, p.Partition, n.ID}] = p.Size
				}
			}
		}
	}
	slices.Sort(n.OfflineDirectories)
}
