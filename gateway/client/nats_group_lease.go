package client

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/nats-io/nuid"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// A member over NATS has two sessions: its own at a node, and the node's at the coordinator. Either can expire.

// coordinatorSession is what is left of the second one just before a heartbeat, with the defaults of group.consumer.session.timeout.ms
// and group.consumer.heartbeat.interval.ms.
const coordinatorSession = 40 * time.Second

func (s *natsGroupSession) nodeSession() time.Duration {
	return max(s.cfg.sessionTimeout, model.MinSessionMillis*time.Millisecond)
}

// renewLease is called with the response to a pull, after the partitions that it reports as lost are dropped. A node that has just taken
// the member over lists no partitions until the coordinator has confirmed them.
func (s *natsGroupSession) renewLease(sent time.Time, status *model.Status) {
	if s.cfg.renewLease != nil && len(status.Assignment)+len(status.Revoking) > 0 {
		unconfirmed := time.Duration(status.UnconfirmedMillis) * time.Millisecond
		s.cfg.renewLease(sent.Add(min(leaseOf(s.nodeSession()), leaseOf(coordinatorSession)-unconfirmed)))
	}
}

// noteContact takes the result of a request. A member whose requests have failed for a whole lease gives its partitions up as lost, since
// nobody can tell it. Slow responses only let the lease lapse.
func (s *natsGroupSession) noteContact(sent time.Time, err error) {
	s.outage.note(err)
	if err == nil {
		s.failingSince = time.Time{}
		return
	}
	if s.failingSince.IsZero() {
		s.failingSince = sent
	}
	s.mu.Lock()
	owns := len(s.nextOffsets) > 0
	s.mu.Unlock()
	if owns && s.cfg.renewLease != nil && time.Since(s.failingSince) >= leaseOf(s.nodeSession()) {
		s.expired = true
		s.loseAll()
	}
}

// replaceMember leaves the group, and continues with another id. A node that still knows the old one would continue behind the messages
// that were dropped, and without the leave, the coordinator would keep the partitions for it.
func (s *natsGroupSession) replaceMember(ctx context.Context) error {
	payload, err := json.Marshal(model.LeaveRequest{Member: s.memberID, Returns: s.cfg.instanceID != ""})
	if err == nil {
		err = s.backend.requestOnce(ctx, s.subject(protocol.VerbLeave), payload, new(model.Status))
	}
	if response, ok := errors.AsType[*model.Error](err); err != nil && (!ok || response.Retriable) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.memberID, s.expired = nuid.Next(), false
	return nil
}

// releaseDelay is how long after the end of a session its instance id may still be reported as taken.
const releaseDelay = 2 * time.Second

// awaitsInstanceID reports whether the member that has the instance id may be a dead predecessor, whose session has yet to expire.
func (s *natsGroupSession) awaitsInstanceID() bool {
	if s.waitingSince.IsZero() {
		s.waitingSince = time.Now()
		s.backend.cfg.lossLog().Warn("another member has this instance id; waiting for its session to expire, in case it has crashed",
			"group", s.group, "instance", s.cfg.instanceID, "timeout", s.nodeSession())
	}
	return time.Since(s.waitingSince) < s.nodeSession()+releaseDelay
}
