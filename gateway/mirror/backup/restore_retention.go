package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strconv"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/wal/record"
)

// keepRecords adjusts the retention so that it deletes no restored record, and fails unless the cluster then accepts the configs.
func (p *configPlan) keepRecords(ctx context.Context) error {
	limits, err := p.limits()
	for err == nil {
		for _, l := range limits {
			if err := p.adjust(l); err != nil {
				return err
			}
		}
		p.followDefaults()
		if _, err = p.validate(ctx, p.configs); err == nil {
			return nil
		}
		if learnBound(limits, err) {
			err = nil
		}
	}
	return err
}

// limits returns the topic's retention by time and by size, with what the records need.
func (p *configPlan) limits() ([]*Limit, error) {
	age, size := &Limit{Config: RetentionTime, Allowed: math.MaxInt64}, &Limit{Config: RetentionBytes, Allowed: math.MaxInt64}
	deletes := p.config().Delete
	for _, l := range []*Limit{age, size} {
		value, err := strconv.ParseInt(p.value(l.Config), 10, 64)
		l.Value = value
		switch {
		case !deletes:
		case err != nil || !p.isOwn(l.Config) && p.backup.Inherited[l.Config] == "":
			l.Doubt = "the backup names none"
		case p.policyUnknown:
			l.Doubt = fmt.Sprintf("the original's value of %s had no effect if it was compacted", p.backup.Configs[l.Config])
		}
	}
	if !deletes {
		return []*Limit{age, size}, nil
	}
	now := clock.System().Now().UnixMilli()
	for _, part := range p.backup.Partitions {
		first, err := part.firstTimestamp(p.dir)
		if err != nil {
			return nil, err
		}
		if first >= 0 {
			age.Needed = max(age.Needed, kinds.RetentionFor(now-first))
		}
		size.Needed = max(size.Needed, part.bytes())
	}
	return []*Limit{age, size}, nil
}

// adjust changes nothing that the operator has chosen.
func (p *configPlan) adjust(l *Limit) error {
	if _, chosen := p.chosen[l.Config]; chosen {
		if l.Value >= 0 && l.Needed > l.Value {
			p.notes[l.Config] = fmt.Sprintf("warning: %s=%d will soon delete restored records: "+
				"to keep them, restore with --set %[1]s=-1", l.Config, l.Value)
		}
		return nil
	}
	value, note, err := l.Adjust()
	if value != "" && value != p.value(l.Config) {
		p.configs[l.Config] = value
		// A size that neither the backup nor the cluster names is probably unlimited anyway.
		if l.Doubt == "" || l.Config == RetentionTime || p.isOwn(l.Config) || len(p.defaults) > 0 {
			p.notes[l.Config] = note
		}
	}
	return err
}

// boundInError matches the rejection of a retention. Reading the bounds themselves would need a permission on the cluster.
var boundInError = lazyregexp.New(`invalid (retention\.\w+) for topic .* bounds of prefix (\S+) allow (?:at most |from \d+ to )?(\d+):`)

// learnBound reports whether an error names a tighter bound than a limit had.
func learnBound(limits []*Limit, rejection error) bool {
	found := boundInError.FindStringSubmatch(rejection.Error())
	if found == nil {
		return false
	}
	allowed, err := strconv.ParseInt(found[3], 10, 64)
	for _, l := range limits {
		if err == nil && l.Config == found[1] && allowed < l.Allowed {
			l.Allowed, l.Prefix = allowed, found[2]
			return true
		}
	}
	return false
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
