package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// play runs commands of TestCore, and returns the output of the last one.
func (s *coreTest) play(lines ...string) string {
	for _, line := range lines {
		cmd, args, err := datadriven.ParseLine(line)
		if err != nil {
			s.t.Fatal(err)
		}
		s.out.Reset()
		s.run(&datadriven.TestData{Cmd: cmd, CmdArgs: args})
		s.print()
	}
	return s.out.String()
}

func TestNextCoordinatorContinuesARebalanceWithTheSameMembers(t *testing.T) {
	for name, tt := range map[string]struct{ steps, want []string }{
		"one leaves": {[]string{"leave b id=b#02"}, []string{"a#01", "c#03"}},
		"two leave":  {[]string{"leave b id=b#02", "leave a id=a#01"}, []string{"c#03"}},
		"one expires": {
			[]string{"after 9s", "heartbeat a id=a#01", "heartbeat c id=c#03", "after 2s"}, []string{"a#01", "c#03"}},
		"one joins too late": {
			[]string{"join a id=a#01 rebalance=5s", "join c id=c#03 instance=c", "after 6s"}, []string{"a#01", "c#03"}},
		"one syncs too late": {
			[]string{"join a id=a#01 rebalance=5s", "join b id=b#02 rebalance=5s", "join c id=c#03 instance=c rebalance=5s",
				"sync a id=a#01 generation=2", "sync c id=c#03 generation=2", "after 6s"}, []string{"a#01", "c#03"}},
		"a new one does not know its id yet": {[]string{"join d", "leave b id=b#02"}, []string{"a#01", "c#03"}},
		"a static one restarts": {
			[]string{"join a id=a#01", "join c instance=c", "join b id=b#02"}, []string{"a#01", "b#02", "c#04"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newCoreTest(t)
			s.play("join a rebalance=5s", "join b rebalance=5s", "join c instance=c rebalance=5s", "after 5s",
				"sync a id=a#01", "sync b id=b#02", "sync c id=c#03")
			s.play(tt.steps...)
			s.play("compact")
			k := s.core.groups["g"].classic()
			var got []string
			for _, m := range k.members.list {
				got = append(got, short(m.id))
			}
			if k.state != preparing || !slices.Equal(got, tt.want) {
				t.Errorf("got %s with %v, want %s with %v", k.state, got, preparing, tt.want)
			}
		})
	}
}

func TestLargeGroupIsNotRewrittenForEachMemberThatLeaves(t *testing.T) {
	const members = 99
	s := newCoreTest(t)
	for range members {
		s.play("join m meta=" + strings.Repeat("x", 1000))
	}
	s.play("after 6s", "sync m id=m#01")
	before := len(s.log)
	for i := 1; i < members; i++ {
		s.play(fmt.Sprintf("leave m id=m#%02x", i))
	}
	s.advance(time.Second)
	s.play("reload")
	if writes, left := len(s.log)-before, s.core.groups["g"].kind.size(); writes != 2 || left != 1 {
		t.Errorf("got %d writes and %d members, want 2 and 1", writes, left)
	}
}
