package partitions

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestAcknowledgementsOfARoundShareAFrame(t *testing.T) {
	l := newRecordedLinks()
	var later []func()
	p := NewPeersWithRunner(l, func() *Host { return nil }, func(f func()) { later = append(later, f) })
	p.busy = func() bool { return true }
	for range 20 {
		p.Send(7, wireID, []*raftpb.Message{{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(1)), From: new(uint64(2))}})
	}
	for _, f := range later {
		f()
	}
	if len(l.sent) != 1 || len(later) != 1 {
		t.Fatalf("got %d frames from %d goroutines, want one of each", len(l.sent), len(later))
	}
	if got := len(messagesOf(t, l.sent[0])); got != 20 {
		t.Errorf("got %d acknowledgements in the frame, want 20", got)
	}
}
