package member

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
)

func TestSeekCanAskForOnlyLaterLosses(t *testing.T) {
	now, moved, other := time.UnixMilli(1), Place{"t", 0}, Place{"t", 1}
	m := New(now, "g", "a", "host")
	m.partitions, m.lost = []*partition{{place: moved}}, []Place{moved, other} // it was lost, and has returned
	to := []model.SeekPosition{{Topic: "t", Start: model.Start{Offset: new(int64(7))}}}
	if m.Seek(now, &model.SeekRequest{Positions: to, OnlyLaterLosses: true}, ""); !slices.Equal(m.lost, []Place{other}) {
		t.Errorf("got the lost partitions %v, want only %v", m.lost, other)
	}
	if m.loseAll(); !slices.Contains(m.lost, moved) {
		t.Errorf("after another loss: got %v, want %v among them", m.lost, moved)
	}
}
