package share

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/quota"
)

const (
	// MaxTakeBytes limits the batches that one Take returns, except for the first. MaxTakeWait limits its wait, and MaxTopics its topics.
	MaxTakeBytes = 4 << 20
	MaxTakeWait  = time.Minute
	MaxTopics    = 100
	// hedgeDelay is the least time that a Take waits for one node before it also asks the next, and the pause after an empty response.
	hedgeDelay = 50 * time.Millisecond
	// legWait is how long a request waits at a node. Then the leaders are looked up again.
	legWait = 2 * time.Second
)

// Take is a worker's request for records.
type Take struct {
	Worker
	Topics []string
	// MaxRecords is 1 or more. MaxBytes is 1 MiB if it is 0.
	MaxRecords, MaxBytes int
	Wait                 time.Duration
	// Fresh is that of Request.
	Fresh int
}

// Taken is the result of a Take. It must be released.
type Taken struct {
	// Deliveries have no errors, and are empty if there was nothing to take. Topics has the names of their topics.
	Deliveries []Delivery
	Topics     map[msg.TopicID]string
	// Lock is how long the records are locked.
	Lock time.Duration

	memory *budget.Reservation
	undo   func()
}

// Release returns the memory of the batches.
func (t *Taken) Release() {
	if t.memory != nil {
		t.memory.Release()
	}
}

// Return takes back the ranges that Deliveries has now, for a response that can't reach its worker.
func (t *Taken) Return() {
	if t.undo != nil {
		t.undo()
	}
}

// Take acquires records from the topics' leaders. It first asks one node after the other, and then waits at all of them. The first that
// has records wins, and what others hand out meanwhile is returned to them. cancel has done called at once.
func (s *Shares) Take(q Take, done func(*Taken, error)) (cancel func()) {
	now := s.o.Clock.Now()
	t := &taking{Shares: s, q: q, done: done, slot: s.busy.For(auth.PrincipalOf(q.Client)), legs: map[msg.NodeID]*Request{},
		rest: map[msg.NodeID]time.Time{}, began: now, deadline: now.Add(q.Wait), turn: s.turn.Add(1)}
	err := cmp.Or(s.check(q.Worker, q.Topics...), q.check(), s.o.Quotas.Consume(q.Client, 0))
	if err == nil && !t.slot.TryGrow(1) {
		err = errBusy
	}
	if err != nil {
		done(nil, err)
		return func() {}
	}
	t.rotation = s.rotations.find(&q, int(uint16(t.turn)))
	s.takings.add(t)
	t.step(func() {})
	return func() { t.step(func() { t.finish(&Taken{}, nil) }) }
}

func (q *Take) check() error {
	switch {
	case len(q.Topics) == 0 || len(q.Topics) > MaxTopics:
		return msg.Errorf(kerr.InvalidRequest, "got %d topics, want 1 to %d", len(q.Topics), MaxTopics)
	case q.MaxRecords < 1 || q.MaxRecords > MaxRecords:
		return msg.Errorf(kerr.InvalidRequest, "invalid number of records: got %d, want 1 to %d", q.MaxRecords, MaxRecords)
	case q.MaxBytes < 0 || q.MaxBytes > MaxTakeBytes:
		return msg.Errorf(kerr.InvalidRequest, "invalid number of bytes: got %d, want 0 to %d", q.MaxBytes, MaxTakeBytes)
	case q.Wait < 0 || q.Wait > MaxTakeWait:
		return msg.Errorf(kerr.InvalidRequest, "invalid wait: got %v, want 0 to %v", q.Wait, MaxTakeWait)
	}
	if at := slices.IndexFunc(q.Topics, msg.InternalTopic); at >= 0 {
		return msg.Errorf(kerr.InvalidTopicException, "invalid topic: %s is internal, and workers can't read it", q.Topics[at])
	}
	return model.CheckWorkerName(q.Name)
}

// taking is a Take under way.
type taking struct {
	*Shares
	q        Take
	done     func(*Taken, error)
	slot     budget.Reservation
	began    time.Time
	deadline time.Time
	turn     uint64
	rotation *rotation

	mu sync.Mutex
	// legs has the request in flight at each node. rest has an entry for each node that was asked, with the earliest time to ask again.
	legs map[msg.NodeID]*Request
	rest map[msg.NodeID]time.Time
	// owed is the leg in flight, if any, whose records are accepted even if the quota is used up by then.
	owed *Request
	// nextTry is when the next node is asked for the first time.
	nextTry time.Time
	topics  []*metadata.Topic
	names   map[msg.TopicID]string
	timer   clock.Timer
	// failure is the last error, and served is set once a node has responded without one.
	failure                       error
	served, interrupted, finished bool
	// later is run when mu is released, as responses may come at once.
	later []func()
}

