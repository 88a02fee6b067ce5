package partitions

import (
	"errors"
	"sync"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// A key index is loaded in steps, which other actors carry out. After each one the load returns to the partition, which may no longer need
// it, and then queues behind those of other partitions. So a long log delays neither short ones nor a node's stop.

const (
	keyStepBytes = 8 << 20
	// maxKeyLoaders is the number of steps that run at a time, which bounds the memory for reading.
	maxKeyLoaders = 4
)

var errKeysInObjects = errors.New("its oldest records are only in object storage; delete them, or wait until they expire")

// advanceKeys responds to lookups, and begins to load the key index if requests wait for it.
func (r *replicaActor) advanceKeys(c *actors.Context) {
	load := r.core.AdvanceKeys(c.Now())
	r.core.Answer()
	if load == nil {
		return
	}
	if r.core.NeedsObjects() {
		r.host.keyLoaders.add(&keyStep{host: r.host, partition: c.Self(), load: load, log: &r.emptyView, err: errKeysInObjects})
		return
	}
	log := r.emptyView
	log.reader = r.log.Reader()
	log.state = msg.State{LogStart: load.Next, LastStable: load.End, HighWatermark: load.End, LogEnd: load.End}
	log.state.Tier = r.published.Tier // such topics can't be tiered, but a load must rather fail than skip keys
	r.host.keyLoaders.add(&keyStep{host: r.host, partition: c.Self(), load: load, log: &log})
}

// continueKeys handles the end of a step.
func (r *replicaActor) continueKeys(c *actors.Context, m keyStepDone) {
	switch load := m.step.load; {
	case !r.core.AwaitsLoad(load):
		load.Index.Release()
	case m.err != nil || load.Next >= load.End:
		r.core.KeysLoaded(load, m.err, c.Now())
	default:
		r.host.keyLoaders.add(m.step)
	}
}

// keyStep has a forker load the next part of a log.
type keyStep struct {
	host      *Host
	partition msg.Target
	load      *replica.KeyLoad
	log       *view
	err       error // why the log can't be loaded
}

func (*keyStep) Bytes() int { return 0 }

func (s *keyStep) carryOut(h *Host) (err error) {
	if s.err != nil {
		return s.err
	}
	s.load.Next, err = s.load.Index.Load(s.log, s.load.Next, s.load.End, keyStepBytes, h.o.newMemory())
	return err
}

// Refuse returns the load to its partition.
func (s *keyStep) Refuse(err error) {
	done := keyStepDone{s, err}
	if err := s.partition.Post(done); err != nil {
		done.Refuse(err)
	}
	s.host.keyLoaders.startNext()
}

// keyStepDone is the result of a step.
type keyStepDone struct {
	step *keyStep
	err  error
}

func (keyStepDone) Bytes() int { return 0 }

// Refuse ends the load of a partition that has stopped.
func (m keyStepDone) Refuse(error) { m.step.load.Index.Release() }

// keyLoaders runs the steps of all partitions of a node, in turn.
type keyLoaders struct {
	mu      sync.Mutex
	running int
	waiting []*keyStep
}

func (l *keyLoaders) add(s *keyStep) {
	l.mu.Lock()
	if l.running == maxKeyLoaders {
		l.waiting = append(l.waiting, s)
		l.mu.Unlock()
		return
	}
	l.running++
	l.mu.Unlock()
	s.start()
}

// startNext passes the turn of a step that has ended on.
func (l *keyLoaders) startNext() {
	l.mu.Lock()
	if len(l.waiting) == 0 {
		l.running--
		l.mu.Unlock()
		return
	}
	s := l.waiting[0]
	l.waiting[0], l.waiting = nil, l.waiting[1:]
	l.mu.Unlock()
	s.start()
}

func (s *keyStep) start() { s.host.startForker("keys/"+s.log.id.String(), s) }
