package replica

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// transactionBook says what a log's entries mean for transactions, read from the first one on.
type transactionBook struct {
	open    map[int64]int64 // first offset by producer
	aborted [][3]int64      // producer, first offset, offset of the marker
	next    int64
}

func readTransactions(t *testing.T, frames []wal.Frame) transactionBook {
	t.Helper()
	book := transactionBook{open: map[int64]int64{}}
	for _, f := range frames {
		book.next = f.NextOffset()
		if f.Kind() != wal.KindRecords {
			continue
		}
		for rest := f.Payload(); len(rest) > 0; {
			b, after, err := f.NextBatch(rest)
			if err != nil {
				t.Fatal(err)
			}
			rest = after
			first, open := book.open[b.ProducerID()]
			switch {
			case b.Control():
				if m, err := b.Marker(); err != nil {
					t.Fatal(err)
				} else if open && !m.Commit {
					book.aborted = append(book.aborted, [3]int64{b.ProducerID(), first, b.BaseOffset()})
				}
				delete(book.open, b.ProducerID())
			case b.Transactional() && !open:
				book.open[b.ProducerID()] = b.BaseOffset()
			}
		}
	}
	slices.SortFunc(book.aborted, func(a, b [3]int64) int { return int(a[1] - b[1]) })
	return book
}

func (b transactionBook) lastStable(logStart int64) int64 {
	stable := b.next
	for _, first := range b.open {
		stable = min(stable, first)
	}
	return max(stable, logStart)
}

// checkTransactions compares what a member knows with what its log says, up to the last applied entry.
func (g *group) checkTransactions(id uint64) {
	g.t.Helper()
	d := g.members[id]
	c := d.core
	if c.applied != c.commit {
		g.t.Fatalf("member %d has applied %d of %d committed entries", id, c.applied, c.commit)
	}
	book := readTransactions(g.t, d.log.Entries[:c.applied+1-d.log.FirstIndex()])
	if s := c.State(g.now); s.LastStable != book.lastStable(s.LogStart) {
		g.t.Fatalf("member %d: the last stable offset is %d, the log says %d; open are %v", id, s.LastStable, book.lastStable(s.LogStart),
			book.open)
	}
	open := map[int64]int64{}
	for _, p := range c.Producers() {
		if p.TxnStartOffset >= 0 {
			open[p.ProducerID] = p.TxnStartOffset
		}
	}
	if !reflect.DeepEqual(open, book.open) {
		g.t.Fatalf("member %d: open transactions are %v, the log says %v", id, open, book.open)
	}
	var aborted [][3]int64
	for _, a := range d.log.Reader().Aborted(0, 1<<40) {
		aborted = append(aborted, [3]int64{a.ProducerID, a.FirstOffset, a.LastOffset})
	}
	if !reflect.DeepEqual(aborted, book.aborted) {
		g.t.Fatalf("member %d: aborted are %v, the log says %v", id, aborted, book.aborted)
	}
}

// appendTransactional appends a batch that its coordinator has registered, and end writes a marker of that epoch.
func (g *group) appendTransactional(id uint64, pid int64, epoch int16) *request {
	b := replicatest.Batch(pid, epoch, -1, 1, 1)
	b.StampTransaction()
	r := &request{pid: pid}
	r.Append = msg.Append{Batches: batches(b), Acks: -1, LeaderEpoch: -1, Sink: r}
	g.members[id].core.Append(&r.Append)
	g.drive(id)
	return r
}

// markersRequest is a request for markers, and its answer.
type markersRequest struct {
	msg.WriteMarkers
	answered bool
	err      error
}

func (g *group) end(id uint64, markers ...msg.Marker) *markersRequest {
	q := &markersRequest{WriteMarkers: msg.WriteMarkers{Markers: markers}}
	q.Done = func(err error) { q.answered, q.err = true, err }
	g.members[id].core.WriteMarkers(&q.WriteMarkers, g.now)
	g.drive(id)
	return q
}

// successorOf returns the member that has the most of the log beside the leader.
func (g *group) successorOf(leader uint64) uint64 {
	a, b := leader%3+1, (leader+1)%3+1
	lastA, lastB := g.logs[a].LastIndex(), g.logs[b].LastIndex()
	termA, _ := g.logs[a].Term(lastA)
	termB, _ := g.logs[b].Term(lastB)
	if termA > termB || termA == termB && lastA >= lastB {
		return a
	}
	return b
}