// step calls f under the lock, and then does what is due.
func (t *taking) step(f func()) {
	t.mu.Lock()
	if f(); !t.finished {
		t.advance()
	}
	later := t.later
	t.later = nil
	t.mu.Unlock()
	for _, f := range later {
		f()
	}
}

func (t *taking) advance() {
	now := t.o.Clock.Now()
	nodes, err := t.leaders()
	throttled := t.o.Quotas.Consume(t.q.Client, 0)
	if err = cmp.Or(t.recheck(), err); err == nil && (t.owed == nil || now.Sub(t.began) >= legWait) {
		err = throttled
	}
	if err != nil {
		t.finish(nil, err)
		return
	}
	wait, wakeAt := min(max(t.deadline.Sub(now), 0), legWait), now.Add(legWait)
	untried := slices.IndexFunc(nodes, func(n msg.NodeID) bool { _, asked := t.rest[n]; return !asked })
	if t.interrupted {
		untried = -1
	}
	switch {
	case throttled != nil:
		wakeAt = t.began.Add(legWait)
	case untried >= 0 && len(nodes) > 1:
		if len(t.legs) == 0 || !now.Before(t.nextTry) {
			t.beginNextUntried(now)
		}
		wakeAt = t.nextTry
	case untried >= 0:
		t.begin(nodes[0], wait)
	case wait > 0:
		if len(nodes) == 0 {
			wakeAt = now.Add(hedgeDelay)
		}
		for _, node := range nodes {
			if at := t.rest[node]; t.legs[node] == nil && now.Before(at) {
				wakeAt = slices.MinFunc([]time.Time{at, wakeAt}, time.Time.Compare)
			} else if t.legs[node] == nil {
				t.begin(node, wait)
			}
		}
	case t.served && (len(t.legs) == 0 || now.Sub(t.deadline) >= legWait): // a node that hangs must not keep the worker from the others
		t.finish(&Taken{}, nil)
	case len(t.legs) == 0:
		t.finish(nil, cmp.Or(t.failure, error(msg.Errorf(kerr.LeaderNotAvailable, "the topics have no leaders at the moment: try again"))))
	}
	if t.timer != nil {
		t.timer.Stop()
	}
	if !t.finished {
		t.timer = t.o.Clock.AfterFunc(wakeAt.Sub(now), func() { t.step(func() {}) })
	}
}

// recheck returns why the worker may not go on.
func (t *taking) recheck() error {
	if t.isClosed() {
		return msg.Errorf(kerr.BrokerNotAvailable, "the node is stopping: send the request to another one")
	}
	err := rights.JoinGroup.Recheck(t.o.Authority, t.q.Client, t.q.Group)
	for _, topic := range t.q.Topics {
		err = cmp.Or(err, rights.Consume.Recheck(t.o.Authority, t.q.Client, topic))
	}
	return err
}

// leaders looks the topics up, and returns the nodes that lead them.
func (t *taking) leaders() (nodes []msg.NodeID, _ error) {
	image := t.o.Image()
	t.topics, t.names = t.topics[:0], map[msg.TopicID]string{}
	for _, name := range t.q.Topics {
		topic, exists := image.Topic(name)
		if !exists {
			return nil, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no topic %.255q: create it first", name)
		}
		t.topics, t.names[topic.ID] = append(t.topics, topic), name
		for p := 0; p < len(topic.Partitions) && len(nodes) < len(image.Nodes()); p++ {
			leader := t.o.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: int32(p)}).Leader
			if leader != msg.NoNode && !slices.Contains(nodes, leader) {
				nodes = append(nodes, leader)
			}
		}
	}
	return nodes, nil
}

