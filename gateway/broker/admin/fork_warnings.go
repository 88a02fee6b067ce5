package admin

import (
	"fmt"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// warnOfCopiedSource returns what a fork may lack because its source is a restored or imported topic. Such a topic has its records
// without their transactions. It has the gaps that compaction has left in the original, but not what has replaced the missing records.
func (c *Client) warnOfCopiedSource(image *metadata.Image, source *metadata.Topic, q *ForkTopic) []string {
	config := configs.Topic(c.Configs.Topic(image, source.Name))
	origin := image.Overrides(msg.TopicResource, source.Name)["import.source"]
	flaws := "may have part of a transaction"
	if config.Compact {
		flaws += ", and lacks the keys whose values of that time were compacted in the original"
	}
	switch {
	case origin == "backup": // the last step of a restore
		return nil
	case config.Linked:
		return []string{fmt.Sprintf("%s is the copy of a cluster link, so the fork may have part of a transaction, and may lack keys if "+
			"the original is compacted", source.Name)}
	case origin != "" && config.StoredBatches:
		return []string{fmt.Sprintf("the import of %s is not finished, so the fork may have part of a transaction, and may lack keys if "+
			"the original is compacted; fork it after `troupe import --finish`", source.Name)}
	case q.atPresent():
		return nil
	case origin != "":
		return []string{fmt.Sprintf("%s was imported: at a point before the end of the import, the fork %s", source.Name, flaws)}
	case !config.Compact: // a restored topic can't be told from a fork, which has its transactions, so only the restore says that
		return nil
	}
	for p, end := range q.Ends {
		if copied := source.Partitions[p].Beginning.End; end != -1 && end < copied {
			return []string{fmt.Sprintf("partition %d of %s began as a copy, up to offset %d: if its records were restored or imported, a "+
				"fork at offset %d %s", p, source.Name, copied, end, flaws)}
		}
	}
	return nil
}

// warnOfDelays names the delayed delivery that a fork does not take part in.
func warnOfDelays(image *metadata.Image, q *ForkTopic) []string {
	if !configs.UsesDelays(image.Overrides(msg.TopicResource, q.Source)) || configs.UsesDelays(q.Configs) {
		return nil
	}
	return []string{fmt.Sprintf("the fork is without the %s of %s: %s", kinds.Delays.Name, q.Source, kinds.Delays.In(kinds.Fork).Note)}
}
