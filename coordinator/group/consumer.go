package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// consumer is the kind of group that uses the consumer protocol (KIP-848). epoch rises with every change that
// requires another assignment. target is the assignment for targetEpoch. Each member moves towards it at its own pace,
// and enters the target's epoch once it has revoked the partitions that it must give up.
//
// The following always holds: targetEpoch <= epoch; no member's epoch is above targetEpoch; no partition has two
// owners, where a member owns what it is assigned and what it has not revoked yet; owners lists exactly that.
type consumer struct {
	committing
	epoch int32
	// epochBegan is when epoch last rose, which in a group without members is when the last one left. In the log it is the timestamp of
	// the epoch's record, which every release has written.
	epochBegan time.Time
	members    memberList[consumerMember]
	statics    map[string]string // instance id to member id
	// pending maps member ids that were handed out to classic clients, and not yet used to join, to the times at which
	// they expire.
	pending map[string]time.Time

	targetEpoch int32
	target      map[string]assignment
	// nextTargetAt is the earliest time at which the next target may be computed.
	nextTargetAt time.Time
	owners       map[msg.TopicID]map[int32]string

	// onlyLost is set if the group needs another target only because members have left. uneven is set while the partitions of such
	// members are with one other. Until hurriesUntil, members use short intervals if the group is not settled (consumer_pace.go).
	onlyLost, uneven bool
	// compared is set once this coordinator has looked at the members' shares.
	compared     bool
	hurriesUntil time.Time

	// hash identifies the topics that the group read when epoch began, and their partitions.
	hash int64
	// seen is the image with which hash was last compared, or nil if it has to be compared.
	seen *metadata.Image
	// unmatched is set if a member's pattern has not been matched with all topics yet.
	unmatched bool
	times     consumerTimes
}

// consumer returns the state of a group that is known to be a consumer group, or the part that a streams group shares with one.
func (g *group) consumer() *consumer { return g.reconciled().reconciler() }

func (g *group) reconciled() reconciled { return g.kind.(reconciled) }

func (k *consumer) reconciler() *consumer { return k }
func (*consumer) unitName() string        { return "partition" }
func (*consumer) maxSize(c *core) int     { return c.settings.consumerMaxSize }

// consumerTimes are the group's timeouts, resolved from the configs of an image.
type consumerTimes struct {
	image                     *metadata.Image
	sessionTimeout, heartbeat time.Duration
}

// memberState is a member's progress towards the target.
type memberState int8

// The values are Kafka's, since they are written to the log.
const (
	memberStable     memberState = 0 // it has its assignment for its epoch
	memberUnrevoked  memberState = 1 // it has to revoke partitions first
	memberUnreleased memberState = 2 // it waits for other members to revoke partitions
)

// consumerMember is a member of a consumer group.
type consumerMember struct {
	id               string
	instance         *string
	rack             *string
	clientID         string
	clientHost       string
	topics           []string // sorted; see setTopics
	topicsHash       uint64
	pattern          *string
	assignor         string // "" if it has no preference
	rebalanceTimeout time.Duration
	// principal is that of a member with a pattern, or "" if it is not known.
	principal string
	// principalGroups are the groups that it has at its identity provider.
	principalGroups string

	// epoch is the member's epoch, or leaveStaticEpoch for a static member that has left temporarily. previous is the
	// epoch before that.
	epoch, previous int32
	state           memberState
	assigned        assignment
	revoking        assignment
	// since holds, for each partition that the member owns, the epoch in which it got it. A commit from an earlier
	// epoch is accepted for partitions that the member has had since then (KIP-1251).
	since epochs

	lastSeen time.Time
	deadline time.Time // by when the next heartbeat must arrive
	revokeBy time.Time // by when the partitions in revoking must be revoked; zero if there are none
	// checkNodeAt is zero unless the member reads over HTTP (consumer_http.go).
	checkNodeAt time.Time

	// classic is set if the member uses the classic protocol.
	classic *classicMember
	// thread is set for a member of a streams group.
	thread *thread
}

// Epochs with a special meaning. A group starts in firstEpoch, so that no member is ever in epoch 0, which clients send
// to join.
const (
	leaveEpoch       = -1
	leaveStaticEpoch = -2
	firstEpoch       = 1
)

// consumerState is the state of a consumer group.
type consumerState int8

const (
	consumerEmpty consumerState = iota
	consumerAssigning
	consumerReconciling
	consumerStable
)

