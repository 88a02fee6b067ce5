package group

import "testing"

func TestMemberThatWaitsForARebalanceIsNotReportedAsSilent(t *testing.T) {
	s := newCoreTest(t)
	s.play("join a", "join b", "after 6s", "sync a id=a#01", "join a id=a#01", "after 5s")
	members := s.core.groups["g"].kind.assignments(s.core)
	if a, b := members[0].lastSeen, members[1].lastSeen; !a.IsZero() || b.IsZero() {
		t.Errorf("got last heartbeats %v and %v, want one only for the second member, which has not joined again", a, b)
	}
}
