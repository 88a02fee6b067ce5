package kafka

import (
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/wal/record"
)

// testEnv replaces the parts of a node that a server uses, in memory: the metadata image, partitions that this node
// leads, and a controller that carries out requests immediately.
type testEnv struct {
	testing.TB
	mu               sync.Mutex
	image            *metadata.Image
	partitions       map[msg.TopicPartition]*fakePartition
	remoteLeaders    map[msg.TopicPartition]msg.Leadership // as set by setLeader
	nextProducerID   int64
	controllerErr    error // with which the controller fails requests
	requestCount     int   // received by the controller
	controllerSilent bool  // the controller does not answer
	reassignments    []*msg.Reassignment
	nodeChanges      []*msg.ChangeNode
	quorumMembers    []msg.Member
	authority        *auth.Authority   // nil unless withRights was called
	decide           func(msg.Request) // carries out the requests that Post does not know; nil rejects them
}

func newTestEnv(t testing.TB) *testEnv {
	cluster := metadatatest.New(t)
	env := &testEnv{TB: t, image: cluster.Image(), partitions: map[msg.TopicPartition]*fakePartition{},
		remoteLeaders: map[msg.TopicPartition]msg.Leadership{}}
	env.registerNode(1, "", 9092)
	env.partitions[metadataLog] = newFakePartition()
	env.setLeader(1, 1, metadataLog)
	return env
}

func (env *testEnv) registerNode(id msg.NodeID, rack string, port int32) {
	node := metadatatest.Node(id, rack)
	node.Listeners = map[string]metadata.Endpoint{"kafka": {Host: "127.0.0.1", Port: port}}
	env.apply(node)
}

// apply applies records to the metadata image. The caller must not hold env.mu.
func (env *testEnv) apply(records ...metadata.Record) {
	env.Helper()
	env.mu.Lock()
	defer env.mu.Unlock()
	env.image = metadatatest.From(env, env.image).Apply(records...).Image()
}

// commit is like apply, and also advances the image's offset.
func (env *testEnv) commit(r metadata.Record) {
	env.mu.Lock()
	defer env.mu.Unlock()
	b := record.Build([]record.Record{metadata.Encode(r)}, time.UnixMilli(0))
	b.Stamp(env.image.Offset()+1, 0)
	next, _, err := env.image.Apply(b)
	if err != nil {
		env.Error(err)
		return
	}
	env.image = next
}

// topicID returns an id that is easy to read: the name's bytes, then zeros.
func topicID(name string) msg.TopicID {
	id := msg.TopicID{}
	copy(id[:], name)
	return id
}

// createTopic creates a topic whose partitions are led by node 1. Each config has the form key=value.
func (env *testEnv) createTopic(name string, partitions int, configs ...string) []*fakePartition {
	env.mu.Lock()
	defer env.mu.Unlock()
	id, created := topicID(name), make([]*fakePartition, partitions)
	for i := range created {
		created[i] = newFakePartition()
		env.partitions[msg.TopicPartition{Topic: id, Partition: int32(i)}] = created[i]
	}
	cluster := metadatatest.From(env, env.image).Topic(name, id, partitions)
	for _, c := range configs {
		key, value, _ := strings.Cut(c, "=")
		cluster.Apply(metadata.SetConfig(msg.TopicResource, name, key, value))
	}
	env.image = cluster.Image()
	return created
}

// createRemoteTopic creates a topic with one partition, which has replicas on these nodes but is not hosted here.
func (env *testEnv) createRemoteTopic(name string, replicas ...msg.NodeID) msg.TopicPartition {
	env.mu.Lock()
	defer env.mu.Unlock()
	env.image = metadatatest.From(env, env.image).Topic(name, topicID(name), 1, replicas...).Image()
	return msg.TopicPartition{Topic: topicID(name)}
}

// startServer starts a server that uses this environment.
func (env *testEnv) startServer(change ...func(*Options)) (*Server, string) {
	return startServer(env.TB, append([]func(*Options){func(o *Options) {
		o.Image, o.Directory, o.At, o.Random = env.Image, env, env.locate, rand.Reader
		o.Static = map[string]string{}
	}}, change...)...)
}

func (env *testEnv) Image() *metadata.Image {
	env.mu.Lock()
	defer env.mu.Unlock()
	return env.image
}

func (env *testEnv) Partition(tp msg.TopicPartition) (msg.Partition, bool) {
	env.mu.Lock()
	defer env.mu.Unlock()
	p, ok := env.partitions[tp]
	if !ok {
		return nil, false
	}
	return p, true
}

