package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	clientpattern "github.com/troupe/troupe/actors/pattern"
	"github.com/troupe/troupe/coordinator/metadata"
)

const (
	// maxPattern limits the length of a subscription pattern, maxInstructions the size of the compiled program.
	// Matching takes time proportional to text times program, and a short pattern such as (x{1000}){1000} compiles to a
	// long program.
	maxPattern      = 4096
	maxInstructions = 10_000
	// maxPatternMemory limits what compiling a pattern may allocate.
	maxPatternMemory = 16 << 20
	// matchBudget limits the matching per event, in instructions times bytes of topic names. It takes a few
	// milliseconds at worst. The remaining names are matched after matchRetryDelay, so that events of other groups come
	// in between.
	matchBudget     = 4 << 20
	matchRetryDelay = time.Millisecond
)

// patterns holds the subscription patterns of all groups by their text, and the topics that they match. Each name is
// matched only once, however often the cluster's image changes.
type patterns struct {
	known map[string]*pattern
	// used is the number of patterns that remained when unused ones were last dropped.
	used int
	// budget is what the current event may still match, see matchBudget.
	budget int
	// names are the names of the image's topics, or nil if they have not been listed yet.
	names []string
	// describable is Options.Describable.
	describable func(principal, groups, host string) func(topic string) bool
}

// viewer is what decides which topics a member may describe.
type viewer struct{ principal, groups, host string }

// maxViewers bounds the viewers for which a pattern remembers its matches.
const maxViewers = 10_000

// accessChanged notifies a coordinator that principals may describe other topics than before.
type accessChanged struct{}

func (accessChanged) Bytes() int { return 0 }

// pattern is one subscription pattern. matches is sorted, and complete except for the names in unmatched.
type pattern struct {
	re        *clientpattern.Pattern
	bytes     int // upper estimate of the memory of re
	matches   []string
	unmatched []string // names to be matched; shared, so it may only be resliced
	// visible has the part of visibleOf that each viewer may describe, and distinct each such part once.
	visible   map[viewer][]string
	distinct  [][]string
	visibleOf []string
}

