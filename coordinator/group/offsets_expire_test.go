package group

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/coordinator/statelog/fakelog"
)

// The partition has been idle for longer than the retention when the group becomes empty.
func TestRetentionCountsFromWhenTheGroupBecameEmpty(t *testing.T) {
	const retention = 7 * 24 * time.Hour
	leaveConsumer := []string{"consume a topics=(in)", "consume a epoch=-1"}
	for name, becomeEmpty := range map[string]func(*application){
		"a consumer leaves":            func(a *application) { a.play(leaveConsumer...) },
		"a consumer's session expires": func(a *application) { a.play("consume a topics=(in)", "after 1m") },
		"a static consumer stays away": func(a *application) {
			a.play("consume a topics=(in) instance=i", "consume a epoch=-2 instance=i", "after 1m")
		},
		"a streams thread leaves": func(a *application) {
			m := a.start("m", "a")
			a.beat(m)
			a.leave(m)
		},
		"a streams thread's session expires": func(a *application) {
			a.beat(a.start("m", "a"))
			a.advance(time.Minute)
		},
	} {
		for _, failover := range []bool{false, true} {
			a := newApplication(t, 0)
			a.commitLongAgo(2 * retention)
			becomeEmpty(a)
			a.advance(retention / 2)
			if failover {
				a.reload(fakelog.Compacted(a.log))
			}
			a.advance(retention/2 - time.Hour)
			before := a.hasOffset()
			a.advance(2 * time.Hour)
			if after := a.hasOffset(); !before || after {
				t.Errorf("%s, failover %t: got an offset %t an hour before the retention ends, and %t an hour after; want true and false",
					name, failover, before, after)
			}
		}
	}
}

func TestOffsetsOfAnEmptyGroupOutlastTheHandshakeOfAnotherProtocol(t *testing.T) {
	a := newApplication(t, 0)
	a.commitLongAgo(14 * 24 * time.Hour)
	a.play("consume a topics=(in)", "consume a epoch=-1", "join b topics=(in) shake", "after 1h")
	if !a.hasOffset() {
		t.Error("got no offset an hour after the last member has left, want it kept")
	}
}

func TestCommitToAnEmptyConsumerGroupBeginsTheRetentionAgain(t *testing.T) {
	a := newApplication(t, 0)
	a.play("consume a topics=(in)", "consume a epoch=-1", "after 100h", "commit x in/0=5", "after 100h")
	if !a.hasOffset() {
		t.Error("got no offset 100 hours after its commit, want it kept for 168")
	}
}

// commitLongAgo commits an offset, and lets time pass without a check for expired offsets.
func (s *coreTest) commitLongAgo(d time.Duration) {
	s.play("commit x in/0=5")
	s.now = s.now.Add(d)
	s.core.nextExpiry = s.now.Add(time.Second)
}

func (s *coreTest) hasOffset() bool { return strings.Contains(s.play("fetch x in/0"), "in/0=5") }