// Leadership returns what setLeader has set for a partition, or else what the hosted partition's view shows.
func (env *testEnv) Leadership(tp msg.TopicPartition) (msg.Leadership, bool) {
	env.mu.Lock()
	defer env.mu.Unlock()
	if known, ok := env.remoteLeaders[tp]; ok {
		return known, true
	}
	p, ok := env.partitions[tp]
	if !ok {
		return msg.Leadership{Leader: msg.NoNode}, false
	}
	s := p.View().State()
	return msg.Leadership{Leader: s.Leader, Epoch: s.Epoch, InSync: s.InSync}, true
}

// setLeader sets the leader of a partition as known to this node.
func (env *testEnv) setLeader(node msg.NodeID, epoch int32, tp msg.TopicPartition, inSync ...msg.NodeID) {
	env.mu.Lock()
	defer env.mu.Unlock()
	env.remoteLeaders[tp] = msg.Leadership{Leader: node, Epoch: epoch, InSync: inSync}
}

// locate finds actors: the active controller, the partitions of this node, and the leaders of remote partitions.
func (env *testEnv) locate(node msg.NodeID, name string) msg.Target {
	env.mu.Lock()
	defer env.mu.Unlock()
	if name == msg.ControllerName && node == env.remoteLeaders[metadataLog].Leader {
		return env
	}
	for tp, p := range env.partitions {
		if name == msg.PartitionName(tp) && node == 1 {
			return p
		}
	}
	for tp, led := range env.remoteLeaders {
		if name == msg.PartitionName(tp) && node == led.Leader {
			return remotePartition{env, tp}
		}
	}
	return missingActor{}
}

// remotePartition is led by another node. It transfers its leadership on request, except to node 3.
type remotePartition struct {
	env *testEnv
	id  msg.TopicPartition
}

func (p remotePartition) Post(m msg.Message) error {
	q := m.(*msg.Transfer)
	if q.To == 3 {
		q.Refuse(msg.Errorf(kerr.PreferredLeaderNotAvailable, "node 3 is not caught up"))
		return nil
	}
	p.env.setLeader(q.To, 9, p.id, q.To)
	if t, _ := p.env.Image().TopicByID(p.id.Topic); t.Name == "returned" { // by an earlier transfer
		q.Refuse(kerr.NotLeaderForPartition)
		return nil
	}
	q.Answer(nil)
	return nil
}

// missingActor rejects every message, like the address of an actor that does not exist.
type missingActor struct{}

func (missingActor) Post(msg.Message) error { return msg.ErrStopped }

var metadataLog = msg.TopicPartition{Topic: msg.MetadataTopicID}

// raceBarrierMu orders the writes of fake actors before the reads of the test that has received the reply. The socket
// does that as well, but the race detector does not know it.
var raceBarrierMu sync.Mutex

func raceBarrier() {
	raceBarrierMu.Lock()
	defer raceBarrierMu.Unlock()
}

// Post implements msg.Target: the environment is the active controller, too.
func (env *testEnv) Post(m msg.Message) error {
	defer raceBarrier()
	env.mu.Lock()
	controllerErr, controllerSilent := env.controllerErr, env.controllerSilent
	env.requestCount++
	env.mu.Unlock()
	if controllerSilent {
		return nil
	}
	switch q := m.(type) {
	case *msg.CreateTopics:
		for _, t := range q.Topics {
			if controllerErr != nil {
				t.Err = controllerErr
				continue
			}
			env.createTopic(t.Name, 1)
			t.ID = topicID(t.Name)
		}
		q.Answer(nil)
	case *msg.AllocateProducerIDs:
		env.mu.Lock()
		q.First, q.Count = env.nextProducerID, 150
		env.nextProducerID += q.Count
		env.mu.Unlock()
		q.Answer(controllerErr)
	case *msg.AlterAssignments:
		for _, p := range q.Partitions {
			env.reassignments = append(env.reassignments, p)
			if _, exists := env.Image().Topic(p.Topic); !exists {
				p.Err = msg.Errorf(kerr.UnknownTopicOrPartition, "there is no topic %s", p.Topic)
			}
		}
		q.Answer(controllerErr)
	case *msg.AlterConfigs:
		r := q.Resources[0]
		if r.Err = controllerErr; r.Err == nil && !q.ValidateOnly {
			env.commit(metadata.SetConfig(r.Type, r.Name, r.Ops[0].Name, *r.Ops[0].Value))
		}
		q.Answer(nil)
	case *msg.ChangeNode:
		env.nodeChanges = append(env.nodeChanges, q)
		q.Answer(controllerErr)
	case *msg.DescribeQuorum:
		q.Leader, q.Epoch, q.HighWatermark, q.Members = 2, 5, 70, env.quorumMembers
		q.Answer(controllerErr)
	default:
		if env.decide != nil {
			env.decide(m.(msg.Request))
			return nil
		}
		m.(msg.Request).Refuse(kerr.InvalidRequest)
	}
	return nil
}

