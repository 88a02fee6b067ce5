package groupclient

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

var ann = &auth.Client{Principal: auth.User("ann")}

// withLog returns a member on a node with 1 MiB of memory, whose pulls get records of these sizes, a delivery each.
func withLog(t *testing.T, sizes ...int) (*Member, *Options, context.Context) {
	c := New(Options{Memory: budget.New(1 << 20), Clock: clock.NewVirtual(time.UnixMilli(1)),
		Random: strings.NewReader(strings.Repeat("x", 16))})
	c.o.Serve = func(r *groups.Request) {
		from := 0
		if after := r.Body.(*model.PullRequest).After; after != nil {
			from = int(*after)
		}
		for i := from; i < len(sizes); i++ {
			b := record.BuildTimed([]record.Record{{Value: make([]byte, sizes[i])}})
			b.Stamp(int64(i), 1)
			r.Out.NewSender().Send(member.Deliver{Subject: r.Reply, Number: int64(i + 1), Run: msg.Run{Offset: int64(i), Bytes: b}}, false)
			clear(b) // it is valid only during the call
		}
		respond(r, &model.Status{Member: "m", Delivery: int64(len(sizes)), Messages: len(sizes) - from})
	}
	m, err := c.NewMember("g")
	if err != nil {
		t.Fatal(err)
	}
	reserved := c.o.Memory.For(ann.Principal)
	return m, &c.o, budget.NewContext(t.Context(), &reserved)
}

func respond(r *groups.Request, body any) { r.Out.Respond(r.Reply, model.StatusEnd, body, nil) }

// pullOffsets returns the offsets of a pull, whose client has received them or not.
func pullOffsets(ctx context.Context, m *Member, received bool) (all []int64, err error) {
	err = m.Pull(ctx, ann, model.PullRequest{}, func(records fetch.Records) bool {
		return records(func(r *fetch.Record) bool { all = append(all, r.Offset); return true }) == nil && received
	})
	return all, err
}

// A principal's share is 512 KiB. So the second record does not fit behind the first, and the third not at all.
func TestDeliveriesWithoutMemoryAreRequestedAgain(t *testing.T) {
	want := []int{300 << 10, 301 << 10, 900 << 10, 7}
	m, o, ctx := withLog(t, want...)
	var got []int
	var err error
	for tries := 0; err == nil && len(got) < len(want) && tries < len(want); tries++ {
		err = m.Pull(ctx, ann, model.PullRequest{}, func(records fetch.Records) bool {
			return records(func(r *fetch.Record) bool {
				if got = append(got, len(r.Value)); o.Memory.InUse() < len(r.Value) {
					t.Errorf("got %d bytes reserved, want at least the record's %d", o.Memory.InUse(), len(r.Value))
				}
				return true
			}) == nil
		})
	}
	if err != nil || !slices.Equal(got, want) || o.Memory.InUse() != 0 {
		t.Errorf("got %v, error %v and %d bytes in use; want %v, none and 0", got, err, o.Memory.InUse(), want)
	}
}

// The batch exceeds the share, so the request has the overdraft when it pulls again, and the session gets no memory of its own.
func TestPullLendsItsMemoryForALargeFrame(t *testing.T) {
	m, o, ctx := withLog(t, 900<<10)
	serve := o.Serve
	o.Serve = func(r *groups.Request) {
		frame := o.Memory.For(ann.Principal)
		defer frame.Release()
		if r.Lent != nil && r.Lent.ReserveFrame(5<<20) || r.Lent == nil && frame.GrowAtOnce(5<<20) {
			serve(r)
			return
		}
		respond(r, &model.Status{Member: "m"})
	}
	if got, err := pullOffsets(ctx, m, true); err != nil || len(got) != 1 || o.Memory.InUse() != 0 {
		t.Errorf("got offsets %v, error %v and %d bytes in use; want one, none and 0", got, err, o.Memory.InUse())
	}
}

func TestRepeatedPullOutwaitsTheTransferOfALargeBatch(t *testing.T) {
	m, o, ctx := withLog(t, 900<<10)
	serve := o.Serve
	o.Serve = func(r *groups.Request) {
		if r.Lent != nil && r.Body.(*model.PullRequest).WaitMillis < 2000 {
			respond(r, &model.Status{Member: "m"})
			return
		}
		serve(r)
	}
	if got, err := pullOffsets(ctx, m, true); err != nil || len(got) != 1 {
		t.Errorf("got offsets %v and error %v, want one and none", got, err)
	}
}

func TestSeekDoesNotAcknowledgeWhatTheClientHasNotReceived(t *testing.T) {
	m, o, ctx := withLog(t, 1, 2)
	serve := o.Serve
	o.Serve = func(r *groups.Request) {
		if r.Verb == model.VerbSeek {
			respond(r, &model.OffsetsAnswer{Delivery: 2})
			return
		}
		serve(r)
	}
	_, lost := pullOffsets(ctx, m, false)
	_, sought := m.Seek(ctx, ann, []model.SeekPosition{{Topic: "another"}})
	if got, err := pullOffsets(ctx, m, true); cmp.Or(lost, sought, err) != nil || !slices.Equal(got, []int64{0, 1}) {
		t.Errorf("got offsets %v and error %v, want 0 and 1 again", got, cmp.Or(lost, sought, err))
	}
}

func TestPullThatHasTimedOutKeepsNoLateDelivery(t *testing.T) {
	m, o, ctx := withLog(t, 100)
	serve := o.Serve
	var late *groups.Request
	o.Serve = func(r *groups.Request) {
		late = r
		o.Clock.(*clock.Virtual).Advance(pullGrace)
	}
	_, err := pullOffsets(ctx, m, true)
	if serve(late); !errors.Is(err, kerr.RequestTimedOut) || o.Memory.InUse() != 0 {
		t.Errorf("got error %v and %d bytes in use, want REQUEST_TIMED_OUT and 0", err, o.Memory.InUse())
	}
}
