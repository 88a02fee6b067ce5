package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// maxGroupMemory limits all that one group keeps, unless max.group.memory.per.coordinator is higher.
const maxGroupMemory = 128 << 20

// What things take beside their names and metadata, in bytes.
const (
	groupOverhead     = 10 << 10 // most of it is the history of its lag
	memberOverhead    = 1 << 10
	entryOverhead     = 96 // of a name in a map
	eventOverhead     = 128
	topicOverhead     = 768 // of the map that holds a topic's offsets
	partitionOverhead = 200 // for an offset with its commit rate, or for an assigned partition with its owner and epoch
)

// remeasureDelay is how long a usage that was too high is not measured again. Measuring goes through all of the state.
const remeasureDelay = time.Second

// usage is the estimated memory of a group, or of all groups. Only growth is added to it, so that no removal can be forgotten.
// It is measured when it seems to be at its limit, and after much growth, since a subscription can take more than its request.
type usage struct {
	// bytes is the result of the last measurement plus grown.
	bytes, grown int
	measured     bool
	nextMeasure  time.Time
}

// hasRoom reports whether n more bytes stay within a limit.
func (u *usage) hasRoom(n, limit int, now time.Time, measure func() int) bool {
	if !u.measured || u.grown > limit/16 || u.bytes+n > limit && !now.Before(u.nextMeasure) {
		if *u = (usage{bytes: measure(), measured: true}); u.bytes+n > limit {
			u.nextMeasure = now.Add(remeasureDelay)
		}
	}
	return u.bytes+n <= limit
}

func (u *usage) add(n int) { u.bytes, u.grown = u.bytes+n, u.grown+n }

// checkMemory rejects a request that would make its group or the coordinator exceed its limit. Requests that add nothing always pass.
func (c *core) checkMemory(q request) error {
	switch q := q.(type) {
	case *msg.JoinGroup:
		return c.reserve(q.Group, c.groups[q.Group].growthByJoin(q), kerr.GroupMaxSizeReached)
	case *msg.SyncGroup:
		return c.reserve(q.Group, c.groups[q.Group].growthBySync(q), kerr.GroupMaxSizeReached)
	case *msg.HeartbeatConsumer:
		return c.reserve(q.Group, c.groups[q.Group].growthByHeartbeat(q), kerr.GroupMaxSizeReached)
	case *msg.CommitOffsets:
		return c.reserve(q.Group, c.groups[q.Group].growthByCommit(q), kerr.InvalidCommitOffsetSize)
	}
	return nil
}

// reserve counts n more bytes for a group, which need not exist, unless that exceeds a limit. code is the error for the group's own.
func (c *core) reserve(id string, n int, code *kerr.Error) error {
	if n <= 0 {
		return nil
	}
	g, exists := c.find(id)
	total := c.settings.maxMemory
	if !exists {
		// The last eighth is for the groups that exist. Their rebalances fail without room, as metadata and assignments vary in size.
		n, total = n+groupOverhead+len(id), total-total/8
	}
	if total > 0 && !c.usage.hasRoom(n, total, c.now, c.measure) {
		return msg.Errorf(kerr.PolicyViolation, "adding to group %.255q: the groups of its coordinator would take more than the %d bytes "+
			"that max.group.memory.per.coordinator allows for this; delete unused groups, or raise the limit", id, total)
	}
	hasRoom := func(s configs.StateShare, part int) bool {
		return c.usageOf(s).hasRoom(n, part, c.now, func() int { return c.measureShare(s) })
	}
	if s, exceeded := c.settings.shares.Exceeded(id, total, hasRoom); exceeded {
		return msg.Errorf(kerr.PolicyViolation, "adding to group %.255q: %s", id, s.Explain("max.group.memory.per.coordinator"))
	}
	limit := max(maxGroupMemory, c.settings.maxMemory)
	if exists && !g.usage.hasRoom(n, limit, c.now, func() int { return c.measureGroup(g) }) {
		return msg.Errorf(code, "adding to group %.255q: it would take more than %d bytes of memory; use several groups, or set "+
			"max.group.memory.per.coordinator higher than that", id, limit)
	}
	c.charge(g, n)
	for _, s := range c.settings.shares {
		if s.Covers(id) {
			c.usageOf(s).add(n)
		}
	}
	return nil
}

