package txn

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

// TestEveryTransactionHasOneOutcome runs producers, partitions and coordinators with random failures: requests whose
// answers are lost, markers that are lost or written without an answer, and coordinators that are replaced while they
// still run.
//
// In the end, all partitions of a transaction must know the same outcome, which is the one that its producer was told. A
// coordinator that loads the log must have the state of the one that wrote it, after every step.
func TestEveryTransactionHasOneOutcome(t *testing.T) {
	seeds := long.Size(20, 100)
	for seed := range uint64(seeds) {
		w := newWorld(t, seed)
		for range 300 {
			w.step()
			w.checkReplay()
		}
		w.finish()
	}
}

// world has two coordinators, of which only the second one leads, with simulated partitions and clients.
type world struct {
	*coreTest
	seed      uint64
	random    *rand.Rand
	old       *core
	producers []*producer
	logs      map[msg.TopicPartition]map[int64]*written // what producers have written, by producer id
	markers   []*delivery
	outcomes  map[string]bool // the outcome of each transaction, as partitions and producers know it
}

// producer uses a transactional id. It has at most one request at a time.
type producer struct {
	name    string
	version msg.TransactionVersion
	id      int64
	epoch   int16
	number  int // of its current transaction
	began   bool
	request request
}

// written is a partition's state of a producer.
type written struct {
	epoch       int16
	coordinator int32
	open        string // the open transaction, or ""
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{coreTest: newCoreTest(t), seed: seed, random: rand.New(rand.NewPCG(seed, 1)), outcomes: map[string]bool{},
		logs: map[msg.TopicPartition]map[int64]*written{}}
	for i := range 3 {
		w.logs[w.partition(fmt.Sprintf("t-%d", i)).TopicPartition] = map[int64]*written{}
	}
	for i, version := range []msg.TransactionVersion{1, 2, 2} {
		w.producers = append(w.producers, &producer{name: fmt.Sprintf("x%d", i), version: version, id: noID, epoch: noEpoch})
	}
	return w
}

func (w *world) step() {
	switch n := w.random.IntN(100); {
	case n < 2:
		w.stopOld()
		w.old = w.core
		w.load()
	case n < 10:
		w.now = w.now.Add(time.Duration(w.random.IntN(8000)) * time.Millisecond)
		w.core.Tick(w.now)
	case n < 40:
		w.writeMarkers()
	default:
		w.act(w.producers[w.random.IntN(len(w.producers))])
	}
	w.carryOut(w.core, true)
	if w.old != nil {
		w.carryOut(w.old, false)
	}
}

// stopOld ends the previous coordinator, which notices at last that it no longer leads.
func (w *world) stopOld() {
	if w.old != nil {
		w.old.Stop(kerr.NotCoordinator)
		w.carryOut(w.old, false)
		w.old = nil
	}
}

// carryOut executes the effects of a core. If it no longer leads, its records are refused, and the effects that follow
// them are dropped.
func (w *world) carryOut(c *core, leads bool) {
	for {
		out := c.TakeEffects()
		if leads {
			w.log = append(w.log, out.Records...)
		}
		for _, a := range out.Answers {
			if leads {
				a.Request.Answer(a.Err)
			} else {
				a.Request.Answer(kerr.NotCoordinator)
			}
		}
		if len(out.Sends) == 0 || !leads {
			return
		}
		for _, m := range out.Sends {
			if d, is := m.(*delivery); is {
				w.markers = append(w.markers, d)
				continue
			}
			w.nextID++
			c.Receive(newProducerID{w.nextID, nil}, w.now)
		}
	}
}

// writeMarkers delivers one request with markers, perhaps from a previous coordinator.
func (w *world) writeMarkers() {
	if len(w.markers) == 0 {
		return
	}
	i := w.random.IntN(len(w.markers))
	d := w.markers[i]
	w.markers = slices.Delete(w.markers, i, i+1)
	var err error
	if w.random.IntN(4) > 0 {
		for i := range d.request.Markers {
			d.request.Markers[i].Err = w.mark(d.to.TopicPartition, d.request.Markers[i])
		}
	} else {
		err = kerr.NotLeaderForPartition
	}
	if w.random.IntN(4) == 0 {
		err = kerr.RequestTimedOut
	}
	w.core.Receive(delivered{d, err}, w.now)
}

// mark handles a marker as a partition does.
func (w *world) mark(at msg.TopicPartition, k msg.Marker) error {
	p := w.logs[at][k.ProducerID]
	if p == nil {
		p = &written{epoch: noEpoch}
		w.logs[at][k.ProducerID] = p
	}
	switch {
	case k.CoordinatorEpoch < p.coordinator:
		return kerr.TransactionCoordinatorFenced
	case k.Epoch < p.epoch, p.open != "" && k.Version == msg.TransactionV2 && k.Epoch == p.epoch:
		return kerr.InvalidProducerEpoch
	}
	if p.open != "" {
		w.settle(p.open, k.Commit, "partition "+at.String())
	}
	p.epoch, p.coordinator, p.open = k.Epoch, k.CoordinatorEpoch, ""
	return nil
}

