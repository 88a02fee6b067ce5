package fetch

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/quota"
)

func TestWaitingReadsGetNothingOnceTheQuotaIsOverdrawn(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		r.o.Quotas = quota.New(clock.System(), nil)
		r.o.Quotas.Apply(imageWith(t, metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("")}, Key: msg.ConsumerByteRate, Value: 100}))
		var results []chan Result
		for range 5 {
			result, _ := begin(r, ann, Request{Start: at(0), MaxBytes: 1, Wait: time.Minute})
			results = append(results, result)
		}
		c.append(1500, 0)
		served, throttled := 0, 0
		for _, result := range results {
			got := <-result
			if got.Size() > 0 {
				served++
			}
			if _, is := errors.AsType[*quota.Throttled](got.Err); is && got.Status.Next == 0 {
				throttled++
			}
			got.Release()
		}
		if pause := r.o.Quotas.Pause(ann, quota.Consumed); served != 1 || throttled != 4 || pause > 6*time.Second {
			t.Errorf("got %d reads with records, %d throttled and a pause of %v, want 1, 4 and less than 6s", served, throttled, pause)
		}
	})
}
