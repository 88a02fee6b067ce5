package restore

import (
	"math"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/backup"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// adjustRetention gives the topic the longest retention that its bounds allow, if its own exceeds that or would soon delete records.
// It changes nothing that the operator has chosen.
func (t *topicRestore) adjustRetention(chosen map[string]string) (warnings []string, _ error) {
	for _, l := range t.limits() {
		if _, isChosen := chosen[l.Config]; isChosen {
			continue
		}
		l.Allowed, l.Prefix = t.tightestBound(l.Config)
		value, note, err := l.Adjust()
		if err != nil {
			return nil, err
		}
		if value != "" {
			t.configs[l.Config], warnings = value, append(warnings, note)
		}
	}
	return warnings, nil
}

// limits returns the topic's retention by time and by size, with what the records need.
func (t *topicRestore) limits() []backup.Limit {
	config, now := t.config(), t.o.Admin.Clock.Now().UnixMilli()
	age := backup.Limit{Config: backup.RetentionTime, Value: config.RetentionTime.Milliseconds()}
	size := backup.Limit{Config: backup.RetentionBytes, Value: config.RetentionBytes}
	if config.RetentionTime < 0 {
		age.Value = -1
	}
	for _, p := range t.point.partitions[t.source.ID] {
		if config.Delete && hasRecords(&p) {
			age.Needed = max(age.Needed, kinds.RetentionFor(now-p.Remote.OldestTime))
			size.Needed = max(size.Needed, p.Remote.Bytes)
		}
	}
	return []backup.Limit{age, size}
}

// tightestBound returns the greatest value that the topic may have for a config, with the prefix of that bound, or math.MaxInt64.
func (t *topicRestore) tightestBound(config string) (most int64, of string) {
	most = math.MaxInt64
	for prefix, bounds := range configs.BoundsIn(t.o.Admin.Image().Overrides(msg.BrokerResource, "")) {
		if allowed, bounded := bounds[config]; bounded && configs.Covers(prefix, t.name) && allowed.Max < most {
			most, of = allowed.Max, prefix
		}
	}
	return most, of
}
