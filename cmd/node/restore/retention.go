package restore

import (
	"fmt"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

const retentionConfig = "retention.ms"

// adjustRetention gives the topic the longest retention that its bounds allow, if its own exceeds that or would delete records at once.
// It changes nothing that the operator has chosen.
func (t *topicRestore) adjustRetention(chosen map[string]string) (warnings []string, _ error) {
	own, needed := t.config().RetentionTime.Milliseconds(), t.neededRetention()
	if t.config().RetentionTime < 0 {
		own = math.MaxInt64
	}
	longest, prefix := t.longestRetention()
	if _, isChosen := chosen[retentionConfig]; isChosen || needed <= own && own <= longest {
		return nil, nil
	}
	if needed > longest {
		return nil, msg.Errorf(kerr.PolicyViolation, "retention would delete restored records at once: they need a retention.ms above %d, "+
			"and the bounds of prefix %s allow at most %d: raise that with `troupe bounds set`, choose a name without the prefix with "+
			"--as, or give up the old records with --set retention.ms=%[3]d", needed, prefix, longest)
	}
	value, reason := "-1", "retention would delete restored records at once"
	if longest < math.MaxInt64 {
		value = strconv.FormatInt(longest, 10)
	}
	if own > longest {
		reason = "its bounds allow no more"
	}
	t.configs[retentionConfig] = value
	return []string{fmt.Sprintf("the topic gets retention.ms=%s, since %s: set it again with `troupe topic alter`", value, reason)}, nil
}

// neededRetention returns the age of the oldest object in milliseconds, or 0 if the topic deletes nothing by age.
func (t *topicRestore) neededRetention() (age int64) {
	deletes, now := t.config().Delete, t.o.Admin.Clock.Now().UnixMilli()
	for _, p := range t.point.partitions[t.source.ID] {
		if deletes && hasRecords(&p) {
			age = max(age, now-p.Remote.OldestTime)
		}
	}
	return age
}

// longestRetention returns the tightest bound with its prefix, or math.MaxInt64.
func (t *topicRestore) longestRetention() (longest int64, of string) {
	longest = math.MaxInt64
	for prefix, bounds := range configs.BoundsIn(t.o.Admin.Image().Overrides(msg.BrokerResource, "")) {
		if allowed, bounded := bounds[retentionConfig]; bounded && configs.Covers(prefix, t.name) && allowed.Max < longest {
			longest, of = allowed.Max, prefix
		}
	}
	return longest, of
}