var consumerNames = [...]string{consumerEmpty: "Empty", consumerAssigning: "Assigning", consumerReconciling: "Reconciling",
	consumerStable: "Stable"}

func (s consumerState) String() string { return consumerNames[s] }

func newConsumer() *consumer {
	return &consumer{
		statics: map[string]string{}, pending: map[string]time.Time{}, target: map[string]assignment{},
		owners: map[msg.TopicID]map[int32]string{},
	}
}

func (k *consumer) state() consumerState {
	switch {
	case len(k.members.list) == 0:
		return consumerEmpty
	case k.epoch > k.targetEpoch:
		return consumerAssigning
	}
	for _, m := range k.members.list {
		if m.state != memberStable || m.epoch != k.targetEpoch {
			return consumerReconciling
		}
	}
	return consumerStable
}

// validate returns the member that sent a heartbeat.
func (k *consumer) validate(id string, instance *string) (*consumerMember, error) {
	if instance != nil {
		known, ok := k.statics[*instance]
		if !ok {
			return nil, msg.Errorf(kerr.UnknownMemberID, "Instance id %s is unknown.", *instance)
		}
		if known != id {
			return nil, msg.Errorf(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, *instance,
				known)
		}
	}
	m := k.members.get(id)
	if m == nil {
		return nil, msg.Errorf(kerr.UnknownMemberID, "Member %s is not a member of the group.", id)
	}
	return m, nil
}

// static returns the member with an instance id, or nil.
func (k *consumer) static(instance string) *consumerMember { return k.members.get(k.statics[instance]) }

// sender returns the member that a heartbeat comes from or replaces, or nil. It validates nothing.
func (k *consumer) sender(q *msg.HeartbeatConsumer) *consumerMember {
	return cmp.Or(k.members.get(q.MemberID), k.static(orEmpty(q.InstanceID)))
}

// epochs holds the epochs in which partitions were assigned.
type epochs map[msg.TopicID]map[int32]int32

// of returns the epoch of a partition, or otherwise if there is none.
func (e epochs) of(t msg.TopicID, p, otherwise int32) int32 {
	if epoch, known := e[t][p]; known {
		return epoch
	}
	return otherwise
}

// has reports whether there is an epoch for all these partitions.
func (e epochs) has(all assignment) bool {
	for t, partitions := range all {
		for _, p := range partitions {
			if _, known := e[t][p]; !known {
				return false
			}
		}
	}
	return true
}

// only returns the epochs of some partitions.
func (e epochs) only(some assignment) epochs {
	out := epochs{}
	for t, partitions := range some {
		for _, p := range partitions {
			if epoch, known := e[t][p]; known {
				if out[t] == nil {
					out[t] = map[int32]int32{}
				}
				out[t][p] = epoch
			}
		}
	}
	return out
}

// setOwned sets the partitions that a member owns, and updates owners. New partitions get the member's current epoch.
func (k *consumer) setOwned(m *consumerMember, assigned, revoking assignment) {
	k.releaseOwned(m)
	since := epochs{}
	for _, a := range []assignment{assigned, revoking} {
		for t, partitions := range a {
			if since[t] == nil {
				since[t] = map[int32]int32{}
			}
			for _, p := range partitions {
				since[t][p] = m.since.of(t, p, m.epoch)
			}
		}
	}
	m.since = since
	m.assigned, m.revoking = assigned, revoking
	for _, a := range []assignment{assigned, revoking} {
		for t, partitions := range a {
			if k.owners[t] == nil {
				k.owners[t] = map[int32]string{}
			}
			for _, p := range partitions {
				k.owners[t][p] = m.id
			}
		}
	}
}

func (k *consumer) releaseOwned(m *consumerMember) {
	for _, a := range []assignment{m.assigned, m.revoking} {
		for t, partitions := range a {
			for _, p := range partitions {
				if k.owners[t][p] == m.id {
					delete(k.owners[t], p)
				}
			}
			if len(k.owners[t]) == 0 {
				delete(k.owners, t)
			}
		}
	}
}

// free reports whether no other member owns a partition.
func (k *consumer) free(m *consumerMember, t msg.TopicID, p int32) bool {
	owner, taken := k.owners[t][p]
	return !taken || owner == m.id
}

