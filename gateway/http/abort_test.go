package http

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/explain"
)

// abortRecorder is a controller that keeps the starts which aborts name.
type abortRecorder struct {
	*controller
	named []time.Time
}

func (r *abortRecorder) Post(m msg.Message) error {
	if q, ok := m.(*msg.AbortTransaction); ok {
		r.named = append(r.named, q.Started)
	}
	return r.controller.Post(m)
}

func TestStartOfAnAbortIsCheckedBeforehandWhileCoordinatorsMayNotKnowIt(t *testing.T) {
	cluster := metadatatest.AtLevel(t, metadata.NamedAbortsLevel-1).Apply(metadatatest.Node(2, ""), metadata.RaftIDsIssued{Next: 11})
	cluster.Topic(msg.TransactionsTopic, msg.TopicID{3}, 1, 2)
	r := &abortRecorder{controller: &controller{t: t, image: cluster.Image()}}
	c := admin.New(admin.Options{At: func(msg.NodeID, string) msg.Target { return r }, Directory: r,
		Image: func() *metadata.Image { return r.image }, Clock: clock.NewVirtual(start)})
	_, err := explain.AbortTransaction(c, nil, &auth.Client{}, "a/b", start.Add(-time.Second))
	if !errors.Is(err, kerr.InvalidTxnState) || len(r.named) > 0 {
		t.Fatalf("an earlier transaction: got error %v and the aborts %v, want INVALID_TXN_STATE and none", err, r.named)
	}
	if _, err = explain.AbortTransaction(c, nil, &auth.Client{}, "a/b", start); err != nil || len(r.named) != 1 || !r.named[0].IsZero() {
		t.Errorf("the last transaction: got error %v and the aborts %v, want one without a start", err, r.named)
	}
}