// Members crash, lead in turn, save their state at any time, and lose what was not committed.
func TestTransactionsMatchTheLogOnEveryMember(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 11))
		g := newGroup(t, 1, 2, 3)
		g.elect(1)
		leader := uint64(1)
		epochs := map[int64]int16{}
		for range 120 {
			pid := int64(rng.IntN(5))
			switch n := rng.IntN(20); {
			case n < 8:
				g.appendTransactional(leader, pid, epochs[pid])
			case n < 10:
				g.append(leader, -1, 0, 1)
			case n < 15:
				epochs[pid]++
				g.end(leader, msg.Marker{ProducerID: pid, Epoch: epochs[pid], Version: msg.TransactionV2, Commit: rng.IntN(2) == 0,
					CoordinatorEpoch: 1})
			case n == 15:
				c := g.members[1+rng.Uint64N(3)].core
				c.maintenance.saveNow = c.applied > 0
			case n == 16:
				id := 1 + rng.Uint64N(3)
				g.logs[id].Crash(g.logs[id].Durable + rng.Uint64N(3))
				g.open(id)
				if id == leader {
					g.now = g.now.Add(10 * time.Second) // until then, the opened member gives nobody its vote
					leader = g.successorOf(leader)
					g.elect(leader)
				}
			case n == 17:
				g.now = g.now.Add(10 * time.Second)
				leader = g.successorOf(leader)
				g.elect(leader)
			case n == 18:
				g.members[leader].core.DeleteRecords(&msg.DeleteRecords{Offset: -1, Done: func(int64, error) {}})
				g.drive(leader)
			default:
				g.deliverAll()
				g.checkTransactions(leader)
			}
		}
		g.tick(leader, heartbeatTicks)
		g.deliverAll()
		for id := range g.members {
			g.checkTransactions(id)
		}
	}
}

// Wherever a crash ends the log, and whatever state was saved before, recovery finds the same transactions as a reader
// of the whole log.
func TestTransactionsAreRecoveredAtEachEntry(t *testing.T) {
	run := func(entries, savedAt int) {
		g := newGroup(t, 1)
		g.lead()
		for i := range entries {
			if i == savedAt {
				g.members[1].core.maintenance.saveNow = true
				g.drive(1)
			}
			switch pid := int64(i % 3); {
			case i%5 == 4:
				g.end(1, msg.Marker{ProducerID: pid, Version: msg.TransactionV1, Commit: i%2 == 0, CoordinatorEpoch: 1})
			default:
				g.appendTransactional(1, pid, 0)
			}
			g.flush(1, -1)
		}
		g.logs[1].Crash(g.logs[1].LastIndex())
		g.open(1)
		g.lead()
		g.checkTransactions(1)
	}
	for entries := range 16 {
		for savedAt := range entries {
			run(entries, savedAt)
		}
	}
}

func TestLeaderChangeForgetsRegistrations(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.deliverAll()
	first := func(id uint64) *request {
		b := replicatest.Batch(7, 0, 0, 1, 1)
		b.StampTransaction()
		r := &request{}
		r.Append = msg.Append{Batches: batches(b), Acks: -1, LeaderEpoch: -1, Sink: r,
			Transaction: &msg.AppendTransaction{TransactionalID: "x", Version: msg.TransactionV1}}
		g.members[id].core.Append(&r.Append)
		g.drive(id)
		return r
	}
	waits := first(1)
	g.elect(2)
	g.tick(2, heartbeatTicks)
	g.deliverAll()
	if !errors.Is(waits.Err, kerr.NotLeaderForPartition) {
		t.Fatalf("the new leader decides about it, and it was answered %v, %v", waits.answered, waits.Err)
	}
	// The coordinator's answer to the old leader comes late, when it leads again.
	old := g.members[1].questions[0]
	g.elect(1)
	g.deliverAll()
	g.members[1].core.Registered(old, nil, g.now)
	again := first(1)
	g.deliverAll()
	if again.answered || len(g.members[1].questions) != 2 {
		t.Fatalf("answered %v after %d questions, want another question", again.answered, len(g.members[1].questions))
	}
}

// A marker is written at once, while batches may wait for room among the proposals. A late batch of a transaction that
// keeps its epoch must not get behind the marker: it would open a transaction that nobody ends.
func TestQueuedBatchesFailWhenTheirTransactionEnds(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	g.appendTransactional(1, 7, 0)
	g.deliverAll()
	late := &request{}
	b := replicatest.Batch(7, 0, -1, 1, 1)
	b.StampTransaction()
	late.Append = msg.Append{Batches: batches(b), Acks: -1, LeaderEpoch: -1, Sink: late}
	other := &request{}
	other.Append = msg.Append{Batches: batches(replicatest.Batch(-1, 0, 0, 1, 1)), Acks: -1, LeaderEpoch: -1, Sink: other}
	g.members[1].core.Append(&late.Append)
	g.members[1].core.Append(&other.Append)
	ended := g.end(1, msg.Marker{ProducerID: 7, Version: msg.TransactionV1, Commit: true, CoordinatorEpoch: 1})
	g.deliverAll()
	if !errors.Is(late.Err, kerr.InvalidTxnState) || other.Err != nil || !other.answered || !ended.answered || ended.err != nil {
		t.Fatalf("the late batch: %v; another one: %v; the marker: %v", late.Err, other.Err, ended.err)
	}
	g.checkTransactions(1)
}

