//troupe:norace

package repair

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// TestCore runs the scripts in testdata. A command is an event, and its output the effects and the state. Its arguments change the
// replica first, and stay in force. "new" begins with replica 1 of three on node 1, which has applied 10 entries; a tick is a second.
func TestCore(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var s script
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "new" {
				s = script{core: New(Config{Tick: time.Second, Node: 1, Metadata: d.HasArg("metadata"), Isolated: d.HasArg("isolated")})}
				s.r = Replica{Now: time.Unix(0, 7), Size: 100, Dispensable: true, Self: 1, Applied: 10}
				s.r.Helpers = []msg.NodeID{1, 2, 3}
			}
			s.out.Reset()
			s.change(t, d)
			s.run(s.event(t, d))
			return s.out.String() + "=> " + stateNames[s.core.state]
		})
	})
}

var stateNames = map[State]string{
	Voting: "voting", Stopped: "stopped", Suspended: "suspended", Resuming: "resuming", GivingUp: "giving up", Quarantined: "quarantined",
}

// script stands in for the actor.
type script struct {
	core        Core
	r           Replica
	unreachable []int
	out         strings.Builder
}

func (s *script) change(t *testing.T, d *datadriven.TestData) {
	r := &s.r
	for name, field := range map[string]any{
		"dispensable": &r.Dispensable, "alone": &r.OnlyMember, "elected": &r.Elected, "fetching": &r.Fetching, "paused": &r.FetchPaused,
		"unreachable": &s.unreachable,
	} {
		d.MaybeScanArgs(t, name, field)
	}
	var wait time.Duration
	d.MaybeScanArgs(t, "after", &wait)
	r.Now = r.Now.Add(wait)
	var corrupt []uint64
	if d.MaybeScanArgs(t, "corrupt", &corrupt) {
		r.Corrupt, r.Found = true, wal.Corruption{Last: slices.Max(corrupt), Structural: d.HasArg("structural")}
	}
	if !d.HasArg("compacted") {
		for _, index := range corrupt {
			r.Found.Holes = append(r.Found.Holes, &wal.Hole{EntryRange: wal.EntryRange{First: index, Last: index}})
		}
	}
	if d.HasArg("intact") {
		r.Corrupt, r.Found = false, wal.Corruption{}
	}
}

func (s *script) event(t *testing.T, d *datadriven.TestData) []Effect {
	c := &s.core
	arg := func(name string, value uint64) uint64 {
		d.MaybeScanArgs(t, name, &value)
		return value
	}
	switch d.Cmd {
	case "new", "open":
		s.open()
		return c.Check(s.r)
	case "replace":
		c.Replaced()
		s.r.Self, s.r.Quarantined, s.r.GivenUpTo = 4, false, 0
		s.open()
	case "move":
		c.Moved()
	case "check":
		return c.Check(s.r)
	case "round": // prints only the last one
		for range arg("times", 1) {
			s.out.Reset()
			s.run(c.RoundDue(s.r))
		}
	case "fail":
		return c.Failed(s.r)
	case "patched":
		s.r.Patched = true
		return c.Patched(s.r, s.r.Now.Add(time.Duration(arg("limit", 0))*time.Second))
	case "patch-failed":
		return c.PatchFailed(s.r)
	case "relief":
		return c.ReliefGranted(s.r, arg("member", 1), 2, d.HasArg("by-leader"))
	case "leave":
		return c.LeaveGranted(s.r, arg("member", 1))
	case "campaign":
		return c.MemberCampaigns(s.r.Now)
	case "no-space":
		return c.NoSpace(s.r, int64(arg("missing", 1)))
	case "forgot":
		return c.Forgot()
	case "durable":
		return c.VoteGivenUp(s.r)
	case "snapshot":
		fmt.Fprintln(&s.out, "accepted:", c.Accepts(arg("number", 0)))
	default:
		d.Fatalf(t, "unknown command %q", d.Cmd)
	}
	return nil
}

func (s *script) run(effects []Effect) {
	for _, e := range effects {
		if q, ok := e.(RequestEntries); ok {
			fmt.Fprintf(&s.out, "RequestEntries{From:%d First:%d}\n", q.From, q.Range.First)
			s.run(s.core.EntriesRequested(q, !slices.Contains(s.unreachable, int(q.From))))
			continue
		}
		fmt.Fprintf(&s.out, "%s%+v\n", reflect.TypeOf(e).Name(), e)
		switch e.(type) {
		case StopVoting:
			s.recoverReplica()
			s.run(s.core.VoteStopped(s.r))
		case Rejoin:
			s.open()
		case GiveUpVote:
			s.r.Quarantined, s.r.GivenUpTo = true, s.r.Self
			s.recoverReplica()
		}
	}
}

func (s *script) open() {
	s.r.Patched, s.r.Fetching = false, false
	s.core.Opened(s.r.Now)
	s.recoverReplica()
}

// recoverReplica decides as replica.New does.
func (s *script) recoverReplica() {
	r := &s.r
	r.Elected, r.Votes = false, !r.Quarantined && (!r.Corrupt || s.core.Tolerates(r.Found, r.Applied))
}