// newAssignorInput builds the input for an assignor. The members are left out if only the topics matter.
func (c *core) newAssignorInput(g *group, withMembers bool) assignorInput {
	k := g.consumer()
	k.unmatched = false
	r := lookup{c.image, sizes{}, map[[2]listID][]msg.TopicID{}}
	var q assignorInput
	racks := false
	for _, m := range k.members.list {
		racks = racks || m.rack != nil
		matched, more := c.matchesOf(m)
		k.unmatched = k.unmatched || more
		ids := r.all(m.topics, matched)
		if withMembers {
			q.members = append(q.members, subscriber{id: m.id, instance: m.instance, rack: orEmpty(m.rack), before: k.target[m.id],
				topics: ids})
		}
	}
	slices.SortFunc(q.members, func(a, b subscriber) int { return cmp.Compare(a.id, b.id) })
	if k.unmatched {
		c.setAlarm(g, c.now.Add(matchRetryDelay))
	}
	if q.topics = r.topics; racks {
		q.racks = c.racksOf(r.topics)
	}
	return q
}

// racksOf returns the racks of the topics' replicas, sorted, or nil if no node has a rack.
func (c *core) racksOf(topics sizes) map[msg.TopicID][][]string {
	rack, some := map[msg.NodeID]string{}, false
	for _, n := range c.image.Nodes() {
		rack[n.ID] = n.Rack
		some = some || n.Rack != ""
	}
	if !some {
		return nil
	}
	all := make(map[msg.TopicID][][]string, len(topics))
	for id := range topics {
		t, _ := c.image.TopicByID(id)
		all[id] = make([][]string, len(t.Partitions))
		for p := range t.Partitions {
			for _, r := range t.Partitions[p].Replicas {
				if name := rack[r.Node]; name != "" {
					all[id][p] = append(all[id][p], name)
				}
			}
			slices.Sort(all[id][p])
			all[id][p] = slices.Compact(all[id][p])
		}
	}
	return all
}

// assignorOf returns the assignor that most members prefer; in a tie, the first in alphabetical order. Without any
// preference, it is the default.
func (c *core) assignorOf(k *consumer) string {
	votes := map[string]int{}
	for _, m := range k.members.list {
		if m.assignor != "" {
			votes[m.assignor]++
		}
	}
	best := ""
	for name, n := range votes {
		if n > votes[best] || n == votes[best] && name < best {
			best = name
		}
	}
	if best == "" && len(c.settings.assignors) > 0 {
		best = c.settings.assignors[0]
	}
	if assignors[assignorName(best)] == nil {
		return "uniform"
	}
	return best
}

// timesOf returns a group's session timeout and heartbeat interval.
func (c *core) timesOf(g *group) consumerTimes {
	k := g.consumer()
	if k.times.image == c.image {
		return k.times
	}
	k.times = c.resolveTimes(g, g.kind.typeName())
	return k.times
}

// resolveTimes resolves the configs of a group that begin with a prefix.
func (c *core) resolveTimes(g *group, prefix string) consumerTimes {
	number := func(name string) time.Duration { return milliseconds(parseNumber(c.groupConfig(g, prefix+name))) }
	return consumerTimes{c.image, number(".session.timeout.ms"), number(".heartbeat.interval.ms")}
}

// groupConfig returns the value of a group's config.
func (c *core) groupConfig(g *group, name string) *string {
	layers := c.settings.layers
	layers.Own = c.image.Overrides(msg.GroupResource, g.id)
	return configs.Resolve(msg.GroupResource, name, layers).Value
}

// A large group pauses between two targets, so that ten thousand members which join at once don't cause as many
// computations, and other groups get their turn. A group with up to maxSizeWithoutPause members and partitions in total
// never pauses.
const (
	maxSizeWithoutPause = 2000
	pausePerItem        = 10 * time.Microsecond
)

// targetPause returns the pause before the next target is computed. It is longer than the computation.
func (q *assignorInput) targetPause() time.Duration {
	n := len(q.members)
	for _, size := range q.topics {
		n += size
	}
	return pauseFor(n)
}

// pauseFor returns the pause of a group with n members and partitions.
func pauseFor(n int) time.Duration {
	if n <= maxSizeWithoutPause {
		return 0
	}
	return time.Duration(n) * pausePerItem
}

func (k *consumer) deadline() time.Time {
	var first time.Time
	for _, m := range k.members.list {
		for _, t := range []time.Time{m.deadline, m.revokeBy, m.checkNodeAt} {
			if !t.IsZero() && (first.IsZero() || t.Before(first)) {
				first = t
			}
		}
	}
	return first
}
