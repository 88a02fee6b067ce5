package intake

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

var ann = &auth.Client{Principal: auth.User("ann")}

// withLog returns an API with 1 MiB of memory, whose fetches and pulls get records of these sizes, a run each.
func withLog(t *testing.T, sizes ...int) (*API, context.Context) {
	a := &API{o: Options{Memory: budget.New(1 << 20), Random: strings.NewReader(strings.Repeat("x", 16))}}
	respond := func(m *wire.Message, from int, status any) {
		for i := from; i < len(sizes); i++ {
			h := wire.AppendField(wire.AppendHeader(nil), protocol.OffsetHeader, strconv.Itoa(i))
			h = wire.EndHeader(wire.AppendField(h, protocol.DeliveryHeader, strconv.Itoa(i+1)))
			b := record.BuildTimed([]record.Record{{Value: make([]byte, sizes[i])}})
			binary.BigEndian.PutUint64(b, uint64(i)) // the base offset
			a.receive(&wire.Message{Subject: m.Reply, Header: h, Payload: b})
		}
		respondWith(a, m, status)
	}
	a.o.Fetch = func(m *wire.Message, _ msg.FrameMemory) {
		var q model.FetchRequest
		_ = json.Unmarshal(m.Payload, &q)
		respond(m, int(*q.Offset), model.FetchStatus{Offset: *q.Offset, Next: int64(len(sizes))})
	}
	a.o.Group = func(_ *consume.Caller, m *wire.Message) {
		var q model.PullRequest
		_ = json.Unmarshal(m.Payload, &q)
		from := 0
		if q.After != nil {
			from = int(*q.After)
		}
		respond(m, from, model.Status{Member: "m", Delivery: int64(len(sizes)), Messages: len(sizes) - from})
	}
	reserved := a.o.Memory.For(ann.Principal)
	return a, budget.NewContext(t.Context(), &reserved)
}

// A principal's share is 512 KiB. So the second record does not fit behind the first, and the third not at all.
func TestBatchesWithoutMemoryAreRequestedAgain(t *testing.T) {
	want := []int{300 << 10, 301 << 10, 900 << 10, 7}
	for name, read := range map[string]func(context.Context, *API, *Member, int64, func(*Record) bool) (next int64, err error){
		"fetch": func(ctx context.Context, a *API, _ *Member, from int64, visit func(*Record) bool) (int64, error) {
			f, err := a.Fetch(ctx, ann, "t", 0, model.FetchRequest{Start: model.Start{Offset: &from}})
			defer f.Release()
			if err == nil {
				err = f.Visit(ctx, from, func() error { return nil }, visit)
			}
			return f.Status.Next, err
		},
		"pull": func(ctx context.Context, _ *API, m *Member, _ int64, visit func(*Record) bool) (int64, error) {
			err := m.Pull(ctx, ann, model.PullRequest{}, func(records Records) bool { return records(visit) == nil })
			return *m.after, err
		},
	} {
		a, ctx := withLog(t, want...)
		m, err := a.NewMember("g")
		var got []int
		for next, tries := int64(0), 0; err == nil && int(next) < len(want) && tries < len(want); tries++ {
			next, err = read(ctx, a, m, next, func(r *Record) bool {
				if got = append(got, len(r.Value)); a.o.Memory.InUse() < len(r.Value) {
					t.Errorf("%s: got %d bytes reserved, want at least the record's %d", name, a.o.Memory.InUse(), len(r.Value))
				}
				return true
			})
		}
		if err != nil || !slices.Equal(got, want) || a.o.Memory.InUse() != 0 {
			t.Errorf("%s: got %v, error %v and %d bytes in use; want %v, none and 0", name, got, err, a.o.Memory.InUse(), want)
		}
	}
}

func TestLargeBatchWaitsForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, ctx := withLog(t, 900<<10)
		other := a.o.Memory.For(auth.User("bob"))
		other.Grow(nil, 2<<20)
		f, err := a.Fetch(ctx, ann, "t", 0, model.FetchRequest{Start: model.Start{Offset: new(int64)}})
		defer f.Release()
		if _, found := f.First(); err != nil || !found {
			t.Fatalf("got error %v and a batch: %v, want one", err, found)
		}
		visited := make(chan bool, 1)
		go func() {
			_ = f.Visit(ctx, 0, func() error { return nil }, func(*Record) bool { visited <- true; return true })
		}()
		if synctest.Wait(); a.o.Memory.Waiting() != 1 {
			t.Errorf("got %d waiting requests, want 1", a.o.Memory.Waiting())
		}
		other.Release()
		<-visited
		synctest.Wait()
	})
}