// controllerRequests returns the number of requests that the controller has received.
func (env *testEnv) controllerRequests() int {
	env.mu.Lock()
	defer env.mu.Unlock()
	return env.requestCount
}

// fakePartition is a partition without an actor or a log on disk.
type fakePartition struct {
	mu          sync.Mutex
	state       msg.State
	batches     []record.Batch
	aborted     []msg.AbortedTransaction
	members     []msg.Member
	waits       []*msg.Wait
	idle        bool          // reads return nothing until a Wait has ended
	openErr     error         // why the log of the idle partition can't be opened
	mailboxFull bool          // Post fails with ErrMailboxFull
	holdAppends bool          // appends are accepted and not answered
	heldAppends []*msg.Append // appends that were accepted and not answered
	appendErr   error         // the error with which appends fail
	appendCount int           // appends accepted
	postCount   int           // messages received
	// discardRecords makes appends succeed at offset 0 without storing the batches, for benchmarks.
	discardRecords bool
	readGate       chan struct{} // if not nil, reads wait until it is closed
	file           *fakeFile     // batches that are served from a file
	consumed       consumedBytes
}

func newFakePartition() *fakePartition {
	return &fakePartition{state: msg.State{Role: msg.Leader, Leader: 1, Epoch: 3, Replicas: []msg.NodeID{1}, InSync: []msg.NodeID{1}}}
}

func (p *fakePartition) Post(m msg.Message) error {
	p.mu.Lock()
	p.postCount++
	switch q := m.(type) {
	case *msg.Append:
		if p.mailboxFull {
			p.mu.Unlock()
			return msg.ErrMailboxFull
		}
		p.appendCount++
		if p.holdAppends {
			p.heldAppends = append(p.heldAppends, q)
			p.mu.Unlock()
			return nil
		}
		p.mu.Unlock()
		p.answer(q)
		return nil
	case *msg.DeleteRecords:
		p.mu.Unlock()
		q.Answer(0, nil)
		return nil
	case *msg.Wait:
		if p.state.HighWatermark <= q.Offset && p.state.Epoch == q.Epoch {
			p.waits = append(p.waits, q)
			p.mu.Unlock()
			return nil
		}
		p.idle = false
		p.mu.Unlock()
		q.Waiter.Wake()
		return nil
	}
	p.mu.Unlock()
	return msg.ErrStopped
}

// answer appends the batches and completes the request.
func (p *fakePartition) answer(q *msg.Append) {
	p.mu.Lock()
	q.Err = p.appendErr
	if q.Err == nil && q.FollowsRejected && len(p.batches) == 0 {
		q.Err = kerr.OutOfOrderSequenceNumber
	}
	if q.Err == nil {
		q.Base, q.AppendTime, q.LogStart = p.state.LogEnd, -1, p.state.LogStart
		for _, b := range q.Batches {
			p.appendLocked(b)
		}
	}
	waits := p.waits
	p.waits = nil
	p.mu.Unlock()
	q.Answer()
	for _, w := range waits {
		w.Waiter.Wake()
	}
}

func (p *fakePartition) appendLocked(b record.Batch) {
	if p.discardRecords {
		return
	}
	own := append(record.Batch(nil), b...)
	own.Stamp(p.state.LogEnd, p.state.Epoch)
	p.batches = append(p.batches, own)
	p.state.LogEnd += int64(b.LastOffsetDelta()) + 1
	p.state.HighWatermark, p.state.LastStable = p.state.LogEnd, p.state.LogEnd
}

// answerHeld answers the held appends, and holds no further ones.
func (p *fakePartition) answerHeld() {
	p.mu.Lock()
	held := p.heldAppends
	p.heldAppends, p.holdAppends = nil, false
	p.mu.Unlock()
	for _, q := range held {
		p.answer(q)
	}
}

// update changes the partition, and wakes its waiters.
func (p *fakePartition) update(f func(*fakePartition)) {
	p.mu.Lock()
	f(p)
	waits := p.waits
	p.waits = nil
	p.mu.Unlock()
	for _, w := range waits {
		w.Waiter.Wake()
	}
}

func (p *fakePartition) waiterCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waits)
}

// posts returns the number of messages that were received.
func (p *fakePartition) posts() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.postCount
}

// heldAppend returns the first append that is held, or nil.
func (p *fakePartition) heldAppend() *msg.Append {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.heldAppends) == 0 {
		return nil
	}
	return p.heldAppends[0]
}

