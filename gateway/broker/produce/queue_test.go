package produce

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// leader is a partition that node 1 leads, whose appends wait until the test decides them. It is also a Directory that has it under
// every name.
type leader struct {
	msg.Directory
	all *Queues
	// readable delays reads until it is closed.
	readable chan struct{}

	mu     sync.Mutex
	state  msg.State
	log    []record.Batch
	posted []*msg.Append
	full   bool
}

func newLeader(t *testing.T) *leader {
	image := metadatatest.New(t).Topic("t", msg.TopicID{1}, 5).Image()
	l := &leader{readable: make(chan struct{}), state: msg.State{Role: msg.Leader, Leader: 1, Epoch: 1}}
	close(l.readable)
	l.all = New(Options{Node: 1, Image: func() *metadata.Image { return image }, Directory: l, Configs: validate.NewConfigs(1, nil),
		Clock: clock.System()})
	return l
}

func (l *leader) Partition(msg.TopicPartition) (msg.Partition, bool) { return l, true }

func (l *leader) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *leader) View() (v msg.View) {
	l.change(func() { v = leaderView{state: l.state, log: l.log, readable: l.readable} })
	return v
}

func (l *leader) Post(m msg.Message) (err error) {
	l.change(func() {
		if err = msg.ErrMailboxFull; !l.full {
			l.posted, err = append(l.posted, m.(*msg.Append)), nil
		}
	})
	return err
}

// decide completes the oldest append with err, after it has stored it if stored is set. It returns the values of its records.
func (l *leader) decide(stored bool, err error) (values string) {
	synctest.Wait()
	var a *msg.Append
	l.change(func() {
		a, l.posted = l.posted[0], l.posted[1:]
		b := a.Batches[0]
		if a.Base, a.AppendTime, a.Err = l.state.HighWatermark, -1, err; stored {
			b.Stamp(a.Base, l.state.Epoch)
			l.log, l.state.HighWatermark, l.state.LastStable = append(l.log, b), b.LastOffset()+1, b.LastOffset()+1
		}
		for r := range b.Records() {
			values += string(r.Value)
		}
	})
	a.Answer()
	return values
}

func (l *leader) countPosted() (n int) {
	synctest.Wait()
	l.change(func() { n = len(l.posted) })
	return n
}

type leaderView struct {
	msg.View
	state    msg.State
	log      []record.Batch
	readable chan struct{}
}

func (v leaderView) State() *msg.State { return &v.state }

func (v leaderView) Read(msg.ReadRequest) (r msg.ReadResult, _ error) {
	<-v.readable
	r.Release = func() {}
	for _, b := range v.log {
		r.Chunks = append(r.Chunks, b)
	}
	return r, nil
}

// recordsOf returns a record for each letter, with that as its value and its id.
func recordsOf(letters string) record.Batch {
	var records []record.Record
	for _, id := range strings.Split(letters, "") {
		records = append(records, record.Record{Value: []byte(id), Headers: []record.Header{{Key: msg.MessageIDHeader, Value: []byte(id)}}})
	}
	return record.Build(records, time.Now())
}

// send appends recordsOf(letters), and returns where the outcomes arrive.
func (l *leader) send(t *testing.T, letters string, identified bool) chan string {
	b, got := recordsOf(letters), make(chan string, 1)
	r, err := l.all.Accept(msg.AppendRecords{Partition: msg.TopicPartition{Topic: msg.TopicID{1}}, LeaderEpoch: -1, Identified: identified},
		len(b))
	if err != nil {
		t.Fatal(err)
	}
	r.Append(b, func(a msg.AppendedRecords, err error) {
		if a.Records == nil {
			a.Records = []msg.AppendedRecord{{Offset: a.Base, Err: err}}
		}
		var all []string
		for _, one := range a.Records {
			switch {
			case one.Err != nil:
				all = append(all, RecordError(one.Err).Name)
			case one.Duplicate:
				all = append(all, fmt.Sprint("=", one.Offset))
			default:
				all = append(all, fmt.Sprint(one.Offset))
			}
		}
		got <- strings.Join(all, " ")
	})
	return got
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestKnownAndInFlightIDsAreLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t)
		stored := l.send(t, "a", true)
		l.decide(true, nil)
		inFlight, mixed, repeated := l.send(t, "b", true), l.send(t, "acbcd", true), l.send(t, "db", true)
		want(t, "appends in flight", l.countPosted(), 2)
		l.decide(true, nil)
		want(t, "completed before its last original", len(repeated), 0)
		want(t, "appended", l.decide(true, nil), "cd")
		want(t, "outcomes", strings.Join([]string{<-stored, <-inFlight, <-mixed, <-repeated}, ", "), "0, 1, =0 2 =1 =2 3, =3 =1")
		want(t, "held bytes", l.all.held, 0)
	})
}

// endedLease is that of a leader that transfers its leadership, or else has lost its majority.
type endedLease struct{ moves bool }

func (endedLease) Until() time.Time { return time.Time{} }
func (l endedLease) Moves() bool    { return l.moves }