// The batch exceeds the share, so the request has the overdraft when it fetches again.
func TestFetchWaitsForTheMemoryOfALargeFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, ctx := withLog(t, 900<<10)
		serve, other := a.o.Fetch, a.o.Memory.For(auth.User("bob"))
		other.Grow(nil, 2<<20)
		a.o.Clock = clock.System()
		a.o.Fetch = func(m *wire.Message, lent msg.FrameMemory) {
			frame := a.o.Memory.For(ann.Principal)
			defer frame.Release()
			if lent != nil && lent.ReserveFrame(5<<20) || lent == nil && frame.GrowAtOnce(5<<20) {
				serve(m, nil)
				return
			}
			other.Release()
			h := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.StatusHeader, protocol.StatusEnd))
			failure := model.ErrorOf(msg.Errorf(kerr.ThrottlingQuotaExceeded, consume.NoMemory))
			a.receive(&wire.Message{Subject: m.Reply, Header: h, Payload: protocol.ErrorPayload(failure)})
		}
		f, err := a.Fetch(ctx, ann, "t", 0, model.FetchRequest{Start: model.Start{Offset: new(int64)}})
		records := 0
		if err == nil {
			err = f.Visit(ctx, 0, func() error { return nil }, func(*Record) bool { records++; return true })
		}
		if f.Release(); err != nil || records != 1 || a.o.Memory.InUse() != 0 {
			t.Errorf("got %d records, error %v and %d bytes in use; want 1, none and 0", records, err, a.o.Memory.InUse())
		}
	})
}

func TestFetchWaitsWhileTheLeadersQueueIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, ctx := withLog(t, 100)
		serve := a.o.Fetch
		a.o.Clock = clock.System()
		a.o.Fetch = func(m *wire.Message, _ msg.FrameMemory) {
			a.o.Fetch = serve
			h := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.StatusHeader, protocol.StatusEnd))
			failure := model.ErrorOf(msg.Errorf(kerr.ThrottlingQuotaExceeded, consume.QueueFull))
			a.receive(&wire.Message{Subject: m.Reply, Header: h, Payload: protocol.ErrorPayload(failure)})
		}
		f, err := a.Fetch(ctx, ann, "t", 0, model.FetchRequest{Start: model.Start{Offset: new(int64)}})
		defer f.Release()
		if _, found := f.First(); err != nil || !found {
			t.Errorf("got error %v and found %v, want the batch", err, found)
		}
	})
}

// The batch exceeds the share, so the request has the overdraft when it pulls again, and the session gets no memory of its own.
func TestPullLendsItsMemoryForALargeFrame(t *testing.T) {
	a, ctx := withLog(t, 900<<10)
	serve := a.o.Group
	a.o.Group = func(from *consume.Caller, m *wire.Message) {
		frame := a.o.Memory.For(ann.Principal)
		defer frame.Release()
		if from.Lent != nil && from.Lent.ReserveFrame(5<<20) || from.Lent == nil && frame.GrowAtOnce(5<<20) {
			serve(from, m)
			return
		}
		respondWith(a, m, model.Status{Member: "m"})
	}
	m, _ := a.NewMember("g") // withLog has an id for it
	if got, err := pullOffsets(ctx, m, true); err != nil || len(got) != 1 || a.o.Memory.InUse() != 0 {
		t.Errorf("got offsets %v, error %v and %d bytes in use; want one, none and 0", got, err, a.o.Memory.InUse())
	}
}

func TestRepeatedPullOutwaitsTheTransferOfALargeBatch(t *testing.T) {
	a, ctx := withLog(t, 900<<10)
	serve := a.o.Group
	a.o.Group = func(from *consume.Caller, m *wire.Message) {
		var q model.PullRequest
		if _ = json.Unmarshal(m.Payload, &q); from.Lent != nil && q.WaitMillis < 2000 {
			respondWith(a, m, model.Status{Member: "m"})
			return
		}
		serve(from, m)
	}
	m, _ := a.NewMember("g") // withLog has an id for it
	if got, err := pullOffsets(ctx, m, true); err != nil || len(got) != 1 {
		t.Errorf("got offsets %v and error %v, want one and none", got, err)
	}
}

func TestSeekDoesNotAcknowledgeWhatTheClientHasNotReceived(t *testing.T) {
	a, ctx := withLog(t, 1, 2)
	serve := a.o.Group
	a.o.Group = func(from *consume.Caller, m *wire.Message) {
		if string(m.Subject) == protocol.GroupSubject("g", protocol.VerbSeek) {
			respondWith(a, m, model.OffsetsAnswer{Delivery: 2})
			return
		}
		serve(from, m)
	}
	m, _ := a.NewMember("g") // withLog has an id for it
	_, lost := pullOffsets(ctx, m, false)
	_, sought := m.Seek(ctx, ann, []model.SeekPosition{{Topic: "another"}})
	if got, err := pullOffsets(ctx, m, true); cmp.Or(lost, sought, err) != nil || !slices.Equal(got, []int64{0, 1}) {
		t.Errorf("got offsets %v and error %v, want 0 and 1 again", got, cmp.Or(lost, sought, err))
	}
}

// pullOffsets returns the offsets of a pull, whose client has received them or not.
func pullOffsets(ctx context.Context, m *Member, received bool) (all []int64, err error) {
	err = m.Pull(ctx, ann, model.PullRequest{}, func(records Records) bool {
		return records(func(r *Record) bool { all = append(all, r.Offset); return true }) == nil && received
	})
	return all, err
}

// respondWith ends the response to a request with a status.
func respondWith(a *API, m *wire.Message, status any) {
	text, _ := json.Marshal(status)
	h := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.StatusHeader, protocol.StatusEnd))
	a.receive(&wire.Message{Subject: m.Reply, Header: h, Payload: text})
}
