package partitions

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// publishedView is the view of a leader of epoch 3 over eight records, of which six are committed, five stable, and two
// deleted:
//
//	offsets  0 1 | 2 3 4 | 5 | 6 7
//	         gone          LSO  HW
//
// Offsets 0 to 3 were written in epoch 1, at times 10, 20, 30, 40, the others in epoch 3, at 35, 50, 60, 70.
func publishedView(t *testing.T) *view {
	t.Helper()
	log := replicatest.NewLog()
	var frames []wal.Frame
	for i, ts := range []int64{10, 20, 30, 40} {
		frames = append(frames, replicatest.Frame(1, int64(i), ts))
	}
	elected := wal.NewFrame(0)
	elected.Seal(wal.KindEmpty, 2, 4, 0, -1)
	frames = append(frames, elected)
	for i, ts := range []int64{35, 50, 60, 70} {
		frames = append(frames, replicatest.Frame(3, int64(4+i), ts))
	}
	if err := log.Append(1, frames); err != nil {
		t.Fatal(err)
	}
	return &view{
		id:     replicatest.Partition,
		topic:  "t",
		reader: memoryReader{log.Reader()},
		state: msg.State{Role: msg.Leader, Leader: 1, Epoch: 3, LogStart: 2,
			LastStable: 5, HighWatermark: 6, LogEnd: 8},
	}
}

// viewLease is a leader's lease that ends at a fixed time.
type viewLease struct{ until time.Time }

func (l viewLease) Until() time.Time { return l.until }
func (viewLease) Moves() bool        { return false }

func TestViewWithExpiredLeaseServesNothing(t *testing.T) {
	v, now := publishedView(t), time.UnixMilli(1000)
	v.now, v.state.Lease = func() time.Time { return now }, viewLease{now.Add(time.Second)}
	read := func() error {
		_, err := v.Read(msg.ReadRequest{Offset: 2, MaxBytes: 1000})
		return err
	}
	if err := read(); err != nil {
		t.Fatalf("read during the lease: %v", err)
	}
	now = now.Add(30 * time.Second)
	if err := read(); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("read: got %v, want %v", err, kerr.NotLeaderForPartition)
	}
	if _, err := v.OffsetForTime(0, msg.ReadUncommitted); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("offset for a time: got %v, want %v", err, kerr.NotLeaderForPartition)
	}
	if _, err := v.MaxTimestamp(); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("greatest time: got %v, want %v", err, kerr.NotLeaderForPartition)
	}
	if _, _, err := v.EndOffsetForEpoch(v.state.Epoch); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("end of epoch %d: got %v, want %v", v.state.Epoch, err, kerr.NotLeaderForPartition)
	}
}

func TestViewReadsWithinItsBounds(t *testing.T) {
	v := publishedView(t)
	for _, c := range []struct {
		offset int64
		iso    msg.Isolation
		first  int64 // offset of the first batch, -1: nothing
		count  int
		err    error
	}{
		{1, msg.ReadUncommitted, -1, 0, kerr.OffsetOutOfRange},
		{2, msg.ReadUncommitted, 2, 4, nil},
		{5, msg.ReadUncommitted, 5, 1, nil},
		{6, msg.ReadUncommitted, -1, 0, nil},
		{7, msg.ReadUncommitted, -1, 0, kerr.OffsetOutOfRange},
		{2, msg.ReadCommitted, 2, 3, nil},
		{5, msg.ReadCommitted, -1, 0, nil},
		{6, msg.ReadCommitted, -1, 0, nil},
	} {
		res, err := v.Read(msg.ReadRequest{Offset: c.offset, MaxBytes: 1 << 20, Isolation: c.iso})
		if !errors.Is(err, c.err) || (err == nil) != (c.err == nil) || len(res.Chunks) != c.count {
			t.Errorf("read from %d at isolation %d: %d batches, %v; want %d, %v", c.offset, c.iso, len(res.Chunks), err, c.count, c.err)
		}
		if c.count > 0 && record.Batch(res.Chunks[0]).BaseOffset() != c.first {
			t.Errorf("read from %d: the first batch is another", c.offset)
		}
		res.Release()
	}
}

// Most polls find no new records, and must not cost a read of the log.
func TestPollWithoutNewRecordsReadsNoLog(t *testing.T) {
	v := &view{state: msg.State{LastStable: 3, HighWatermark: 5}, reader: struct{ Reader }{}}
	for offset, iso := range map[int64]msg.Isolation{5: msg.ReadUncommitted, 3: msg.ReadCommitted} {
		if res, err := v.Read(msg.ReadRequest{Offset: offset, Isolation: iso}); err != nil || res.Bytes != 0 {
			t.Errorf("read at %d: %d bytes, %v", offset, res.Bytes, err)
		}
	}
}

