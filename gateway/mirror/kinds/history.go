package kinds

import (
	"fmt"
	"math"
	"slices"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A restore, an import and a link copy records, but not their history: the records lose their transactions, and nothing says which later
// record has replaced one that compaction has removed. So the copy is only known to be a state of its original from its end on.

// HistoryStarts returns the first offset of each partition at which a topic can be cut, or math.MaxInt64 if that is unknown.
func HistoryStarts(t *metadata.Topic, overrides map[string]string, compacted bool) []int64 {
	starts := make([]int64, len(t.Partitions))
	noted, err := configs.ParseImportEnds(overrides[msg.ImportEndsConfig])
	isNoted := err == nil
	switch {
	case overrides[msg.StoredBatchesConfig] == "true", !isNoted && overrides[msg.ImportSourceConfig] != "",
		slices.Contains(noted, configs.UnknownEnd):
		return slices.Repeat([]int64{math.MaxInt64}, len(starts))
	case isNoted:
		copy(starts, noted)
	case compacted: // it may be from a restore that has noted nothing, as that of a cluster
		for p := range starts {
			starts[p] = t.Partitions[p].Beginning.End
		}
	}
	return starts
}

// IsUnfinishedCopy reports whether a link or an import writes to a topic. Its partitions advance independently, and batch by batch.
func IsUnfinishedCopy(overrides map[string]string) bool {
	source := overrides[msg.ImportSourceConfig]
	return overrides[msg.StoredBatchesConfig] == "true" && source != "" && source != msg.BackupSource
}

// DescribeUnfinishedCopy names what a fork or a backup of such a topic may lack.
func DescribeUnfinishedCopy(topic, what string) string {
	return fmt.Sprintf("a link or an import still copies to %s, so like that topic, the %s may have part of a transaction, and may lack "+
		"keys if the original is compacted", topic, what)
}

// NoteHistoryStarts adds the config that HistoryStarts reads, if the cluster knows it.
func NoteHistoryStarts(image *metadata.Image, overrides map[string]string, starts []int64) {
	if len(starts) > 0 && image.Level() >= metadata.ImportEndsLevel {
		overrides[msg.ImportEndsConfig] = configs.FormatImportEnds(starts)
	}
}
