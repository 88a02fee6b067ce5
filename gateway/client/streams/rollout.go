package streams

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// In a rolling deployment, instances of two topologies run at once. If they shared the tasks, some partitions would be processed without
// a step, or by nobody. So an instance names its topology in the client id of its member, which every broker lists, and starts tasks only
// after it has seen, as a member, that no other topology has any. Of two members, the later one always sees the earlier.
//
// A new instance therefore waits outside the group. If two topologies have joined nevertheless, the members with the greater id leave,
// and the others start no task until then. A member without an id, as those of release 0.9.0 are, never leaves. Only its topics tell
// whether it has the same topology.

const (
	topologyMarker = "#topology-"
	// addressSeparator is between the application's name and the instance's address, in the client id.
	addressSeparator = "@"
	// membersEvery is how often an instance that can't work looks at the members.
	membersEvery = 500 * time.Millisecond
)

var topologyInName = regexp.MustCompile(topologyMarker + "([0-9a-f]{8})")

// errWaited ends a session that has waited for other instances. The next one finds the topics and offsets as they have left them.
var errWaited = errors.New("the instances of another topology have left")

// id is the same for topologies with the same inputs, internal topics and kinds of state, if they form the same tasks.
func (t *Topology) id() string {
	parts := map[*source]string{} // the least topic of each
	for _, in := range t.sources {
		parts[in.root()] = min(cmp.Or(parts[in.root()], in.topic), in.topic)
	}
	lines := []string{fmt.Sprint(t.needsWatermarks)}
	for _, in := range t.sources {
		lines = append(lines, in.topic+" "+parts[in.root()])
	}
	for _, spec := range t.stores {
		lines = append(lines, spec.topic+" "+spec.kind)
	}
	slices.Sort(lines)
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(strings.Join(lines, "\n"))))
}

func (s *session) memberName() string {
	if s.address == "" {
		return clientinternal.ClientName(s.app.client) + topologyMarker + s.topology.id()
	}
	return s.topology.name + topologyMarker + s.topology.id() + addressSeparator + s.address
}

// addressOf returns the Address of an instance.
func (t *Topology) addressOf(m client.MemberInfo) (address string, found bool) {
	return strings.CutPrefix(topologyInName.ReplaceAllString(m.ClientID, ""), t.name+addressSeparator)
}

// rivals are the members of a group that have, or may have, another topology.
type rivals struct {
	names []string
	// prevail is set if one of them is known to stay.
	prevail bool
}

func (r rivals) String() string {
	return "the instances of another topology to leave the group: " + strings.Join(r.names, ", ")
}

func (t *Topology) rivalsIn(group client.GroupInfo) (r rivals) {
	own := t.id()
	for _, m := range group.Members {
		match := topologyInName.FindStringSubmatch(m.ClientID)
		switch {
		case match != nil && match[1] == own:
			continue
		case match != nil:
			r.prevail = r.prevail || match[1] < own
		case t.readsOtherTopics(m):
			r.prevail = true
		case len(m.Topics) > 0 || group.State == "Stable": // a rebalance hides the topics
			continue
		}
		r.names = append(r.names, fmt.Sprintf("%q on %s", m.ClientID, m.Host))
	}
	return r
}

func (t *Topology) readsOtherTopics(m client.MemberInfo) bool {
	if len(m.Topics) > 0 {
		return len(m.Topics) != len(t.sources) || slices.ContainsFunc(m.Topics, func(topic string) bool { return !t.hasSource(topic) })
	}
	return slices.ContainsFunc(m.Assigned, func(tp client.TopicPartition) bool { return !t.hasSource(tp.Topic) })
}

// describeGroup takes a group that does not exist for an empty one.
func (s *session) describeGroup() (client.GroupInfo, error) {
	group, err := s.app.client.Admin().Group(s.base, s.topology.name)
	if err != nil && !errors.Is(err, client.ErrUnknownGroup) {
		return group, sendError{err}
	}
	return group, nil
}

// awaitTurn checks the topology, and returns nil if the instance may join at once.
func (s *session) awaitTurn() error {
	group, err := s.describeGroup()
	if err == nil {
		err = s.preflight(group)
	}
	if err != nil {
		return err
	}
	s.app.setReady(true)
	defer s.showRivals(rivals{})
	for waited := false; ; waited = true {
		others := s.topology.rivalsIn(group)
		switch {
		case others.names == nil && waited:
			return errWaited
		case others.names == nil:
			return nil
		}
		s.now = time.Now()
		s.showRivals(others)
		if !clock.Sleep(s.base, clock.System(), membersEvery) {
			return s.base.Err()
		}
		if group, err = s.describeGroup(); err != nil {
			return err
		}
	}
}

// checkMembers ends the session if another topology prevails. It looks after each rebalance, and now and then for one that has changed
// nothing here.
func (s *session) checkMembers() error {
	every := maintainEvery
	if s.rivals.names != nil || len(s.tasks) == 0 {
		every = membersEvery
	}
	if s.now.Sub(s.sawMembers) < every {
		return nil
	}
	group, err := s.describeGroup()
	if err != nil {
		return err
	}
	s.sawMembers = s.now
	s.showRivals(s.topology.rivalsIn(group))
	if !s.rivals.prevail {
		return nil
	}
	if err := s.commit(); err != nil {
		return err
	}
	return sendError{fmt.Errorf("waiting for %v", s.rivals)}
}

// showRivals tells the log when a wait begins, and then once a minute.
func (s *session) showRivals(now rivals) {
	s.rivals = now
	if now.names == nil {
		s.app.setWaitsFor("")
		s.loggedRivals = time.Time{}
		return
	}
	s.app.setWaitsFor(now.String())
	if s.now.Sub(s.loggedRivals) >= longWait {
		s.loggedRivals = s.now
		s.lossLog.Info("the instance processes nothing yet", "waits_for", now.String())
	}
}