// compile compiles a pattern, which has to match the whole name of a topic.
func compile(text string) (*pattern, error) {
	if len(text) > maxPattern {
		return nil, msg.Errorf(kerr.InvalidRegularExpression, "SubscribedTopicRegex has %d bytes, and may have %d.", len(text), maxPattern)
	}
	bytes, budget := 0, clientpattern.NewBudget(maxPatternMemory)
	budget.Reserve = func(n int) error { bytes += n; return nil }
	re, err := budget.CompileWhole(text)
	if err != nil {
		return nil, msg.Errorf(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %v", text, err)
	}
	if re.Instructions > maxInstructions {
		return nil, msg.Errorf(kerr.InvalidRegularExpression,
			"SubscribedTopicRegex `%s` repeats too much: it stands for more than %d steps.", text, maxInstructions)
	}
	return &pattern{re: re, bytes: bytes}, nil
}

// findPattern returns a pattern by its text, or nil if it can't be compiled. Members with such a pattern are refused,
// so that doesn't happen for members' patterns.
func (c *core) findPattern(text string) *pattern {
	p, known := c.patterns.known[text]
	if known {
		return p
	}
	p, err := compile(text)
	if err != nil {
		return nil
	}
	c.dropPatterns()
	p.unmatched = c.topicNames()
	if c.patterns.known == nil {
		c.patterns.known = map[string]*pattern{}
	}
	c.patterns.known[text] = p
	return p
}

// dropPatterns drops unused patterns once they may be more than half of all.
func (c *core) dropPatterns() {
	if len(c.patterns.known) < 2*c.patterns.used+16 {
		return
	}
	used := map[string]*pattern{}
	for _, g := range c.groups {
		for _, text := range g.kind.subscribedPatterns() {
			if p := c.patterns.known[text]; p != nil {
				used[text] = p
			}
		}
	}
	c.patterns.known, c.patterns.used = used, len(used)
}

func (c *core) topicNames() []string {
	if c.patterns.names == nil {
		topics := c.image.Topics()
		c.patterns.names = make([]string, len(topics))
		for i, t := range topics {
			c.patterns.names[i] = t.Name
		}
	}
	return c.patterns.names
}

// update updates the patterns for a new image: new topic names are to be matched, deleted ones are removed.
func (p *patterns) update(before, after *metadata.Image) {
	p.names = nil
	if len(p.known) == 0 {
		return
	}
	var added []string
	gone := false
	for old, t := range after.ChangedTopics(before) {
		if old == nil {
			added = append(added, t.Name)
		}
		gone = gone || t == nil
	}
	for _, one := range p.known {
		if gone {
			one.matches = slices.DeleteFunc(slices.Clone(one.matches),
				func(name string) bool { _, stays := after.Topic(name); return !stays })
		}
		if len(added) > 0 {
			one.unmatched = slices.Concat(one.unmatched, added)
		}
	}
}

// match continues to match names while budget allows it. It reports whether all names are matched.
func (p *pattern) match(budget *int) bool {
	if len(p.unmatched) == 0 || *budget <= 0 {
		return len(p.unmatched) == 0
	}
	matches := slices.Clone(p.matches)
	for len(p.unmatched) > 0 && *budget > 0 {
		name := p.unmatched[0]
		p.unmatched = p.unmatched[1:]
		*budget -= p.re.Instructions * (len(name) + 1)
		if p.re.MatchString(name) {
			matches = append(matches, name)
		}
	}
	slices.Sort(matches)
	p.matches = slices.Compact(matches)
	return len(p.unmatched) == 0
}

// has reports whether a topic matches, as far as names have been matched.
func (p *pattern) has(topic string) bool {
	_, matches := slices.BinarySearch(p.matches, topic)
	return matches
}

// matchesOf returns the names of the topics that a member reads because of its pattern, sorted. more is set if that has not been matched
// with all topics yet.
func (c *core) matchesOf(m *consumerMember) (names []string, more bool) {
	if m.pattern == nil {
		return nil, false
	}
	p := c.findPattern(*m.pattern)
	if p == nil {
		return nil, false
	}
	more = !p.match(&c.patterns.budget)
	return c.visibleTo(m, p), more
}

// visibleTo is describableBy for the matches of the member's pattern. Members with the same result share it, which keeps their
// subscriptions cheap to compare.
func (c *core) visibleTo(m *consumerMember, p *pattern) []string {
	if m.principal == "" {
		return p.matches
	}
	if p.visible == nil || !sameBacking(p.visibleOf, p.matches) || len(p.visible) >= maxViewers {
		p.visible, p.distinct, p.visibleOf = map[viewer][]string{}, nil, p.matches
	}
	who := viewer{m.principal, m.principalGroups, m.clientHost}
	names, known := p.visible[who]
	if !known {
		names = c.describableBy(m, p.matches)
		if i := slices.IndexFunc(p.distinct, func(other []string) bool { return slices.Equal(other, names) }); i >= 0 {
			names = p.distinct[i]
		} else {
			p.distinct = append(p.distinct, names)
		}
		p.visible[who] = names
	}
	return names
}

// describableBy returns the topics that a member may describe. Kafka filters a group's matches once, for the member whose heartbeat
// resolves them. Here each member has its own, so that none is assigned partitions that it can't see.
func (c *core) describableBy(m *consumerMember, topics []string) []string {
	if m.principal == "" || c.patterns.describable == nil {
		return topics
	}
	allowed := c.patterns.describable(m.principal, m.principalGroups, m.clientHost)
	hidden := func(topic string) bool { return !allowed(topic) }
	if !slices.ContainsFunc(topics, hidden) {
		return topics
	}
	return slices.DeleteFunc(slices.Clone(topics), hidden)
}

// forgetAccess makes each group with patterns check its topics at the next heartbeat.
func (c *core) forgetAccess() {
	for _, p := range c.patterns.known {
		p.visible = nil
	}
	for _, g := range c.groups {
		g.kind.forgetAccess()
	}
}
