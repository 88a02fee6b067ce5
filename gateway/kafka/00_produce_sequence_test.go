package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// producerStep sends a batch, to which the partition responds with verdict. With lapsed, the gateway finds the lease expired.
type producerStep struct {
	producer      int64
	sequence      int32
	lapsed        bool
	verdict, want error
}

func TestGapBehindARejectedBatchGetsItsRetriableError(t *testing.T) {
	notLeader, gap, tooFew := kerr.NotLeaderForPartition, kerr.OutOfOrderSequenceNumber, kerr.NotEnoughReplicas
	stored, other := producerStep{7, 0, false, nil, nil}, producerStep{8, 0, false, nil, nil}
	lapsed := producerStep{7, 1, true, nil, notLeader}
	for name, steps := range map[string][]producerStep{
		"rejected by the gateway":         {stored, lapsed, {7, 2, false, gap, notLeader}, {7, 3, false, gap, notLeader}},
		"rejected by the partition":       {stored, {7, 1, false, tooFew, tooFew}, {7, 2, false, gap, tooFew}},
		"the producer's first batch":      {{7, 0, true, nil, notLeader}, {7, 1, false, nil, notLeader}, stored},
		"appended through another leader": {stored, lapsed, {7, 2, false, nil, nil}},
		"a gap after the retry":           {stored, lapsed, {7, 1, false, nil, nil}, {7, 5, false, gap, gap}},
		"a gap that is sent again":        {stored, lapsed, {7, 5, false, gap, notLeader}, {7, 5, false, gap, gap}},
		"a gap of another producer":       {stored, lapsed, {8, 2, false, gap, gap}},
		"a gap after the response":        {stored, lapsed, other, other, other, other, {7, 2, false, gap, gap}},
		"a gap after a final error":       {stored, {7, 1, false, kerr.InvalidRecord, kerr.InvalidRecord}, {7, 2, false, gap, gap}},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestEnv(t)
			p := env.createTopic("topic", 1)[0]
			_, addr := env.startServer()
			c := dial(t, addr)
			for i, step := range steps {
				p.update(func(p *fakePartition) {
					p.appendErr, p.state.Lease = step.verdict, nil
					if step.lapsed {
						p.state.Lease = fixedLease(time.Time{})
					}
				})
				req := newProduceRequest(9, "topic", 0, -1, sequenced(step.producer, step.sequence))
				if got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](c, req)).ErrorCode; got != msg.Code(step.want) {
					t.Errorf("step %d: got %v, want %v", i, kerr.ErrorForCode(got), step.want)
				}
			}
		})
	}
}
