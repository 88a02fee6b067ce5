package admin

import (
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// sourceHistory says at which points the source of a fork is a state that its records once had.
type sourceHistory struct {
	overrides map[string]string
	// starts are the kinds.HistoryStarts.
	starts []int64
}

func (c *Client) historyOf(image *metadata.Image, source *metadata.Topic) sourceHistory {
	overrides := image.Overrides(msg.TopicResource, source.Name)
	return sourceHistory{overrides, kinds.HistoryStarts(source, overrides, configs.Topic(c.Configs.Topic(image, source.Name)).Compact)}
}

// isStaging reports whether the fork is the last step of a restore.
func (h sourceHistory) isStaging() bool {
	return h.overrides[msg.ImportSourceConfig] == msg.BackupSource
}

// check rejects a point before the start of the history, and a copy that has none yet, unless the loss is accepted.
func (h sourceHistory) check(q *ForkTopic) (warnings []string, _ error) {
	if q.BetweenTransactions { // a prefix, to which a link copies the rest again
		return nil, nil
	}
	if kinds.IsUnfinishedCopy(h.overrides) {
		return confirmLoss(q, kinds.DescribeUnfinishedCopy(q.Source, "fork"), "fork the original")
	}
	for p, end := range q.Ends {
		if end == -1 || end >= h.starts[p] {
			continue
		}
		copied, remedy := fmt.Sprintf("partition %d began as a copy, up to offset %d", p, h.starts[p]), "choose a later point"
		if h.starts[p] == math.MaxInt64 {
			copied, remedy = "it is a copy whose end is unknown", "fork it at the present"
		}
		loss := fmt.Sprintf("%s, so a fork at offset %d may have part of a transaction, or lack keys that were compacted in the original",
			copied, end)
		return confirmLoss(q, loss, remedy)
	}
	return nil, nil
}

func confirmLoss(q *ForkTopic, loss, remedy string) (warnings []string, _ error) {
	if q.AcceptLoss {
		return []string{loss}, nil
	}
	return nil, msg.Errorf(kerr.PolicyViolation, "%s; nothing was created: %s, or confirm the loss with --accept-loss", loss, remedy)
}

// passOn notes in a fork where its history starts. A restore does that itself, and the copy of a link has none.
func (h sourceHistory) passOn(image *metadata.Image, t *msg.NewTopic, forked *ForkedTopic) {
	if h.isStaging() || slices.Max(h.starts) == 0 || t.Configs[msg.ImportEndsConfig] != nil || t.Configs[msg.StoredBatchesConfig] != nil {
		return
	}
	starts, noted := slices.Clone(h.starts), map[string]string{}
	for p := range starts {
		starts[p] = min(starts[p], forked.Partitions[p].End)
	}
	kinds.NoteHistoryStarts(image, noted, starts)
	for key, value := range noted {
		t.Configs[key] = &value
	}
}