// settle notes the outcome of a transaction, which must be the same for all that know it.
func (w *world) settle(transaction string, commit bool, who string) {
	if known, is := w.outcomes[transaction]; is && known != commit {
		w.t.Fatalf("seed %d: %s was told that transaction %s committed: %v, and others the opposite", w.seed, who, transaction, commit)
	}
	w.outcomes[transaction] = commit
}

// act lets a producer send its next request, to either coordinator.
func (w *world) act(p *producer) {
	if p.request != nil {
		return
	}
	identity := msg.Producer{TransactionalID: p.name, ID: p.id, Epoch: p.epoch}
	switch n := w.random.IntN(20); {
	case p.id == noID || n == 0:
		w.initialise(p, identity)
	case n < 12:
		w.write(p, identity)
	case p.began || p.version == msg.TransactionV2 && n < 14:
		w.end(p, identity, p.began && w.random.IntN(3) > 0)
	}
}

func (w *world) initialise(p *producer, identity msg.Producer) {
	if w.random.IntN(2) == 0 {
		identity.ID, identity.Epoch = noID, noEpoch // another instance
	}
	q := &msg.InitTransactions{Producer: identity, Timeout: 10 * time.Second}
	w.request(p, q, func(err error) {
		p.id, p.epoch = noID, noEpoch
		if err == nil {
			p.id, p.epoch, p.began = q.NewID, q.NewEpoch, false
			p.number++
		}
	})
}

// write registers partitions and writes to them once that is confirmed.
func (w *world) write(p *producer, identity msg.Producer) {
	q := &msg.AddToTransaction{Producer: identity, Version: p.version}
	for i := range 3 {
		if w.random.IntN(2) == 0 {
			q.Partitions = append(q.Partitions, w.partition(fmt.Sprintf("t-%d", i)))
		}
	}
	w.request(p, q, func(err error) {
		if err != nil {
			p.failed(err)
			return
		}
		for _, at := range q.Partitions {
			if known := w.logs[at.TopicPartition][p.id]; known == nil {
				w.logs[at.TopicPartition][p.id] = &written{epoch: p.epoch}
			} else if known.epoch > p.epoch {
				p.id = noID // fenced
				return
			}
			p.began = true
			known := w.logs[at.TopicPartition][p.id]
			known.epoch, known.open = p.epoch, fmt.Sprintf("%s/%d", p.name, p.number)
		}
	})
}

func (w *world) end(p *producer, identity msg.Producer, commit bool) {
	q := &msg.EndTransaction{Producer: identity, Version: p.version, Commit: commit}
	w.request(p, q, func(err error) {
		if err != nil {
			p.failed(err)
			return
		}
		if p.began {
			w.settle(fmt.Sprintf("%s/%d", p.name, p.number), commit, "the producer")
		}
		p.id, p.epoch, p.began = q.NewID, q.NewEpoch, false
		p.number++
	})
}

// failed removes a producer whose request was refused permanently, or has an unknown outcome.
func (p *producer) failed(err error) {
	if code(err) != "CONCURRENT_TRANSACTIONS" {
		p.id = noID
	}
}

func (w *world) request(p *producer, q request, done func(error)) {
	p.request = q
	q.(interface{ Slot() *msg.Completion }).Slot().Done = func(err error) {
		p.request = nil
		done(err)
	}
	if w.old != nil && w.random.IntN(4) == 0 {
		w.old.Handle(q, w.now)
		return
	}
	w.core.Handle(q, w.now)
}

// checkReplay compares the state of the coordinator with the state that results from replaying its log.
func (w *world) checkReplay() {
	next := newCore(w.epoch)
	for _, r := range w.log {
		if err := next.Replay(record.Build([]record.Record{r}, w.now), r); err != nil {
			w.t.Fatal(err)
		}
	}
	if len(next.transactions) != len(w.core.transactions) {
		w.t.Fatalf("seed %d: after loading there are %d ids, want %d", w.seed, len(next.transactions), len(w.core.transactions))
	}
	for id, t := range w.core.transactions {
		if loaded := next.transactions[id]; !reflect.DeepEqual(loaded.state, t.state) {
			w.t.Fatalf("seed %d: after loading %s is\n%+v, want\n%+v", w.seed, id, loaded.state, t.state)
		}
	}
}

// finish lets all transactions end. Then no partition has an open one.
func (w *world) finish() {
	w.stopOld()
	for range 100 {
		w.now = w.now.Add(time.Second)
		w.core.Tick(w.now)
		w.carryOut(w.core, true)
		for len(w.markers) > 0 {
			w.writeMarkers()
			w.carryOut(w.core, true)
		}
	}
	for _, p := range w.producers {
		if p.request != nil {
			w.t.Errorf("seed %d: a request of %s was never answered: %+v", w.seed, p.name, p.request)
		}
	}
	for at, producers := range w.logs {
		for id, p := range producers {
			if p.open != "" {
				w.t.Errorf("seed %d: transaction %s of producer id %d is still open in %s", w.seed, p.open, id, at)
			}
		}
	}
}

var _ statelog.Request = &msg.EndTransaction{}