// The entries are committed by the others, and this replica's disk is slow. Committed records are readable, but whether
// a transaction has ended is only known when its marker is applied.
func TestLastStableOffsetWaitsForApplication(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.deliverAll()
	others := func() {
		for len(g.wire) > 0 {
			g.deliver(0)
			g.flush(2, -1)
			g.flush(3, -1)
		}
	}
	check := func(what string, stable, high int64) {
		t.Helper()
		if s := g.members[1].core.State(g.now); s.LastStable != stable || s.HighWatermark != high {
			t.Errorf("%s: stable is %d of %d, want %d of %d", what, s.LastStable, s.HighWatermark, stable, high)
		}
	}
	g.append(1, -1, 0, 1)
	others()
	check("a batch without a transaction", 1, 1)
	g.flush(1, -1)
	g.appendTransactional(1, 7, 0)
	others()
	check("a transaction that is not applied", 1, 2)
	g.flush(1, -1)
	g.end(1, msg.Marker{ProducerID: 7, Epoch: 1, Version: msg.TransactionV2, Commit: true, CoordinatorEpoch: 1})
	others()
	check("a marker that is not applied", 1, 3)
	g.deliverAll()
	check("everything is applied", 3, 3)
}

// The outcome of everything before the last stable offset is known, and stays so, whatever is written next.
func TestLastStableOffsetNeverGoesBack(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.deliverAll()
	g.append(1, -1, 0, 1)
	for len(g.wire) > 0 { // the leader's own disk is slow, so the batch is committed and not applied
		g.deliver(0)
		g.flush(2, -1)
		g.flush(3, -1)
	}
	before := g.members[1].core.State(g.now).LastStable
	g.appendTransactional(1, 7, 0)
	if after := g.members[1].core.State(g.now).LastStable; before != 1 || after != before {
		t.Errorf("the last stable offset was %d, and %d once a transaction had begun; want 1 both times", before, after)
	}
}

// A group coordinator writes the offsets of several transactions, their markers and its other records with one append.
func TestOneAppendCanHoldSeveralTransactions(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.deliverAll()
	transactional := func(pid int64, epoch int16) record.Batch {
		b := replicatest.Batch(pid, epoch, -1, 1, 1)
		b.StampTransaction()
		return b
	}
	marker := func(pid int64, epoch int16, commit bool) record.Batch {
		return record.BuildMarker(record.Marker{ProducerID: pid, ProducerEpoch: epoch, Commit: commit, CoordinatorEpoch: 1}, g.now)
	}
	write := func(all ...record.Batch) error {
		r := &request{}
		r.Append = msg.Append{Batches: all, Acks: -1, LeaderEpoch: -1, Sink: r}
		g.members[1].core.Append(&r.Append)
		g.drive(1)
		g.deliverAll()
		if !r.answered {
			t.Fatal("an append was not answered")
		}
		return r.Err
	}
	plain := replicatest.Batch(-1, 0, 0, 1, 1)
	if err := write(plain, transactional(7, 0), transactional(8, 0), marker(7, 1, true), transactional(7, 1)); err != nil {
		t.Fatal(err)
	}
	g.checkTransactions(1)
	if err := write(marker(7, 2, false), marker(8, 1, true)); err != nil {
		t.Fatal(err)
	}
	if err := write(transactional(8, 0)); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("a batch with the epoch of an ended transaction: %v, want INVALID_PRODUCER_EPOCH", err)
	}
	if err := write(replicatest.Batch(-1, 0, 0, 1, 1), replicatest.Batch(9, 0, 0, 1, 1)); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("a batch with a sequence number among others: %v, want INVALID_RECORD", err)
	}
	g.tick(1, heartbeatTicks)
	g.deliverAll()
	for id := range g.members {
		g.checkTransactions(id)
	}
}

func TestAppendedMarkersMayUseTheDiskReserve(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	g.members[1].core.Room = func(int) error { return errors.New("the disk is full") }
	if r := g.appendTransactional(1, 7, 0); !errors.Is(r.Err, kerr.KafkaStorageError) {
		t.Errorf("a batch of a transaction: %v, want KAFKA_STORAGE_ERROR", r.Err)
	}
	r := &request{}
	r.Append = msg.Append{Batches: batches(record.BuildMarker(record.Marker{ProducerID: 7, ProducerEpoch: 1}, g.now)), Acks: -1,
		LeaderEpoch: -1, Sink: r}
	g.members[1].core.Append(&r.Append)
	g.drive(1)
	g.deliverAll()
	if !r.answered || r.Err != nil {
		t.Errorf("a marker: answered %v, error %v", r.answered, r.Err)
	}
}

// A release without transactions must be able to read the state of a partition that has none.
func TestSavedStateHasNewVersionOnlyWithTransactions(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	g.append(1, 5, 0, 1)
	g.deliverAll()
	version := func() byte {
		_, p, err := g.members[1].core.SnapshotNow()
		if err != nil {
			t.Fatal(err)
		}
		return p[0]
	}
	if v := version(); v != plainStateVersion {
		t.Errorf("without transactions the state has version %d, want %d", v, plainStateVersion)
	}
	g.appendTransactional(1, 7, 0)
	g.deliverAll()
	if v := version(); v != localStateVersion {
		t.Errorf("with a transaction the state has version %d, want %d", v, localStateVersion)
	}
}
