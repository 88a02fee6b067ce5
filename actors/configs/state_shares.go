package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// SharedStateLimits are the limits on stored state that all teams draw on.
var SharedStateLimits = []string{"max.groups.per.coordinator", "max.group.memory.per.coordinator", "max.transactional.ids.per.coordinator",
	"max.schema.subjects", "max.schema.memory"}

// StateShare is how much the groups, transactional ids and subjects with a prefix may take of each of the SharedStateLimits. These have
// no owner but their name.
type StateShare struct {
	Prefix  string
	Percent int
}

// StateShares are sorted by prefix.
type StateShares []StateShare

// StateSharesIn returns the shares among the broker configs of the cluster.
func StateSharesIn(values map[string]string) StateShares { return StateSharesOf(BoundsIn(values)) }

// StateSharesOf returns the shares among the bounds of prefixes.
func StateSharesOf(bounds map[string]Bounds) (all StateShares) {
	for _, prefix := range slices.Sorted(maps.Keys(bounds)) {
		if allowed, set := bounds[prefix][ShareBound]; set {
			all = append(all, StateShare{prefix, int(allowed.Max)})
		}
	}
	return all
}

// Exceeded returns a share that covers a name, and has no room. hasRoom gets the share's part of the limit. A limit of 0 is none, and has
// no shares.
func (all StateShares) Exceeded(name string, limit int, hasRoom func(s StateShare, part int) bool) (StateShare, bool) {
	for _, s := range all {
		if part := limit/100*s.Percent + limit%100*s.Percent/100; limit > 0 && s.Covers(name) && !hasRoom(s, part) {
			return s, true
		}
	}
	return StateShare{}, false
}

// Covers reports whether a name counts against the share. The groups that a node keeps for a queue count for that queue's prefix.
func (s StateShare) Covers(name string) bool {
	for _, kept := range []string{msg.RedriveGroupPrefix, msg.DelayGroupPrefix} {
		name = strings.TrimPrefix(name, kept)
	}
	return s.Prefix == AllTopics || strings.HasPrefix(name, s.Prefix)
}

// Total returns the percentage that all prefixes together may take. A prefix within another one adds nothing.
func (all StateShares) Total() (percent int) {
	for _, s := range all {
		isWithin := func(other StateShare) bool { return other != s && other.Prefix != AllTopics && other.Covers(s.Prefix) }
		if s.Prefix != AllTopics && !slices.ContainsFunc(all, isWithin) {
			percent += s.Percent
		}
	}
	return percent
}

// CountCovered returns how many keys of a map the share covers.
func CountCovered[V any](s StateShare, byName map[string]V) (n int) {
	for name := range byName {
		if s.Covers(name) {
			n++
		}
	}
	return n
}

// Explain says that the share of a limit is used up, and what to do.
func (s StateShare) Explain(limit string) string {
	return fmt.Sprintf("the names with prefix %s have used their %d %% of %s; delete unused ones or let them expire, or have an "+
		"operator raise the limit or the bound %s", s.Prefix, s.Percent, limit, ShareBound)
}
