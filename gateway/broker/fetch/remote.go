package fetch

import (
	"cmp"
	"encoding/binary"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
)

// overCalls implements Transport.
type overCalls struct{ calls *remote.Calls }

func (t overCalls) Read(c *auth.Client, q *Request, leader msg.NodeID, timeout time.Duration, keep func(int) bool, done func(Result),
) (cancel func()) {
	var result Result
	service := remote.Read
	if q.atFollower {
		service = remote.ReadFollower
	}
	cancel, err := t.calls.Send(remote.Request{
		To: leader, Service: service, Head: encodeRequest(c, q), Timeout: timeout,
		Accept: func(head []byte, size int) error {
			if result = decodeResponse(head, q.TopicID); !keep(size) {
				result.Status.Next, result.Needs = result.Status.Offset, size
				return ErrNoMemory
			}
			return nil
		},
		Done: func(_, body []byte, err error) {
			if err != nil && result.Needs == 0 {
				result.fail(err)
			} else if len(body) > 0 {
				result.Batches = msg.ReadResult{Chunks: [][]byte{body}, Bytes: len(body)}
			}
			done(result)
		},
	})
	if err != nil {
		done(Result{Err: msg.NotTakenf("reading partition %d of %s at node %d: %v", q.Partition, q.Topic, leader, err)})
		return func() {}
	}
	return cancel
}

// serve reads for a client of another node, which authorizes it and charges its quota.
func (r *Reader) serve(in *remote.Incoming, atFollower bool) {
	c, q, err := decodeRequest(in.Head)
	if err != nil {
		in.Fail(err)
		return
	}
	q.Admitted, q.atFollower = r.Admit(), atFollower
	o := &operation{reader: r, client: c, q: q, known: r.knowsTopic(&q), done: func(result Result) {
		if result.Err == errStopping {
			result.Err = ErrLeaderMoves // the client's own node goes on
		}
		in.Respond(encodeResponse(&result), result.Batches.Chunks, result.Release)
	}}
	in.OnCancel(func() { o.cancel(errCancelled) })
	o.beginHere()
}

// requestHead is the head of a call of remote.Read or ReadFollower, big-endian. Four texts follow, separated by zero bytes: the topic,
// Start.From, and the client's address and principal, which are empty for the node itself. The client selects a share and ends waits,
// and never grants access.
type requestHead struct {
	Topic     msg.TopicID
	Partition int32
	Isolation msg.Isolation
	// HasOffset or HasTime says what Position is.
	HasOffset, HasTime               bool
	Position                         int64
	MaxBytes, MaxRecords, WaitMillis int32
	Replay                           bool
}

// groupsSeparator follows the address of a client that has groups, and precedes these.
const groupsSeparator = "|"

// excerptPrefix and Request.Excerpt take the place of Start.From, which has no meaning beside an offset. A node of an earlier release
// ignores them, and responds with whole batches.
const excerptPrefix = "excerpt="

// responseHead is the head of its response. remote.AppendError follows, and the body has the batches.
type responseHead struct {
	Offset, Next, LogStart, HighWatermark, LastStable, End, Time int64
	LeaderEpoch                                                  int32
	// HasStatus is false if the node has not looked at the log.
	HasStatus bool
}

func encodeRequest(c *auth.Client, q *Request) []byte {
	h := requestHead{
		Topic: q.TopicID, Partition: q.Partition, Isolation: q.Isolation, HasOffset: q.Start.Offset != nil, HasTime: q.Start.Time != nil,
		Position: *cmp.Or(q.Start.Offset, q.Start.Time, new(int64)), MaxBytes: int32(min(q.MaxBytes, model.MaxWindowBytes)),
		MaxRecords: int32(min(q.MaxRecords, math.MaxInt32)), WaitMillis: int32(min(q.Wait.Milliseconds(), model.MaxWaitMillis)),
		Replay: q.Replay,
	}
	from := strings.ReplaceAll(q.Start.From[:min(len(q.Start.From), 200)], "\x00", "?") // an invalid one is only quoted in the error
	if h.HasOffset {
		from = ""
		if q.Excerpt > 0 {
			from = excerptPrefix + strconv.Itoa(q.Excerpt)
		}
	}
	texts := []string{q.Topic, from, "", ""}
	if c != nil {
		texts[2], texts[3] = c.Address.String(), c.Principal.String()
		if groups := c.Groups.Encode(); groups != "" {
			texts[2] += groupsSeparator + groups
		}
	}
	b, _ := binary.Append(nil, binary.BigEndian, &h) // all fields have a fixed size
	return append(b, strings.Join(texts, "\x00")...)
}

func decodeRequest(b []byte) (c *auth.Client, q Request, err error) {
	var h requestHead
	n, err := binary.Decode(b, binary.BigEndian, &h)
	texts := strings.SplitN(string(b[n:]), "\x00", 4)
	if err != nil || len(texts) < 4 || h.MaxBytes < 0 || h.MaxRecords < 0 || h.WaitMillis < 0 {
		return nil, q, msg.Malformedf("invalid read of another node: its %d bytes can't be decoded", len(b))
	}
	q = Request{
		Topic: texts[0], TopicID: h.Topic, Partition: h.Partition, Start: model.Start{From: texts[1]}, Isolation: h.Isolation,
		MaxBytes: min(int(h.MaxBytes), model.MaxWindowBytes), MaxRecords: int(h.MaxRecords),
		Wait: time.Duration(min(h.WaitMillis, model.MaxWaitMillis)) * time.Millisecond, Replay: h.Replay,
	}
	if h.HasOffset {
		q.Start = model.Start{Offset: &h.Position}
		if records, found := strings.CutPrefix(texts[1], excerptPrefix); found {
			q.Excerpt, _ = strconv.Atoi(records) // without a number, the batches are whole
		}
	} else if h.HasTime {
		q.Start.Time = &h.Position
	}
	if principal, err := auth.ParsePrincipal(texts[3]); err == nil {
		at, groups, _ := strings.Cut(texts[2], groupsSeparator)
		address, _ := netip.ParseAddr(at) // clients inside the node have none
		c = &auth.Client{Principal: principal, Address: address, Groups: auth.DecodeGroups(groups)}
	}
	return c, q, nil
}

func encodeResponse(r *Result) []byte {
	s := &r.Status
	b, _ := binary.Append(nil, binary.BigEndian, &responseHead{ // all fields have a fixed size
		s.Offset, s.Next, s.LogStart, s.HighWatermark, s.LastStable, s.End, r.Time, s.LeaderEpoch, s.TopicID != msg.TopicID{},
	})
	return remote.AppendError(b, r.Err)
}

func decodeResponse(b []byte, topic msg.TopicID) Result {
	var h responseHead
	n, err := binary.Decode(b, binary.BigEndian, &h)
	if err != nil {
		return Result{Err: msg.Failedf("invalid response of another node to a read: %v", err)}
	}
	r := Result{Time: h.Time, Err: remote.ParseError(b[n:])}
	if h.HasStatus {
		r.Status = model.FetchStatus{TopicID: topic, Offset: h.Offset, Next: h.Next, LogStart: h.LogStart,
			HighWatermark: h.HighWatermark, LastStable: h.LastStable, End: h.End, LeaderEpoch: h.LeaderEpoch}
	}
	if r.Err != nil && r.Err.Error() == ErrNoMemory.Error() {
		r.Err = ErrNoMemory
	}
	return r
}