// beginNextUntried asks the node whose turn it is among those that were not asked yet, without a wait.
func (t *taking) beginNextUntried(now time.Time) {
	partitions := 0
	for _, topic := range t.topics {
		partitions += len(topic.Partitions)
	}
	node, delay := t.rotation.advance(partitions, func(index int) msg.NodeID {
		topics := t.topics
		for ; index >= len(topics[0].Partitions); topics = topics[1:] {
			index -= len(topics[0].Partitions)
		}
		leader := t.o.Leadership(msg.TopicPartition{Topic: topics[0].ID, Partition: int32(index)}).Leader
		if _, asked := t.rest[leader]; asked {
			return msg.NoNode
		}
		return leader
	})
	if t.nextTry = now.Add(delay); node != msg.NoNode { // the leaders may have changed since they were looked up
		t.begin(node, 0)
		if t.owed == nil && t.rotation.swapOwed(node, false) {
			t.owed = t.legs[node]
		}
	}
}

func (t *taking) begin(node msg.NodeID, wait time.Duration) {
	q := t.q.request()
	q.ID, q.MaxRecords, q.MaxBytes, q.Wait = t.lastID.Add(1)<<16|uint64(uint16(t.o.Node)), t.q.MaxRecords, cmp.Or(t.q.MaxBytes, 1<<20), wait
	q.Fresh = t.q.Fresh
	q.Topics = slices.SortedFunc(maps.Keys(t.names), func(a, b msg.TopicID) int { return slices.Compare(a[:], b[:]) })
	memory, names, sent := t.transit.For(q.Principal), t.names, t.o.Clock.Now()
	q.Began, q.Payer, q.Memory, t.legs[node], t.rest[node] = t.began.UnixNano(), t.q.Client, &memory, q, time.Time{}
	if wait > 0 {
		t.rest[node] = sent.Add(hedgeDelay)
	}
	t.later = append(t.later, func() {
		t.send(node, q, func(r *Response) { t.step(func() { t.receive(node, q, sent, names, r) }) })
	})
}

func (t *taking) receive(node msg.NodeID, q *Request, sent time.Time, names map[msg.TopicID]string, r *Response) {
	delete(t.legs, node)
	taken := &Taken{Topics: names, Lock: r.Lock, memory: q.Memory}
	var failure error
	for _, d := range r.Deliveries {
		if d.Err == nil {
			taken.Deliveries = append(taken.Deliveries, d)
		} else if failure = d.Err; d.Partition.Partition >= 0 {
			failure = model.InPartition("reading", names[d.Partition.Topic], d.Partition.Partition, d.Err)
		}
	}
	if taken.Deliveries != nil && q.Wait == 0 {
		t.rotation.noteLatency(node, t.o.Clock.Now().Sub(sent))
	}
	taken.undo = func() {
		undo := t.q.request()
		if undo.Acks = (&Response{Deliveries: taken.Deliveries}).Returns(); undo.Acks != nil {
			t.sendAcks(undo, func([]Acked) {}) // if that fails, the locks expire
		}
	}
	wanted := taken.Deliveries != nil && !t.finished && t.recheck() == nil
	switch {
	case !wanted || node == t.o.Node: // only another node knows nothing of the quota here
	case q == t.owed:
		t.o.Quotas.Charge(t.q.Client, quota.Consumed, float64(r.Bytes()))
	default:
		wanted = t.o.Quotas.Consume(t.q.Client, r.Bytes()) == nil
	}
	if q == t.owed {
		t.owed = nil
	}
	switch {
	case wanted:
		t.finish(taken, nil)
		return
	case taken.Deliveries != nil:
		t.later = append(t.later, taken.Return)
		if q.Wait == 0 {
			t.rotation.swapOwed(node, true)
		}
	case failure == nil:
		t.served = true
	case passes(failure) && msg.Code(failure) != kerr.KafkaStorageError.Code:
		t.failure, t.rest[node] = failure, t.o.Clock.Now().Add(2*hedgeDelay)
	default:
		t.finish(nil, failure)
	}
	taken.Release()
}

func (t *taking) finish(taken *Taken, err error) {
	if t.finished {
		return
	}
	if t.finished = true; t.timer != nil {
		t.timer.Stop()
	}
	t.slot.Release()
	t.takings.remove(t)
	t.cancelLegs()
	t.later = append(t.later, func() { t.done(taken, err) })
}

// cancelLegs ends the waits at the nodes.
func (t *taking) cancelLegs() {
	for _, node := range slices.Sorted(maps.Keys(t.legs)) {
		if q := t.legs[node]; q.Wait > 0 {
			t.later = append(t.later, func() { t.send(node, q.Cancellation(), func(*Response) {}) })
		}
	}
}
