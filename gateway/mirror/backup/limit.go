package backup

import (
	"fmt"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// The configs by which retention deletes records.
const RetentionTime, RetentionBytes = "retention.ms", "retention.bytes"

// Limit is the retention by time or by size of a topic that is restored, from a backup or from a restore point.
type Limit struct {
	Config string
	// Value is that of the original, and negative if it is unlimited. It does not count if Doubt gives a reason.
	Value int64
	Doubt string
	// Needed is the least value that keeps all restored records, for a time with the margin of kinds.RetentionFor.
	Needed int64
	// Allowed is the greatest value within the bounds of Prefix, or math.MaxInt64.
	Allowed int64
	Prefix  string
}

// Adjust returns the most that the bounds allow, with a note for the operator, if the original's value is unknown, exceeds the bounds or
// would soon delete records. Otherwise the value is "". It fails if the bounds allow too little.
func (l *Limit) Adjust() (value, note string, _ error) {
	own := l.Value
	if own < 0 {
		own = math.MaxInt64
	}
	var reason string
	switch {
	case l.Needed > l.Allowed:
		return "", "", msg.Errorf(kerr.PolicyViolation, "retention would soon delete restored records: they need a %s above %d, and "+
			"the bounds of prefix %s allow at most %d: raise that with `troupe bounds set`, choose a name without the prefix with --as, "+
			"or give up the old records with --set %[1]s=%[4]d", l.Config, l.Needed, l.Prefix, l.Allowed)
	case l.Doubt != "":
		reason = l.Doubt
	case own > l.Allowed:
		reason = "its bounds allow no more"
	case l.Needed > own:
		reason = "retention would soon delete restored records"
	default:
		return "", "", nil
	}
	value = "-1"
	if l.Allowed < math.MaxInt64 {
		value = strconv.FormatInt(l.Allowed, 10)
	}
	return value, fmt.Sprintf("the topic gets %s=%s, since %s: set it again with `troupe topic alter`", l.Config, value, reason), nil
}
