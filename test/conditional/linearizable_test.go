//go:build e2e

package conditional

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

var (
	seeds     = flag.Int("conditional.seeds", long.Size(2, 4), "how many seeds of faults to simulate")
	firstSeed = flag.Uint64("conditional.seed", 1, "the first of them")
)

// notLinearizable begins the checker's finding.
const notLinearizable = "not linearizable: "

const keysOfHistory = 2

// call is an operation on one partition. A write has a unique value, or "" for a tombstone.
type call struct {
	kind     callKind
	key      int
	expected int64
	value    string
}

type callKind int

const (
	lookUp callKind = iota
	writeIfKey
	writeIfEnd
)

// result is what a call has returned. offset is that of the record, or the current one of a conflict.
type result struct {
	unknown, conflict bool
	offset            int64
	value             string
}

// partitionState is the model of a partition.
type partitionState struct {
	end     int64
	offsets [keysOfHistory]int64
	values  [keysOfHistory]string
}

// A call whose outcome is unknown lasts for ever, so it can be placed after all others if it has had no effect.
var partitionModel = porcupine.Model{
	Init: func() any { return partitionState{offsets: [keysOfHistory]int64{client.Absent, client.Absent}} },
	Step: func(state, input, output any) (bool, any) {
		s, in, out := state.(partitionState), input.(call), output.(result)
		current := s.offsets[in.key]
		switch in.kind {
		case lookUp:
			return out.offset == current && out.value == s.values[in.key], s
		case writeIfEnd:
			current = s.end
		}
		if current != in.expected {
			return out.unknown || out.conflict && out.offset == current, s
		}
		legal := out.unknown || !out.conflict && out.offset == s.end
		if s.offsets[in.key], s.values[in.key] = s.end, in.value; in.value == "" {
			s.offsets[in.key] = client.Absent
		}
		s.end++
		return legal, s
	},
}

// history records calls. Its clock counts events, since many have the same virtual time.
type history struct {
	clock atomic.Int64

	mu    sync.Mutex
	calls []porcupine.Operation
}

func (h *history) add(began int64, in call, out result) {
	ended := h.clock.Add(1)
	if out.unknown {
		ended = math.MaxInt64
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, porcupine.Operation{Input: in, Output: out, Call: began, Return: ended})
}

// perform makes a call and records it, unless it has failed without an effect.
func (h *history) perform(ctx context.Context, c client.Client, in call) (out result, known bool) {
	began, key := h.clock.Add(1), fmt.Append(nil, in.key)
	if in.kind == lookUp {
		m, err := client.Lookup(ctx, c, "state", key)
		if out = (result{offset: m.Offset, value: string(m.Value)}); errors.Is(err, client.ErrKeyAbsent) {
			out.offset = client.Absent
		} else if err != nil {
			return out, false
		}
		h.add(began, in, out)
		return out, true
	}
	m, condition := client.Message{Topic: "state", Key: key}, client.KeyOffsetIs(in.expected)
	if in.value != "" {
		m.Value = []byte(in.value)
	}
	if in.kind == writeIfEnd {
		condition = client.EndOffsetIs(in.expected)
	}
	ack, err := client.PublishIf(ctx, c, condition, m)
	conflict, _ := errors.AsType[*client.ConflictError](err)
	failure, _ := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		out.offset = ack.Offset
	case conflict != nil:
		if out = (result{conflict: true, offset: conflict.Current}); conflict.Unknown {
			h.add(h.clock.Add(1), in, result{unknown: true})
		}
	case failure != nil && !failure.Unknown:
		return out, false
	default:
		out.unknown = true
	}
	h.add(began, in, out)
	return out, !out.unknown
}

// work makes random calls until a time, with the offsets that it has seen last.
func (h *history) work(ctx context.Context, c client.Client, name string, random *rand.Rand, until time.Time) {
	end, seen := int64(0), [keysOfHistory]int64{client.Absent, client.Absent}
	for n := 0; time.Now().Before(until) && ctx.Err() == nil; n++ {
		kinds := []callKind{lookUp, lookUp, writeIfKey, writeIfKey, writeIfEnd}
		in := call{kind: kinds[random.IntN(len(kinds))], key: random.IntN(keysOfHistory)}
		if in.expected = seen[in.key]; in.kind == writeIfEnd {
			in.expected = end
		}
		if random.IntN(2) > 0 { // else a tombstone: no read confirms that a key is absent, so only the index can get that wrong
			in.value = fmt.Sprint(name, n)
		}
		switch out, known := h.perform(ctx, c, in); {
		case !known:
		case in.kind == writeIfEnd && out.conflict:
			end = out.offset
			continue // at once, or it would never succeed
		case in.kind != lookUp && !out.conflict:
			end, seen[in.key] = out.offset+1, out.offset
		default:
			seen[in.key] = out.offset
		}
		time.Sleep(time.Duration(random.IntN(60)) * time.Millisecond)
	}
}

