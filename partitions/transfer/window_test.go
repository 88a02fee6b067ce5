package transfer

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/wal"
)

func TestWindowRequestsAcrossFiles(t *testing.T) {
	m := &wal.Manifest{Files: []wal.ManifestFile{{First: 1, Bytes: 30}, {First: 5, Bytes: 15}, {First: 9, Bytes: 10}}, StateBytes: 3}
	var w pieceWindow
	for received, want := range []string{34: "[5:4+10 5:14+1 9:0+10 0:0+3]", 56: "[0:1+2]", 58: "[]"} {
		if want == "" {
			continue
		}
		w.rewind()
		var got []string
		for file, offset, count := w.next(m, int64(received), 10); count > 0; file, offset, count = w.next(m, int64(received), 10) {
			got = append(got, fmt.Sprintf("%d:%d+%d", file, offset, count))
		}
		if fmt.Sprint(got) != want || w.inFlight != len(got) {
			t.Errorf("after %d bytes: got %v with %d in flight, want %s", received, got, w.inFlight, want)
		}
	}
}

func TestWindowsShareWhatARoundTripDelivers(t *testing.T) {
	const far, near = 100 * time.Millisecond, 5 * time.Millisecond
	for _, tt := range []struct {
		trip    time.Duration
		perTrip int
		want    []int // as one transfer after the other begins
	}{
		{far, 1, []int{piecesAhead}},
		{far, 10, []int{15, 8, 5, piecesAhead}},
		{far, 20, []int{30, 15, piecesAhead}},
		{far, 1000, []int{maxPiecesAhead, piecesAhead}},
		{near, 1000, []int{piecesAhead}},
	} {
		var s slots
		now := time.Unix(1_000_000, 0)
		for range 3 * tt.perTrip {
			now = now.Add(tt.trip / time.Duration(tt.perTrip))
			s.arrived(1, now)
		}
		var got []int
		for range tt.want {
			c := &slot{from: 1}
			s.claim(c)
			got = append(got, s.reserve(c, now, tt.trip))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%d pieces in %v: got windows of %v, want %v", tt.perTrip, tt.trip, got, tt.want)
		}
		if got := s.reserve(s.running[0], now.Add(tt.trip), tt.trip); got != piecesAhead {
			t.Errorf("after a round trip without pieces: got a window of %d, want %d", got, piecesAhead)
		}
	}
}

func TestWindowsFitIntoTheQueueOfTheLink(t *testing.T) {
	if got := (maxPiecesAhead + (maxFileTransfers-1)*piecesAhead) * pieceBytes; got >= peerlink.DefaultQueueBytes {
		t.Errorf("got up to %d bytes requested from one node, want fewer than %d", got, peerlink.DefaultQueueBytes)
	}
}

func TestEachDistantNodeHasSlotsOfItsOwn(t *testing.T) {
	for _, tt := range []struct {
		distant bool
		want    []int
	}{{false, []int{4, 0, 0, 0, 0}}, {true, []int{4, 4, 4, 4, 0}}} {
		var s slots
		got := make([]int, len(tt.want))
		for from := range msg.NodeID(len(tt.want)) {
			for range 2 * maxFileTransfers {
				if s.claim(&slot{from: from, distant: tt.distant}) {
					got[from]++
				}
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("distant: %v: got %v transfers by node, want %v", tt.distant, got, tt.want)
		}
	}
}

// wakeCounter counts what is posted to it.
type wakeCounter struct{ woken int }

func (w *wakeCounter) Post(msg.Message) error { w.woken++; return nil }

func TestEndOfFileTransferStartsTheNextAtOnce(t *testing.T) {
	f := amongNearNodes()
	all, wakes := make([]fetcher, maxFileTransfers+2), make([]wakeCounter, maxFileTransfers+2)
	for i := range all {
		all[i] = fetcher{Node: f, state: &Status{}}
		all[i].claimSlot(&wakes[i])
	}
	all[0].end(nil)
	all[maxFileTransfers].end(nil) // before it has used the slot
	if got, want := fmt.Sprint(wakes), "[{0} {0} {0} {0} {1} {1}]"; got != want {
		t.Errorf("got the wake-ups %s, want %s", got, want)
	}
}

// File transfers above maxFileTransfers wait, and the leader keeps their offers open.
func TestConcurrentFileTransfersAreLimited(t *testing.T) {
	f := amongNearNodes()
	var all []*fetcher
	for range maxFileTransfers + 1 {
		x := &fetcher{Node: f, state: &Status{Waits: true}}
		x.claimSlot(nil)
		all = append(all, x)
	}
	last := all[maxFileTransfers]
	if !all[0].running || last.running || !last.state.Waits {
		t.Fatalf("running: %v, the last one: %v", all[0].running, last.running)
	}
	all[0].end(nil)
	last.claimSlot(nil)
	if !last.running || last.state.Waits {
		t.Error("the last one does not take the place that became free")
	}
}

func amongNearNodes() *Node {
	return &Node{o: Options{RoundTrip: func(msg.NodeID) time.Duration { return 0 }}}
}

func TestRepairPassesMoves(t *testing.T) {
	for _, distant := range []bool{false, true} {
		var s slots
		for range 2 * maxFileTransfers {
			s.claim(&slot{from: 1, distant: distant})
		}
		repair := &slot{from: 1, distant: distant, repairs: true}
		atOnce := s.claim(repair)
		s.release(s.running[0])
		if atOnce == distant || !repair.runs {
			t.Errorf("distant %t: it runs at once: %t, and after one move: %t, want %t and true", distant, atOnce, repair.runs, !distant)
		}
	}
}
