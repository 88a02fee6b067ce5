package importer

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Filter says what to copy. Its patterns are those of path.Match.
type Filter struct {
	// Topics selects topics. None stands for all.
	Topics, Excluded, ExcludedGroups []string
	// Skip has some of Parts.
	Skip []string
}

// Parts are what can be copied beside topics.
var Parts = []string{"groups", "acls", "quotas", "users"}

// Check returns why the filter is invalid, or nil.
func (f Filter) Check() error {
	for _, pattern := range slices.Concat(f.Topics, f.Excluded, f.ExcludedGroups) {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("invalid pattern: got %q, want one such as 'orders*'", pattern)
		}
	}
	for _, part := range f.Skip {
		if !slices.Contains(Parts, part) {
			return fmt.Errorf("--skip %s: want some of %s", part, strings.Join(Parts, ","))
		}
	}
	return nil
}

// Options returns the options that the filter amounts to.
func (f Filter) Options() Options {
	copies := func(part string) bool { return !slices.Contains(f.Skip, part) }
	return Options{Selected: f.Selects, Requested: f.Topics, ExcludesGroup: f.excludesGroup,
		Offsets: copies("groups"), ACLs: copies("acls"), Quotas: copies("quotas"), Users: copies("users")}
}

// Selects reports whether to copy a topic. Names with two underscores belong to brokers and their tools, and have to be asked for.
func (f Filter) Selects(topic string) bool {
	const reserved = "__"
	matches := func(pattern string) bool { ok, _ := path.Match(pattern, topic); return ok }
	asked := func(pattern string) bool { return strings.HasPrefix(pattern, reserved) && matches(pattern) }
	if strings.HasPrefix(topic, reserved) && !slices.ContainsFunc(f.Topics, asked) {
		return false
	}
	return (len(f.Topics) == 0 || slices.ContainsFunc(f.Topics, matches)) && !slices.ContainsFunc(f.Excluded, matches)
}

// SkipsFork reports whether a topic is the fork of a failback that the filter does not ask for. A link begins no copy of it: it has the
// whole history of a topic that both clusters have, and is deleted soon.
func (f Filter) SkipsFork(topic string) bool {
	_, isFork := msg.StemOfFork(topic)
	return isFork && !slices.ContainsFunc(f.Topics, func(pattern string) bool {
		matches, _ := path.Match(pattern, topic)
		return matches && strings.Contains(pattern, msg.ForkInfix)
	})
}

func (f Filter) excludesGroup(group string) bool {
	return slices.ContainsFunc(f.ExcludedGroups, func(pattern string) bool { return MatchesGroup(pattern, group) })
}

// MatchesGroup reports whether a pattern matches a group. Unlike in a path, * also matches the slashes in its name.
func MatchesGroup(pattern, group string) bool {
	plain := func(name string) string { return strings.ReplaceAll(name, "/", "\x00") }
	ok, _ := path.Match(plain(pattern), plain(group))
	return ok
}
