package groups

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/quota"
)

func TestRecordsOfAnotherNodeAreHeldBackOnlyOnceForTheQuota(t *testing.T) {
	w := newIdleRemoteNode(t)
	quotas, ann := quota.New(w.clock, nil), callerOf("ann").Client
	limit := metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("")}, Key: msg.ConsumerByteRate, Value: 100}
	quotas.Apply(metadatatest.New(t).Apply(limit).Image())
	w.groups.o.Quotas = quotas
	w.post(model.VerbPull, "pull", &model.PullRequest{WaitMillis: 60_000,
		Membership: model.Membership{Member: "a", Topics: []string{"t"}, Format: model.FormatBatches}})
	first := w.nextRead()
	pause := quotas.Charge(ann, quota.Consumed, 1050) // by another member
	w.respond(first)
	w.expectReleased(0)
	if got := quotas.Pause(ann, quota.Consumed); got != pause {
		t.Errorf("the pause after records were held back: got %v, want %v", got, pause)
	}

	w.await("the read is repeated", func() bool {
		if quotas.Pause(ann, quota.Consumed) > 0 {
			w.clock.Advance(10 * time.Millisecond)
		}
		return len(w.reads) > 0
	})
	if quotas.Pause(ann, quota.Consumed) == 0 {
		t.Error("got no pause while the read is repeated, want it paid in advance")
	}
	w.respond(w.nextRead())
	w.expectReleased(1)
}
