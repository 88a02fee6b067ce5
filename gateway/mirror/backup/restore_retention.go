package backup

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/wal/record"
)

// WarnOfCleanup warns if a topic would delete records of the backup in dir at once, or hide that they were compacted. Later configs
// replace earlier ones, and a retention that none of them has counts as unlimited.
func (b *Backup) WarnOfCleanup(to io.Writer, dir string, layers ...map[string]string) error {
	own := map[string]string{"retention.ms": "-1"}
	for _, layer := range layers {
		maps.Copy(own, layer)
	}
	config, now := configs.Topic(configs.Layers{Own: own}), clock.System().Now()
	if configs.Topic(configs.Layers{Own: b.Configs}).Compact && !config.Compact {
		fmt.Fprintln(to, "warning:", kinds.LostCompaction)
	}
	if !config.Delete {
		return nil
	}
	exceeded := map[string]bool{}
	for _, p := range b.Partitions {
		first, err := p.firstTimestamp(dir)
		if err != nil {
			return err
		}
		if config.RetentionTime >= 0 && first >= 0 && now.Sub(time.UnixMilli(first)) > config.RetentionTime {
			exceeded["retention.ms"] = true
		}
		if config.RetentionBytes >= 0 && p.bytes() > config.RetentionBytes {
			exceeded["retention.bytes"] = true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(exceeded)) {
		fmt.Fprintf(to, "warning: the backup has records beyond %s=%s, which may be deleted right after the restore: to keep them, "+
			"restore with --set %[1]s=-1\n", key, own[key])
	}
	return nil
}

// firstTimestamp returns that of the first batch that has one, or -1. Retention deletes nothing behind a batch that it keeps.
func (p *Partition) firstTimestamp(dir string) (int64, error) {
	first, errFound := int64(-1), errors.New("found")
	for _, f := range p.Files {
		err := eachBatchOfFile(filepath.Join(dir, filepath.Base(f.Name)), func(b record.Batch) error {
			first = b.MaxTimestamp()
			if first >= 0 {
				return errFound
			}
			return nil
		})
		if errors.Is(err, errFound) {
			break
		} else if err != nil {
			return -1, err
		}
	}
	return first, nil
}

// effectiveConfigs returns what the cluster has reported for a new topic, its defaults included.
func effectiveConfigs(created kadm.CreateTopicResponse) map[string]string {
	values := map[string]string{}
	for key, c := range created.Configs {
		if c.Value != nil {
			values[key] = *c.Value
		}
	}
	return values
}
