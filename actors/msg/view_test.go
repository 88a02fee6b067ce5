package msg

import (
	"errors"
	"testing"
	"time"
)

type leaseUntil time.Time

func (l leaseUntil) Until() time.Time { return time.Time(l) }
func (leaseUntil) Moves() bool        { return false }

func TestOnlyALeaderWithALeaseAndAUsableLogServes(t *testing.T) {
	now := time.Unix(1000, 0)
	for name, test := range map[string]struct {
		state         State
		leads, serves bool
	}{
		"only voter":  {State{Role: Leader, Leader: 1}, true, true},
		"with lease":  {State{Role: Leader, Leader: 1, Lease: leaseUntil(now.Add(1))}, true, true},
		"expired":     {State{Role: Leader, Leader: 1, Lease: leaseUntil(now)}, true, false},
		"corrupt":     {State{Role: Leader, Leader: 1, Err: errors.New("corrupt")}, true, false},
		"not settled": {State{Role: Leader, Leader: NoNode}, false, false},
		"follower":    {State{Role: Follower, Leader: 1}, false, false},
	} {
		if leads, serves := test.state.Leads(1), test.state.ServesAsLeader(1, now); leads != test.leads || serves != test.serves {
			t.Errorf("%s: got leads %v and serves %v, want %v and %v", name, leads, serves, test.leads, test.serves)
		}
	}
}
