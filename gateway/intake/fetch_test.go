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

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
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
	for name, read := range map[string]func(context.Context, *API, *Member, int64, func(*fetch.Record) bool) (next int64, err error){
		"pull": func(ctx context.Context, _ *API, m *Member, _ int64, visit func(*fetch.Record) bool) (int64, error) {
			err := m.Pull(ctx, ann, model.PullRequest{}, func(records fetch.Records) bool { return records(visit) == nil })
			return *m.after, err
		},
	} {
		a, ctx := withLog(t, want...)
		m, err := a.NewMember("g")
		var got []int
		for next, tries := int64(0), 0; err == nil && int(next) < len(want) && tries < len(want); tries++ {
			next, err = read(ctx, a, m, next, func(r *fetch.Record) bool {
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
	err = m.Pull(ctx, ann, model.PullRequest{}, func(records fetch.Records) bool {
		return records(func(r *fetch.Record) bool { all = append(all, r.Offset); return true }) == nil && received
	})
	return all, err
}

// respondWith ends the response to a request with a status.
func respondWith(a *API, m *wire.Message, status any) {
	text, _ := json.Marshal(status)
	h := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.StatusHeader, protocol.StatusEnd))
	a.receive(&wire.Message{Subject: m.Reply, Header: h, Payload: text})
}
