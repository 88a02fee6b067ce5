package expand

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/budget"
)

func TestTurnsAreServedInOrderAndLeaveClientsTheirShare(t *testing.T) {
	memory := budget.New(100)
	var turns []*Turn
	var served []int
	for i := range 4 {
		turns = append(turns, NewTurn(memory, Background, func(granted func()) { granted(); served = append(served, i) }))
		if err := turns[i].Reserve(500); errors.Is(err, ErrQueued) != (i > 0) {
			t.Fatalf("turn %d: got %v, want all but the first to be queued", i, err)
		}
	}
	if client := memory.For(auth.Principal{Name: "ann"}); !client.TryGrow(50) {
		t.Error("a client got no memory, want half of the budget")
	}
	turns[1].Release() // as at the end of each step
	turns[2].Close()
	for _, i := range []int{0, 1, 3} {
		if err := turns[i].Reserve(500); err != nil {
			t.Fatalf("turn %d: got %v, want its memory", i, err)
		}
		turns[i].Release()
	}
	if !slices.Equal(served, []int{1, 3}) || memory.InUse() != 50 {
		t.Errorf("got the grants %v and %d in use, want [1 3] and the client's 50", served, memory.InUse())
	}
}

func TestTaskGivesUpOnMemoryThatIsNeverReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := budget.New(100)
		client, task := memory.For(auth.Principal{Name: "ann"}), NewTask(t.Context(), memory, Background, clock.System())
		client.GrowAtOnce(500)
		if err := task.Reserve(500); !errors.Is(err, fetch.ErrNoMemory) {
			t.Fatalf("got %v, want %v", err, fetch.ErrNoMemory)
		}
		go client.Release()
		if err := task.Reserve(300); err != nil || memory.InUse() != 300 {
			t.Errorf("after a release: got %v with %d in use, want 300", err, memory.InUse())
		}
	})
}