func TestViewFindsTimesAndEpochs(t *testing.T) {
	v := publishedView(t)
	if got, err := v.OffsetForTime(15, msg.ReadUncommitted); err != nil || got != (msg.TimedOffset{Offset: 2, Timestamp: 30, Epoch: 1}) {
		t.Errorf("first record from time 15 on: %+v, %v", got, err)
	}
	if got, err := v.OffsetForTime(45, msg.ReadUncommitted); err != nil || got != (msg.TimedOffset{Offset: 5, Timestamp: 50, Epoch: 3}) {
		t.Errorf("first record from time 45 on: %+v, %v", got, err)
	}
	if got, err := v.OffsetForTime(45, msg.ReadCommitted); err != nil || got != noOffset {
		t.Errorf("first stable record from time 45 on: %+v, %v", got, err)
	}
	if got, err := v.MaxTimestamp(); err != nil || got != (msg.TimedOffset{Offset: 5, Timestamp: 50, Epoch: 3}) {
		t.Errorf("greatest time: %+v, %v", got, err)
	}
	for _, c := range []struct {
		epoch, found int32
		end          int64
	}{{-2, -2, 2}, {-1, -1, -1}, {0, 0, 2}, {1, 1, 4}, {2, 2, 4}, {3, 3, 6}, {4, -1, -1}} {
		if found, end, err := v.EndOffsetForEpoch(c.epoch); found != c.found || end != c.end || err != nil {
			t.Errorf("end of epoch %d: %d, %d, %v; want %d, %d", c.epoch, found, end, err, c.found, c.end)
		}
	}
	for offset, want := range map[int64]int32{1: -1, 2: 1, 3: 1, 4: 3, 5: 3, 6: -1} {
		if got := v.EpochAt(offset); got != want {
			t.Errorf("epoch at %d: %d, want %d", offset, got, want)
		}
	}
}

// unreadable is a log whose reads fail with err.
type unreadable struct {
	memoryReader
	err error
}

func (r unreadable) Read(int64, int64, int, bool) ([][]byte, int, func(), error) {
	return nil, 0, nil, r.err
}

func TestFailedReadsHaveKafkaErrorCodes(t *testing.T) {
	for _, c := range []struct {
		err  error
		want *kerr.Error
	}{
		{&wal.DamagedError{}, kerr.KafkaStorageError},
		{record.ErrIncomplete, kerr.CorruptMessage},
		{wal.ErrCompacted, kerr.OffsetOutOfRange},
	} {
		v := &view{state: msg.State{HighWatermark: 5}, reader: unreadable{err: c.err}}
		_, err := v.Read(msg.ReadRequest{MaxBytes: 1})
		if msg.Code(err) != c.want.Code || !strings.Contains(err.Error(), c.err.Error()) {
			t.Errorf("reading fails with %q: error %q has code %d, want the same text and code %d", c.err, err, msg.Code(err), c.want.Code)
		}
	}
}

func TestClosedViewReturnsReason(t *testing.T) {
	why := msg.Errorf(kerr.KafkaStorageError, "no log")
	v := closedView(replica.Spec{ID: replicatest.Partition}, why)
	if v.State().Err != error(why) || v.State().Leader != msg.NoNode {
		t.Errorf("state: %+v", v.State())
	}
	if res, err := v.Read(msg.ReadRequest{}); err != error(why) || res.Release == nil {
		t.Errorf("read: %v", err)
	}
	if _, err := v.OffsetForTime(1, 0); err != error(why) {
		t.Errorf("time: %v", err)
	}
	if _, err := v.MaxTimestamp(); err != error(why) {
		t.Errorf("max: %v", err)
	}
}

// Behind damage at the end of a log there were records. A consumer must neither wait there for new ones nor take its position for
// invalid, as it would then read everything again.
func TestReadAtLostEndReportsDamage(t *testing.T) {
	lost := msg.Errorf(kerr.KafkaStorageError, "rot")
	v := &view{state: msg.State{HighWatermark: 2, LostEnd: lost}}
	for _, offset := range []int64{2, 9} {
		if _, err := v.Read(msg.ReadRequest{Offset: offset, MaxBytes: 100}); !errors.Is(err, lost) {
			t.Errorf("reading at offset %d: %v, want the damage", offset, err)
		}
	}
}

// corruptFiles has a segment for every offset, and can't read it.
type corruptFiles struct{ unreadable }

func (corruptFiles) TermAt(int64) uint64 { return 1 }

func TestObjectsDoNotStandInForCompactedFiles(t *testing.T) {
	state := msg.State{HighWatermark: 5, Tier: &msg.TierState{Remote: msg.RemoteLog{Manifest: "m", End: 2}}}
	v := &view{state: state, reader: corruptFiles{unreadable{err: errors.New("corrupt")}}, compactedTo: 4}
	if _, err := v.Read(msg.ReadRequest{AtLeastOne: true}); !errors.As(err, new(storageError)) {
		t.Errorf("got %v, want the error of the file", err)
	}
}

func producersOf(t testing.TB, v msg.View) []msg.ProducerState {
	t.Helper()
	producers, err := v.Producers()
	if err != nil {
		t.Errorf("listing the producers: got %v, want no error", err)
	}
	return producers
}
