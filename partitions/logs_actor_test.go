package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// leasedLog is a directory with one partition, which node 1 leads until a time. It is also that partition and its lease.
type leasedLog struct {
	msg.Directory
	msg.Target
	until time.Time
}

type leasedView struct {
	msg.View
	lease msg.Lease
}

func (l leasedLog) Partition(msg.TopicPartition) (msg.Partition, bool) { return l, true }
func (l leasedLog) View() msg.View                                     { return leasedView{lease: l} }
func (l leasedLog) Until() time.Time                                   { return l.until }
func (leasedLog) Moves() bool                                          { return false }

func (v leasedView) State() *msg.State {
	return &msg.State{Role: msg.Leader, Leader: 1, Lease: v.lease, LogStart: 3, HighWatermark: 7}
}

// Another replica may lead by then, so the lag of groups would be computed from an end that is too low.
func TestLeaderReportsNoOffsetsAfterItsLease(t *testing.T) {
	until := time.Unix(100, 0)
	r := logReporter{node: 1, directory: leasedLog{until: until}}
	if start, end := r.offsets(msg.TopicPartition{}, until.Add(-time.Second)); start != 3 || end != 7 {
		t.Errorf("with a lease: got the offsets %d and %d, want 3 and 7", start, end)
	}
	if start, end := r.offsets(msg.TopicPartition{}, until); start != -1 || end != -1 {
		t.Errorf("after it: got the offsets %d and %d, want -1 for both", start, end)
	}
}
