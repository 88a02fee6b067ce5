package groups

import (
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
)

const (
	window = 1000
	exempt = 32 // docs/reference/limits.md
)

var memberA = model.Membership{Member: "a", Topics: []string{"t"}}

// useUpRoom takes all of a user's share of the memory for unacknowledged deliveries.
func (w *remoteNode) useUpRoom(user string) (release func()) {
	others := w.groups.unacknowledged.For(auth.User(user))
	others.GrowUpTo(maxUnacknowledgedBytes, 0)
	return others.Release
}

func TestPullIsShorterOnlyIfItsOwnPrincipalLacksMemory(t *testing.T) {
	for greedy, want := range map[string]int32{"ann": exempt, "bob": window} {
		t.Run(greedy, func(t *testing.T) {
			w := newIdleRemoteNode(t)
			w.useUpRoom(greedy)
			w.replies.Store("pull", w.pull)
			w.post(model.VerbPull, "pull", &model.PullRequest{WaitMillis: 60_000, Batch: window, Membership: memberA})
			w.respondWith(w.nextRead(), window)
			if got := w.next(w.pull); got.err != nil {
				t.Errorf("got %v, want no error", got.err)
			}
			w.expectReleased(want)
		})
	}
}

func TestPushWaitsForMemoryAndContinuesWithoutAGap(t *testing.T) {
	w := newIdleRemoteNode(t)
	release, first := w.useUpRoom("ann"), w.clock.Now().UnixMilli()*1000
	continues := func(at int64, delivered int32) {
		t.Helper()
		read := w.nextRead()
		if read.offset != at {
			t.Fatalf("got a read at offset %d, want %d", read.offset, at)
		}
		w.respondWith(read, 2*window)
		w.expectReleased(delivered)
	}
	acknowledge := func(deliveries int64) {
		w.post(model.VerbCredit, "", &model.CreditRequest{Member: "a", Receipt: model.Receipt{After: new(first + deliveries)}})
	}
	w.post(model.VerbPush, "push", &model.PushRequest{Deliver: "d", Credit: window, Membership: memberA})
	continues(0, exempt)
	acknowledge(10)
	continues(exempt, exempt+10)
	release()
	w.await("the member's next event finds the memory", func() bool {
		w.clock.Advance(10 * time.Millisecond)
		return len(w.reads) > 0
	})
	continues(exempt+10, window+10)
	if got, want := w.groups.unacknowledged.InUse(), (window-exempt)*48; got < want {
		t.Errorf("got %d bytes reserved, want at least %d", got, want)
	}
	acknowledge(window + 10)
	w.await("acknowledged deliveries return their memory", func() bool { return w.groups.unacknowledged.InUse() == 0 })
	continues(window+10, 2*window+10)
	w.post(model.VerbLeave, "", &model.LeaveRequest{Member: "a"})
	w.await("a member that has left returns its memory", func() bool { return w.groups.unacknowledged.InUse() == 0 })
}
