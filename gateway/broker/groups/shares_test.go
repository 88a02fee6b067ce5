package groups

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/model"
)

const throttled = "THROTTLING_QUOTA_EXCEEDED"

// A node accepts only a limited number of a principal's members. The client of a refused one gets an error, and can join after
// another member has left.
func TestSessionsAreLimited(t *testing.T) {
	w := newTestNode(t, 2)
	for i, c := range []struct{ user, want string }{{"ann", ""}, {"ann", ""}, {"ann", throttled}} {
		w.expect(c.user, model.VerbPull, fmt.Sprintf(`{"member":"m%d","topics":["t"]}`, i), c.want)
	}
	w.expect("ann", model.VerbPull, `{"member":"m0"}`, "")
	w.request(model.VerbLeave, `{"member":"m0"}`)
	w.expectEpochs("m0", -1)
	w.awaitMembers(1)
	w.expect("ann", model.VerbPull, `{"member":"m2","topics":["t"]}`, "")
	w.expect("bob", model.VerbPull, `{"member":"m3","topics":["t"]}`, "")
	w.awaitMembers(3)
}

func TestMemberThatKeepsMoreThanItsShareLeaves(t *testing.T) {
	w := newTestNode(t, 2)
	others := w.groups.o.Decoder.Held.For(auth.User("ann"))
	others.TryGrow(expand.MaxHeldBytes)
	body := `{"member":"%s","topics":["t"],"wait_ms":%d,"client":"` + strings.Repeat("x", 2*uncountedBytes) + `"}`
	w.expect("ann", model.VerbPull, fmt.Sprintf(body, "a", 60_000), throttled)
	w.expect("bob", model.VerbPull, fmt.Sprintf(body, "b", 0), "")
}

// Requests that wait for a moving coordinator are limited in size.
func TestWaitingCommitsAreLimited(t *testing.T) {
	w := newTestNode(t, 1)
	w.refused = math.MaxInt
	large := strings.Repeat("m", maxRetryingBytes/100)
	for n := range 150 {
		commit := w.serve("ann", model.VerbCommit, &model.CommitRequest{Offsets: []model.Position{{Topic: "t", Metadata: large}}})
		if n >= 100 && w.next(commit).name() != throttled {
			t.Fatalf("commit %d: got no error %s, want it", n, throttled)
		}
	}
	w.clock.Advance(coordinatorTimeout)
	w.await("all memory is released", func() bool { return w.groups.queued.InUse()+w.groups.retrying.InUse() == 0 })
}

// The JSON of these offsets has 3 KB.
func TestQueuedRequestsCountWithTheirDecodedSize(t *testing.T) {
	w := newTestNode(t, 1)
	w.block(2 * MaxQueuedBytes)
	offsets := make([]model.Position, 1000)
	for range MaxQueuedBytes / (64 * len(offsets)) {
		if commit := w.serve("ann", model.VerbCommit, &model.CommitRequest{Member: "a", Offsets: offsets}); len(commit) > 0 {
			if got := (<-commit).name(); got != throttled {
				t.Errorf("got error %q, want %s", got, throttled)
			}
			return
		}
	}
	t.Errorf("got all requests queued, want at most %d bytes", MaxQueuedBytes)
}