// connectToEach returns a client for each node, in the order of their ids. So some clients stay with a leader that is cut off.
func connectToEach(t *testing.T, s *sim.Scenario, name string) []client.Client {
	connected := make(chan []client.Client, 1)
	s.StartRaw(name, func(ctx context.Context, e sim.Endpoint) error {
		defer close(connected)
		var all []client.Client
		for address := range strings.SplitSeq(strings.TrimPrefix(e.NATS, "nats://"), ",") {
			c, err := client.Connect(ctx, "nats://"+address, client.WithName(e.Name), client.WithDialer(e.Dial))
			if err != nil {
				return err
			}
			defer c.Close()
			all = append(all, c)
		}
		connected <- all
		<-ctx.Done()
		return nil
	})
	all, ok := <-connected
	if !ok {
		t.FailNow() // the instance reports why
	}
	return all
}

func TestConditionalWritesAndLookupsAreLinearizable(t *testing.T) {
	const during = 12 * time.Second
	sim.Test(t, *seeds, func(t *testing.T, s *sim.Scenario) {
		s.CreateTopic("state", 1)
		s.Await(time.Minute, func() error {
			return s.Client().Admin().SetTopicConfigs(t.Context(), "state", map[string]string{"conditional.writes": "key"})
		})
		writers, readers := append(connectToEach(t, s, "a"), connectToEach(t, s, "b")...), connectToEach(t, s, "readers")
		h, until := &history{}, time.Now().Add(during)
		var running sync.WaitGroup
		for i, c := range writers {
			random := rand.New(rand.NewPCG(s.Rand().Uint64(), 0))
			running.Go(func() { h.work(t.Context(), c, string(rune('a'+i)), random, until) })
		}
		s.FailNodes(during)
		for time.Now().Before(until) {
			time.Sleep(s.Between(time.Second, 2*time.Second))
			failLeader(s, func(leader int) {
				for key := range keysOfHistory {
					running.Go(func() { h.perform(t.Context(), readers[leader-1], call{key: key}) })
				}
			})
		}
		running.Wait()
		s.Await(time.Minute, func() error {
			for key := range keysOfHistory {
				if _, known := h.perform(t.Context(), s.Client(), call{key: key}); !known {
					return errors.New("got a failed lookup, want a result")
				}
			}
			return nil
		})
		appended := slices.DeleteFunc(slices.Clone(h.calls), func(o porcupine.Operation) bool {
			out := o.Output.(result)
			return o.Input.(call).kind == lookUp || out.conflict || out.unknown
		})
		t.Logf("%d calls, of which %d have appended", len(h.calls), len(appended))
		if len(appended) == 0 {
			t.Error("got no append, want some to check")
		}
		if !porcupine.CheckOperations(partitionModel, h.calls) {
			t.Errorf("%sgot this history:\n%+v", notLinearizable, h.calls)
		}
	}, sim.Seed(*firstSeed))
}

// failLeader takes the leader away for a while, when it may have proposals that are not committed. It calls deposed just before the
// leader returns, when another one may have appended.
func failLeader(s *sim.Scenario, deposed func(leader int)) {
	leader, kind := 0, s.Rand().IntN(3)
	s.Cluster(func(c *sim.Cluster) {
		switch leader = c.Leader("state", 0); {
		case leader == 0:
		case kind == 0:
			c.Isolate(leader)
		case kind == 1:
			c.Pause(leader, time.Minute)
		default:
			c.PowerLoss(leader)
		}
	})
	time.Sleep(s.Between(time.Second, 4*time.Second))
	if leader != 0 {
		deposed(leader)
		time.Sleep(10 * time.Millisecond)
	}
	s.Cluster((*sim.Cluster).Heal)
}
