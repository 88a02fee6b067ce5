package group

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// classicState is the state of a classic group. A group without members is empty. One that waits for its members to
// join again is preparing. One that waits for the leader's assignment is completing.
type classicState int8

const (
	empty classicState = iota
	preparing
	completing
	stable
)

// classicNames are Kafka's names of the states, as returned by ListGroups and DescribeGroups.
var classicNames = [...]string{empty: "Empty", preparing: "PreparingRebalance", completing: "CompletingRebalance", stable: "Stable"}

func (s classicState) String() string { return classicNames[s] }

// consumerType is the protocol type whose metadata and assignments the coordinator can read.
const consumerType = "consumer"

// classic is the kind of group that uses the classic protocol. A parked request is one that the rebalance
// answers later.
//
// The following always holds: the group is empty if and only if it has no members; supported and bytes count the
// protocols of every member; joining is the number of members with a parked join; a sync is parked only while the group
// is completing.
type classic struct {
	committing
	state classicState
	since time.Time // since when the group is in this state
	// protocolType is the members' protocol type, or "" for a group that never had members.
	protocolType string
	generation   int32
	protocol     string // chosen for the generation, or ""
	leader       string // member id, or ""; while preparing, that member may have left
	members      memberList[member]
	statics      map[string]string // instance id to member id
	supported    map[string]int    // number of members that support each protocol
	bytes        int               // size of the protocols of all members
	joining      int
	// pending maps member ids that were handed out, and not yet used to join, to the times at which they expire.
	pending map[string]time.Time
	// topics are the topics that the members subscribe to, or nil if they aren't known.
	topics map[string]bool
	// written is set if the log has a record of the group.
	written bool
	// unstored is set if members were removed or replaced since that record, and storeAt is when the next one may be written.
	unstored bool
	storeAt  time.Time
	// assignmentVoid is set if another rebalance started before the leader had sent its assignment. The members' stored
	// assignments are void then.
	assignmentVoid bool

	// These fields are used while preparing. joinBy is when members that have not joined again are removed. In the
	// first rebalance, initial is set, joinedSinceCheck is set if a member has joined since the last check, and
	// extension is the time by which the rebalance may still be extended.
	joinBy           time.Time
	initial          bool
	joinedSinceCheck bool
	extension        time.Duration
	// syncBy is when members that have not requested their assignment are removed. It is zero once all have.
	syncBy    time.Time
	startedAt time.Time // start of the rebalance, for the journal
}

// classic returns the state of a group that is known to be a classic group.
func (g *group) classic() *classic { return g.kind.(*classic) }

// member is a member of a classic group.
type member struct {
	id               string
	instance         *string
	clientID         string
	clientHost       string
	sessionTimeout   time.Duration
	rebalanceTimeout time.Duration
	protocols        []msg.GroupProtocol
	assignment       []byte
	// deadline is when the member's session expires. Members with a parked request don't expire.
	deadline time.Time
	lastSeen time.Time
	// firstJoin is set until the member's first join is answered. Such a member is removed after firstJoinTimeout, even
	// while its join is parked.
	firstJoin bool
	// unsynced is set until the member requests the generation's assignment.
	unsynced bool
	join     *msg.JoinGroup // parked, or nil
	sync     *msg.SyncGroup // parked, or nil
}

// firstJoinTimeout is how long a new member may wait for the answer to its first join. A client that has no answer by
// then has most likely disconnected and joined under another id.
const firstJoinTimeout = 5 * time.Minute

// isParked reports whether the member has a parked request, so that it need not send heartbeats.
func (m *member) isParked() bool { return m.join != nil || m.sync != nil }

// metadata returns the member's metadata for a protocol.
func (m *member) metadata(protocol string) []byte {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return p.Metadata
		}
	}
	return nil
}

// hasProtocols reports whether the member already has these protocols.
func (m *member) hasProtocols(protocols []msg.GroupProtocol) bool {
	if len(m.protocols) != len(protocols) {
		return false
	}
	for i, p := range protocols {
		if m.protocols[i].Name != p.Name || !bytes.Equal(m.protocols[i].Metadata, p.Metadata) {
			return false
		}
	}
	return true
}

// setState changes the state of a group.
func (c *core) setState(g *group, to classicState) {
	k := g.classic()
	k.state, k.since = to, c.now
}

// supports reports whether a member with these protocols can join the group.
func (k *classic) supports(protocolType string, protocols []msg.GroupProtocol) bool {
	if k.state == empty {
		return protocolType != "" && len(protocols) > 0
	}
	if protocolType != k.protocolType {
		return false
	}
	for _, p := range protocols {
		if k.supported[p.Name] == len(k.members.list) {
			return true
		}
	}
	return false
}

// count adds a member's protocols to supported and bytes, or removes them if by is -1.
func (k *classic) count(protocols []msg.GroupProtocol, by int) {
	if k.supported == nil {
		k.supported = map[string]int{}
	}
	k.bytes += by * bytesOf(protocols)
	for _, name := range protocolNames(protocols) {
		if k.supported[name] += by; k.supported[name] == 0 {
			delete(k.supported, name)
		}
	}
}

// protocolNames returns the names of protocols, sorted and without duplicates.
func protocolNames(protocols []msg.GroupProtocol) []string {
	names := make([]string, len(protocols))
	for i, p := range protocols {
		names[i] = p.Name
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// chooseProtocol chooses a protocol that all members support. It is the one that most members prefer; in a tie, the one
// that the longest-standing member prefers.
func (k *classic) chooseProtocol() string {
	votes := map[string]int{}
	for _, m := range k.members.list {
		for _, p := range m.protocols {
			if k.supported[p.Name] == len(k.members.list) {
				votes[p.Name]++
				break
			}
		}
	}
	best := ""
	for _, p := range k.members.list[0].protocols {
		if votes[p.Name] > votes[best] {
			best = p.Name
		}
	}
	// The winner is in the first member's list even without its vote, since all members support it.
	return best
}

// validate returns the member that sent a request.
func (k *classic) validate(id string, instance *string) (*member, error) {
	if instance != nil {
		known, ok := k.statics[*instance]
		if !ok {
			return nil, kerr.UnknownMemberID
		}
		if known != id {
			return nil, kerr.FencedInstanceID
		}
	}
	m := k.members.get(id)
	if m == nil {
		return nil, kerr.UnknownMemberID
	}
	return m, nil
}

// renewSession renews a member's session.
func (c *core) renewSession(g *group, m *member) {
	m.lastSeen = c.now
	m.deadline = c.now.Add(m.sessionTimeout)
	c.setAlarm(g, m.deadline)
}

// maxRebalanceTimeout returns the longest rebalance timeout of the members.
func (k *classic) maxRebalanceTimeout() time.Duration {
	var longest time.Duration
	for _, m := range k.members.list {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

func (k *classic) deadline() time.Time {
	var first time.Time
	consider := func(t time.Time) {
		if !t.IsZero() && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	consider(k.joinBy)
	consider(k.syncBy)
	if k.unstored {
		consider(k.storeAt)
	}
	for _, m := range k.members.list {
		if m.firstJoin || !m.isParked() {
			consider(m.deadline)
		}
	}
	for _, t := range k.pending {
		consider(t)
	}
	return first
}
