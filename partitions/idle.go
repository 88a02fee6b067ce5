package partitions

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// An idle partition costs the node a few hundred bytes: its log is closed, and it has no actor. What its last view showed
// is still true, since this replica is the only one. So that view answers everything but reads and searches, and long
// polls wait for it here. Any other message opens the partition, which then leads in the same epoch as before.

// idleView returns the view of an idle partition.
func (h *hosted) idleView() *view {
	alone := h.host.alone
	v := &view{
		id: h.spec.ID, topic: h.spec.Topic, idle: h,
		state: msg.State{Idle: true, Role: msg.Leader, Leader: h.host.o.Node, Epoch: firstEpoch, Replicas: alone, InSync: alone},
	}
	if l := h.log; l != nil {
		s := &v.state
		s.Epoch, s.LogStart, s.Size = int32(l.Term), l.Start, l.Size
		s.LastStable, s.HighWatermark, s.LogEnd = l.End, l.End, l.End
	}
	v.state.Tier = replica.ClosedTierState(h.log, h.spec.TopicConfig)
	return v
}

// firstEpoch is the epoch in which the only replica of a new partition leads.
const firstEpoch = 1

// handleIdle handles a message for an idle partition if that is possible without opening it. The caller holds mu, and
// calls after when it has released it.
func (h *hosted) handleIdle(m msg.Message) (handled bool, after func()) {
	after = func() {}
	switch m := m.(type) {
	case *msg.Wait:
		s := &h.view.Load().state
		if s.Err != nil || s.Epoch != m.Epoch {
			return true, m.Waiter.Wake
		}
		if s.Readable(m.Isolation) > m.Offset {
			return false, nil // the reader needs the log
		}
		h.waiters.add(m, s)
		return true, after
	case *msg.Configure:
		switched := h.spec.TopicConfig.Tiering.Enabled != m.Config.Tiering.Enabled
		h.setConfig(m.Config)
		if switched && h.isIdle() {
			h.setView(h.idleView())
		}
		h.reportClosedLog()
		return true, after
	case *msg.Assign:
		return m.Move == 0 && m.Self == h.spec.Self && len(m.Members) == 1 && m.Members[0].RaftID == m.Self, after
	}
	return false, nil
}

// closeIdle ends the phase running, unless a message has just arrived. It is called on the actor's step.
func (h *hosted) closeIdle(c *actors.Context) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.phase != running || !h.host.o.System.StopIfIdle(c.Self(), h.closed) {
		return false
	}
	h.enter(closing)
	h.held = &heldMessages{}
	h.running.Store(nil)
	return true
}

// closed begins the phase idle. The actor has closed the log, and handed its waiters over.
func (h *hosted) closed() {
	h.mu.Lock()
	held := h.held
	h.held = nil
	h.enter(idle)
	if len(held.stopped) > 0 {
		h.mu.Unlock()
		for _, m := range held.list {
			refuse(m, msg.ErrStopped)
		}
		h.stop(func() {
			for _, done := range held.stopped {
				done()
			}
		})
		return
	}
	h.host.countClosing()
	var left []func()
	for i, m := range held.list {
		handled, after := h.handleIdle(m)
		if handled {
			left = append(left, after)
			continue
		}
		if err := h.openFor(held.list[i:]...); err != nil {
			left = append(left, func() { refuseAll(held.list[i:], err) })
		}
		break
	}
	h.mu.Unlock()
	for _, after := range left {
		after()
	}
}

func refuseAll(all []msg.Message, err error) {
	for _, m := range all {
		refuse(m, err)
	}
}

// open returns the view if its log can be read. If the partition is idle, it is opened first.
func (v *view) open() (*view, error) {
	if v.idle != nil {
		return v.idle.awaitOpen()
	}
	return v, v.check()
}

// withLog is like open, for what stays true after a leader's lease has ended.
func (v *view) withLog() (*view, error) {
	if v.reader != nil {
		return v, nil
	}
	return v.open()
}

// readIdle reads records of an idle partition.
func (v *view) readIdle(req msg.ReadRequest) (msg.ReadResult, error) {
	if req.Later {
		return msg.ReadResult{Release: noRelease}, nil
	}
	opened, err := v.open()
	if err != nil {
		return msg.ReadResult{Release: noRelease}, err
	}
	return opened.Read(req)
}

// epochAt returns the epoch of a record, if it is known without reading the log.
func (h *hosted) epochAt(offset int64) (epoch int32, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := h.log; l != nil && (offset == l.Start || l.StartTerm == l.Term) {
		return int32(l.StartTerm), true
	}
	return -1, false
}

// members returns the group of an idle partition.
func (h *hosted) members() []msg.Member {
	now, s := h.host.o.System.Clock().Now(), h.View().State()
	return []msg.Member{{Placed: msg.Placed{Node: h.host.o.Node, RaftID: h.spec.Self}, LogEnd: s.LogEnd, LastFetch: now, LastCaughtUp: now}}
}

// openTimeout is how long a reader waits until an idle partition is open.
const openTimeout = 5 * time.Second

// awaitOpen opens an idle partition and returns its view. It blocks the caller as long as reading from a slow disk would.
func (h *hosted) awaitOpen() (*view, error) {
	clock := h.host.o.System.Clock()
	for deadline := clock.Now().Add(openTimeout); ; {
		v := h.view.Load()
		if v.idle == nil {
			return v, v.check()
		}
		if !clock.Now().Before(deadline) {
			return nil, msg.Errorf(kerr.NotLeaderForPartition, "partition %s of %s takes longer than %v to open; try again", v.id, v.topic,
				openTimeout)
		}
		opened := make(signal, 1)
		if err := h.Post(&msg.Wait{Offset: -1, Epoch: v.state.Epoch, Waiter: opened}); err != nil {
			return nil, msg.Errorf(kerr.NotLeaderForPartition, "opening partition %s of %s: %v; look up its leader and try again", v.id,
				v.topic, err)
		}
		late := clock.AfterFunc(openTimeout, opened.Wake)
		h.host.o.Block(opened)
		late.Stop()
	}
}

// signal is a Waiter for a goroutine.
type signal chan struct{}

func (s signal) Wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (s signal) Expired() bool { return false }

// canIdle reports whether a partition may become idle at all. The coordinators read and write internal topics all the
// time.
func (h *Host) canIdle(s *replica.Spec) bool {
	return h.o.IdleAfter > 0 && s.ID.Topic != msg.MetadataTopicID && !msg.InternalTopic(s.Topic)
}
