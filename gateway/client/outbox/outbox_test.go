//troupe:norace

package outbox

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestOutbox runs the scripts of testdata. Messages are numbered, and a batch is identified by its first message.
//
//	new [linger=MS] [blind]            New, with Unacknowledged if blind; batches have up to 3 messages
//	producer id=N [epoch=N] [known]    SetProducer; known: the broker has appended batches of this producer
//	add n=N                            Add, for n messages
//	wait ms=N                          advances the clock
//	flush, lost, hurry, fail           Flush, ConnectionLost, RetryNow, FailAll
//	answer batch=N ok|again|refused|order [sending=N]
//	                                   HandleResponse, for the last send of the batch or for the given one
//
// Every command is followed by a Step. The output shows each batch that is sent, as its messages,
// producer/epoch:sequence and number of attempts, and each decision.
func TestOutbox(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := &script{}
		datadriven.RunTest(t, path, s.run)
	})
}

type script struct {
	outbox  *Outbox[int]
	now     time.Time
	added   int
	offset  int64
	batches map[int]*Batch[int]
	tokens  map[int][]uint64 // of each batch, by sending
	out     strings.Builder
}

var errs = map[string]error{"again": errors.New("not now"), "refused": errors.New("never"), "order": errors.New("out of order"),
	"fail": errors.New("topic gone")}

func (s *script) run(t *testing.T, d *datadriven.TestData) string {
	s.out.Reset()
	arg := func(name string, n int) int {
		d.MaybeScanArgs(t, name, &n)
		return n
	}
	switch d.Cmd {
	case "new":
		*s = script{now: time.Unix(0, 0), batches: map[int]*Batch[int]{}, tokens: map[int][]uint64{}}
		s.outbox = New[int](Options{
			MaxBatchBytes: 300, MaxBatchMessages: 100,
			LingerThreshold: 1, Linger: time.Duration(arg("linger", 5)) * time.Millisecond, ResponseTimeout: time.Second,
			Backoff: 10 * time.Millisecond, MaxBackoff: 40 * time.Millisecond, DeliveryTimeout: 10 * time.Second,
			Unacknowledged: d.HasArg("blind"),
		})
	case "producer":
		s.outbox.SetProducer(int64(arg("id", 1)), int16(arg("epoch", 0)))
		s.outbox.producerKnown, s.outbox.lastAppend = d.HasArg("known"), s.now
	case "add":
		for range arg("n", 1) {
			s.added++
			s.outbox.Add(s.added, 100, s.now)
		}
	case "wait":
		s.now = s.now.Add(time.Duration(arg("ms", 0)) * time.Millisecond)
	case "flush":
		s.outbox.Flush()
	case "lost":
		s.outbox.ConnectionLost(s.now)
	case "hurry":
		s.outbox.RetryNow(s.now)
	case "fail":
		s.show(s.outbox.FailAll(errs["fail"]))
	case "answer":
		s.handleResponse(t, d, arg("batch", 0), arg("sending", 0))
	default:
		t.Fatalf("%s: no command %q", d.Pos, d.Cmd)
	}
	s.show(s.outbox.Step(s.now))
	if s.outbox.NeedsProducer() {
		fmt.Fprintln(&s.out, "needs a producer")
	}
	if at, ok := s.outbox.NextStep(); ok {
		fmt.Fprintln(&s.out, "next in", at.Sub(s.now))
	}
	return s.out.String()
}

func (s *script) handleResponse(t *testing.T, d *datadriven.TestData, batch, sending int) {
	b := s.batches[batch]
	if b == nil {
		t.Fatalf("%s: batch %d was not sent", d.Pos, batch)
	}
	tokens := s.tokens[batch]
	token := tokens[len(tokens)-1]
	if sending > 0 {
		token = tokens[sending-1]
	}
	response := Response{}
	for i, kind := range []string{"ok", "again", "refused", "order"} {
		if d.HasArg(kind) {
			response.Kind, response.Err = Kind(i), errs[kind]
		}
	}
	if response.Kind == Appended {
		response.Offset = s.offset
		s.offset += int64(len(b.Messages))
	}
	s.show(s.outbox.HandleResponse(token, b, response, s.now))
}

func (s *script) show(e *Effects[int]) {
	for _, b := range e.Send {
		s.batches[b.Messages[0]] = b
		s.tokens[b.Messages[0]] = append(s.tokens[b.Messages[0]], b.Token)
		fmt.Fprintf(&s.out, "send %v as %d/%d:%d, attempt %d\n", b.Messages, b.ProducerID, b.ProducerEpoch, b.Sequence, b.Attempts)
	}
	for _, d := range e.Decided {
		switch {
		case d.Err == nil:
			fmt.Fprintf(&s.out, "%v at offset %d\n", d.Batch.Messages, d.Offset)
		case d.Unknown:
			fmt.Fprintf(&s.out, "%v failed, or not: %v\n", d.Batch.Messages, d.Err)
		default:
			fmt.Fprintf(&s.out, "%v failed: %v\n", d.Batch.Messages, d.Err)
		}
	}
}

func TestSequenceNumbersWrap(t *testing.T) {
	for _, tt := range []struct{ from, n, want int32 }{{0, 1, 1}, {math.MaxInt32, 1, 0}, {math.MaxInt32 - 1, 5, 3}} {
		if got := advanceSequence(tt.from, int(tt.n)); got != tt.want {
			t.Errorf("%d behind %d is %d, want %d", tt.n, tt.from, got, tt.want)
		}
	}
}

// An epoch that was raised here could be the one of the next transaction, whose messages would mix with these.
func TestFixedEpochEndsWithTheFirstFailure(t *testing.T) {
	now := time.Unix(0, 0)
	o := New[int](Options{MaxBatchBytes: 1, MaxBatchMessages: 1, LingerThreshold: 1, ResponseTimeout: time.Second, Backoff: time.Second,
		MaxBackoff: time.Second, DeliveryTimeout: time.Minute, FixedEpoch: true})
	o.SetProducer(1, 7)
	for m := range 3 {
		o.Add(m, 1, now)
	}
	first := o.Step(now).Send[0]
	e := o.HandleResponse(first.Token, first, Response{Kind: OutOfOrder, Err: errors.New("refused")}, now)
	if len(e.Decided) != 3 {
		t.Errorf("after a failure: got %d decided messages, want all 3", len(e.Decided))
	}
	o.Add(3, 1, now)
	if e := o.Step(now); len(e.Send) != 0 || len(e.Decided) != 1 || !errors.Is(e.Decided[0].Err, ErrEpochEnded) {
		t.Errorf("a later message: got %+v, want it to fail with ErrEpochEnded", e)
	}
}

func TestAddWantsAStepOnlyForANewOrFullBatch(t *testing.T) {
	o := New[int](Options{MaxBatchBytes: 10, MaxBatchMessages: 3})
	for n, tt := range []struct {
		bytes int
		want  bool
	}{{1, true}, {1, false}, {1, true}, {4, true}, {6, true}, {4, true}, {4, false}, {4, true}} {
		if got := o.Add(n, tt.bytes, time.Time{}); got != tt.want {
			t.Errorf("message %d: got %v, want %v", n, got, tt.want)
		}
	}
}