func TestOnlyUnheardRecordsWithAnIDWaitForATransfer(t *testing.T) {
	for name, tt := range map[string]struct {
		role           msg.Role
		moves, unheard bool
		want           int
	}{
		"a plain publish":                     {msg.Leader, true, true, 1},
		"a request":                           {msg.Leader, true, false, 0},
		"a leader without a majority":         {msg.Leader, false, true, 0},
		"a successor that lacks some records": {msg.Follower, true, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLeader(t)
			l.send(t, "a", true)
			l.decide(true, nil)
			var requests []*Request
			for range 2 {
				given := msg.AppendRecords{Partition: msg.TopicPartition{Topic: msg.TopicID{1}}, LeaderEpoch: -1, Identified: true}
				r, err := l.all.Accept(given, 0)
				if err != nil {
					t.Fatal(err)
				}
				r.Unheard, requests = tt.unheard, append(requests, r)
			}
			l.change(func() { l.state.Role, l.state.Lease = tt.role, endedLease{tt.moves} })
			for i, id := range []string{"a", "b"} {
				requests[i].Append(recordsOf(id), func(msg.AppendedRecords, error) {})
			}
			want(t, name+": appends for a duplicate and a new record", l.countPosted(), tt.want)
		})
	}
}

func TestWindowIsReadAgainAfterAnUnknownOutcomeAndInANewEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t)
		first, retry, other := l.send(t, "a", true), l.send(t, "a", true), l.send(t, "b", true)
		l.decide(true, kerr.NotEnoughReplicasAfterAppend)
		want(t, "original and retry", <-first+" "+<-retry, "NOT_ENOUGH_REPLICAS_AFTER_APPEND NOT_ENOUGH_REPLICAS_AFTER_APPEND")
		want(t, "while another id is in flight", <-l.send(t, "a", true), "NOT_ENOUGH_REPLICAS_AFTER_APPEND")
		l.decide(true, nil)
		want(t, "afterwards", <-other+" "+<-l.send(t, "a", true), "1 =0")
		l.send(t, "c", false) // as by another leader
		l.decide(true, nil)
		l.change(func() { l.state.Epoch = 3 })
		got := l.send(t, "cd", true)
		if l.countPosted() == 1 {
			want(t, "the append's leader epoch", l.posted[0].LeaderEpoch, 3)
		}
		l.decide(true, nil)
		want(t, "in a new epoch", <-got, "=2 3")
	})
}

func TestEntriesKeepTheirOrderWhileTheWindowIsReadAndTheMailboxIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t)
		l.send(t, "a", false)
		l.decide(true, nil)
		l.change(func() { l.readable, l.full = make(chan struct{}), true })
		l.send(t, "b", true)
		l.send(t, "c", false)
		close(l.readable)
		time.Sleep(time.Second)
		l.change(func() { l.full = false })
		l.send(t, "d", false)
		time.Sleep(time.Second)
		want(t, "appended", l.decide(true, nil)+l.decide(true, nil)+l.decide(true, nil), "bcd")
	})
}

func TestNoAppendsAfterClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t)
		l.send(t, "a", false)
		l.decide(true, nil)
		l.change(func() { l.readable = make(chan struct{}) })
		first, second, closed := l.send(t, "b", true), l.send(t, "c", false), make(chan bool, 1)
		go func() { l.all.Close(); closed <- true }()
		synctest.Wait()
		want(t, "closed while the log is read", len(closed), 0)
		close(l.readable)
		want(t, "outcomes", <-first+" "+<-second, "BROKER_NOT_AVAILABLE BROKER_NOT_AVAILABLE")
		want(t, "appends after Close", l.countPosted(), 0)
	})
}

func TestLeaderBoundsWhatItAccepts(t *testing.T) {
	l := newLeader(t)
	var last *Request
	accept := func(partition int32, own bool) error {
		r, err := l.all.Accept(msg.AppendRecords{Partition: msg.TopicPartition{Topic: msg.TopicID{1}, Partition: partition}, Own: own},
			maxPartitionBytes)
		if err == nil {
			last = r
		}
		return err
	}
	for n := range int32(maxHeldBytes / maxPartitionBytes) {
		want(t, "the first request for a partition", accept(n, false), nil)
		want(t, "the second is throttled", errors.Is(accept(n, true), kerr.ThrottlingQuotaExceeded), true)
	}
	want(t, "another partition is throttled", errors.Is(accept(4, false), kerr.ThrottlingQuotaExceeded), true)
	last.Release()
	want(t, "after a release", accept(4, false), nil)
	want(t, "the node's own records", accept(3, true), nil)
	l.state.Role = msg.Follower
	want(t, "a follower has no leader to offer", errors.Is(accept(0, false), kerr.LeaderNotAvailable), true)
}

func TestLeaderWithLittleMemoryAcceptsLess(t *testing.T) {
	l := newLeader(t)
	l.all.o.HeldBytes = 1 << 10
	q := msg.AppendRecords{Partition: msg.TopicPartition{Topic: msg.TopicID{1}}}
	for _, code := range []int16{0, kerr.ThrottlingQuotaExceeded.Code} {
		_, err := l.all.Accept(q, 1<<10)
		want(t, "error code", msg.Code(err), code)
	}
}

func TestOnlyTheLeaderRespondsWithTheErrorOfItsLog(t *testing.T) {
	l := newLeader(t)
	l.state.Err = msg.Errorf(kerr.KafkaStorageError, "the log is corrupt")
	for role, code := range map[msg.Role]*kerr.Error{msg.Leader: kerr.KafkaStorageError, msg.Follower: kerr.LeaderNotAvailable} {
		l.state.Role = role
		_, err := l.all.Accept(msg.AppendRecords{Partition: msg.TopicPartition{Topic: msg.TopicID{1}}}, 1)
		want(t, fmt.Sprint("error code as ", role), msg.Code(err), code.Code)
	}
}