// receivedAppends returns the number of appends that were accepted.
func (p *fakePartition) receivedAppends() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.appendCount
}

// storedBatches returns the batches in the log.
func (p *fakePartition) storedBatches() []record.Batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.batches[:len(p.batches):len(p.batches)]
}

func (p *fakePartition) View() msg.View {
	p.mu.Lock()
	defer p.mu.Unlock()
	return &fakeView{state: p.state, batches: p.batches[:len(p.batches):len(p.batches)], aborted: p.aborted,
		members: slices.Clone(p.members), readGate: p.readGate, file: p.file, idle: p.idle, openErr: p.openErr, consumed: &p.consumed}
}

type fakeView struct {
	state    msg.State
	batches  []record.Batch
	aborted  []msg.AbortedTransaction
	members  []msg.Member
	readGate chan struct{}
	file     *fakeFile
	idle     bool
	openErr  error
	consumed msg.ConsumedCounter
}

func (v *fakeView) State() *msg.State { return &v.state }

func (v *fakeView) Read(req msg.ReadRequest) (msg.ReadResult, error) {
	if v.readGate != nil {
		<-v.readGate
	}
	r := msg.ReadResult{Release: func() {}, Counter: v.consumed}
	if req.Offset < v.state.LogStart || req.Offset > v.state.HighWatermark {
		return r, kerr.OffsetOutOfRange
	}
	if v.idle {
		return r, nil
	}
	end := v.state.HighWatermark
	if req.Isolation == msg.ReadCommitted {
		end, r.Aborted = v.state.LastStable, v.aborted
	}
	for _, b := range v.batches {
		if b.LastOffset() < req.Offset || b.BaseOffset() >= end {
			continue
		}
		if r.Bytes+len(b) > req.MaxBytes && !(req.AtLeastOne && r.Bytes == 0) {
			break
		}
		if at, ok := v.file.find(b); ok && req.Sections {
			r.Sections = append(r.Sections, msg.Section{File: v.file.File, At: at, Size: int64(len(b))})
		} else {
			r.Chunks = append(r.Chunks, b)
		}
		r.Bytes += len(b)
	}
	return r, nil
}

func (v *fakeView) OffsetForTime(ts int64, _ msg.Isolation) (msg.TimedOffset, error) {
	for _, b := range v.batches {
		for r, err := range b.Records() {
			if err != nil || r.Timestamp >= ts {
				return msg.TimedOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}, err
			}
		}
	}
	return msg.TimedOffset{Offset: -1, Timestamp: -1, Epoch: -1}, nil
}

func (v *fakeView) MaxTimestamp() (msg.TimedOffset, error) {
	best := msg.TimedOffset{Offset: -1, Timestamp: -1, Epoch: -1}
	for _, b := range v.batches {
		for r := range b.Records() {
			if r.Timestamp > best.Timestamp {
				best = msg.TimedOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}
			}
		}
	}
	return best, nil
}

func (v *fakeView) EndOffsetForEpoch(epoch int32) (int32, int64, error) {
	found, end := epoch, v.state.LogStart
	if v.openErr != nil || epoch == -1 || epoch > v.state.Epoch {
		return -1, -1, v.openErr
	}
	for _, b := range v.batches {
		if b.LeaderEpoch() <= epoch {
			found, end = b.LeaderEpoch(), b.LastOffset()+1
		}
	}
	return found, end, nil
}

func (v *fakeView) EpochAt(offset int64) int32 {
	for _, b := range v.batches {
		if b.BaseOffset() <= offset && offset <= b.LastOffset() {
			return b.LeaderEpoch()
		}
	}
	return -1
}

func (v *fakeView) Producers() ([]msg.ProducerState, error) {
	return []msg.ProducerState{
		{ProducerID: 9, Epoch: 1, LastSequence: 2, LastTimestamp: 3, CoordinatorTerm: -1, TxnStartOffset: -1},
		{ProducerID: 7, Epoch: 2, LastSequence: 3, LastTimestamp: 4, CoordinatorTerm: 5, TxnStartOffset: 6},
	}, v.openErr
}

// newBatch returns a batch of records with these values. Their timestamps start at 1000 s and are one second apart.
func newBatch(values ...string) record.Batch {
	var records []record.Record
	for i, v := range values {
		records = append(records, record.Record{Timestamp: int64(1_000_000 + 1000*i), Key: []byte("k"), Value: []byte(v)})
	}
	return record.Build(records, time.UnixMilli(0))
}

func (v *fakeView) Members() []msg.Member { return v.members }