func (c *core) usageOf(s configs.StateShare) *usage {
	if c.shareUsage == nil {
		c.shareUsage = map[string]*usage{}
	}
	if c.shareUsage[s.Prefix] == nil {
		c.shareUsage[s.Prefix] = new(usage)
	}
	return c.shareUsage[s.Prefix]
}

// measureShare returns the memory of the groups with a prefix.
func (c *core) measureShare(s configs.StateShare) (n int) {
	for id, g := range c.groups {
		if s.Covers(id) {
			n += c.measureGroup(g)
		}
	}
	return n
}

// charge counts n more bytes without a check. The group is nil if it does not exist yet.
func (c *core) charge(g *group, n int) {
	if c.usage.add(n); g != nil {
		g.usage.add(n)
	}
}

// growthByJoin and its siblings return about how many bytes a request adds to a group, which is nil if it does not exist.
func (g *group) growthByJoin(q *msg.JoinGroup) int {
	n := len(q.ClientID) + q.Bytes()
	instance := orEmpty(q.InstanceID)
	if g != nil {
		if replaced, known := g.kind.replacedByJoin(q); known {
			return n - replaced
		}
	}
	id := max(len(q.MemberID), len(q.ClientID), len(instance)) + lengthOfUUID
	return n + memberOverhead + id + len(instance) + len(q.Group) + len(q.ProtocolType)
}

func (g *group) growthBySync(q *msg.SyncGroup) int {
	if g == nil {
		return 0
	}
	return g.kind.growthBySync(q)
}

func (g *group) growthByHeartbeat(q *msg.HeartbeatConsumer) int {
	var m *consumerMember
	if k, is := kindAs[reconciled](g); is {
		m = k.reconciler().sender(q)
	}
	n := 0
	switch {
	case q.Epoch < 0, m == nil && q.Epoch > 0:
		return 0
	case m == nil:
		m, n = &consumerMember{}, memberOverhead+len(q.Group)
	}
	n += len(q.ClientID) - len(m.clientID) + max(0, len(q.MemberID)-len(m.id))
	for _, text := range [...][2]*string{{q.InstanceID, m.instance}, {q.Rack, m.rack}, {q.Assignor, &m.assignor}} {
		if text[0] != nil {
			n += len(*text[0]) - len(orEmpty(text[1]))
		}
	}
	if q.Topics != nil {
		n += sizeOfNames(q.Topics) - sizeOfNames(m.topics)
	}
	if pattern := orEmpty(q.Regex); pattern != "" && pattern != orEmpty(m.pattern) {
		n = max(n, 0) + len(pattern) // a short one can take much, which applySubscription counts
	}
	return n
}

func (g *group) growthByCommit(q *msg.CommitOffsets) (n int) {
	if g == nil {
		g = &group{}
	}
	for i := range q.Offsets {
		o := &q.Offsets[i]
		if o.Err != nil {
			continue
		}
		at := namedPartition{o.Topic, o.Partition}
		// The first transaction at a partition will replace its committed offset, so that it adds only as much as a plain commit.
		old, replaces := g.offsets.get(at)
		if q.Transaction != nil && g.isPending(at) {
			old, replaces = g.pending[q.Transaction.Producer.ID].get(at)
		}
		if n += len(o.Metadata) - len(old.metadata); replaces {
			continue
		}
		if n += partitionOverhead; i == 0 || o.Topic != q.Offsets[i-1].Topic {
			n += topicOverhead + len(o.Topic)
		}
	}
	return n
}

// measure returns the memory of all groups.
func (c *core) measure() (n int) {
	for _, g := range c.groups {
		n += c.measureGroup(g)
	}
	return n
}

// measureGroup returns the memory of a group.
func (c *core) measureGroup(g *group) int {
	n := groupOverhead + len(g.id) + g.offsets.measure() + g.kind.size()*(memberOverhead+len(g.id))
	for _, pending := range g.pending {
		n += pending.measure()
	}
	for _, e := range g.journal.events {
		n += eventOverhead + len(e.Member) + len(e.Why)
	}
	return n + g.kind.measure(c)
}

func measurePendingIDs(pending map[string]time.Time) (n int) {
	for id := range pending {
		n += entryOverhead + len(id)
	}
	return n
}

func (o offsets) measure() (n int) {
	for topic, partitions := range o {
		n += topicOverhead + len(topic)
		for _, v := range partitions {
			n += partitionOverhead + len(v.metadata)
		}
	}
	return n
}
