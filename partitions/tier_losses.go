package partitions

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/upload"
)

// The actor's and the host's part in finding lost objects. partitions/replica/remote_check.go has the rules.

// Loss describes what the store lacks of a partition that this node leads.
type Loss struct {
	ID    msg.TopicPartition
	Topic string
	// Objects includes the manifest. First describes one of them, with its key.
	Objects int
	First   string
}

// losses is what a host knows of lost objects.
type losses struct {
	led      sync.Map // *replicaActor to Loss
	restored atomic.Uint64
}

// Losses returns them in the order of their partitions. Its cost depends only on their number.
func (h *Host) Losses() (all []Loss) {
	for _, l := range h.losses.led.Range {
		all = append(all, l.(Loss))
	}
	slices.SortFunc(all, func(a, b Loss) int { return a.ID.Compare(b.ID) })
	return all
}

// suspect has the replica check its manifest, and the objects with these offsets. Any goroutine may call it.
func (h *hosted) suspect(ranges ...msg.OffsetRange) {
	q := &msg.CheckObjects{Ranges: ranges}
	q.Done = func(error) {}
	_ = h.Post(q) // the next reader finds the loss again
}

// advanceCheck starts the check that is due, and reports its results.
func (r *replicaActor) advanceCheck(c *actors.Context) {
	if r.check != nil && !r.core.AwaitsCheck(r.check.ObjectCheck) {
		r.cancelCheck()
	}
	if k := r.core.NextCheck(); k != nil {
		r.check = r.host.uploader.StartCheck(k, r.log.Reader().Files(), c.Self())
	}
	if q, leader := r.core.DepartureReport(c.Now()); q != nil {
		r.hintMember(leader, q)
	}
	r.publishLoss(c)
}

func (r *replicaActor) cancelCheck() {
	if r.check != nil {
		r.check.Cancel()
		r.check = nil
	}
}

// finishCheck handles a check that has ended, which may be that of an earlier actor.
func (r *replicaActor) finishCheck(c *actors.Context, k *upload.Check) {
	r.host.losses.restored.Add(uint64(len(k.Restored)))
	for _, key := range k.Restored {
		c.Log().Warn().Str("topic", r.spec.Topic).Str("key", key).
			Msg("an object was corrupt or missing, and was uploaded again from this replica's files; check the bucket's lifecycle rules")
	}
	if !r.core.AwaitsCheck(k.ObjectCheck) {
		return
	}
	r.cancelCheck()
	if k.Err != nil {
		r.core.CheckFailed()
		r.logStoreFailure(c, k.Err, "objects could not be checked, which is retried; their files stay on disk")
		return
	}
	tell := r.core.CheckDone(k.Lost)
	for _, node := range r.core.Nodes() {
		if tell && node != r.host.o.Node {
			r.hintMember(node, &msg.CheckObjects{Ranges: k.Lost.Ranges()})
		}
	}
}

// publishLoss tells the host and the log when a loss begins, changes or ends.
func (r *replicaActor) publishLoss(c *actors.Context) {
	count, first := r.core.Losses()
	if count == 0 {
		if r.hasLoss && r.core.Leads() {
			c.Log().Info().Str("topic", r.spec.Topic).Msg("the partition no longer misses any object")
		}
		r.withdrawLoss()
		return
	}
	loss := Loss{ID: r.spec.ID, Topic: r.spec.Topic, Objects: count, First: first.Error()}
	before, _ := r.host.losses.led.Swap(r, loss)
	r.hasLoss = true
	if before != loss {
		c.Log().Error().Err(first).Str("topic", r.spec.Topic).Int("objects", count).
			Msg("the object store has lost objects; see docs/deploy/tiered-storage.md#an-object-is-corrupt-or-missing")
	}
}

func (r *replicaActor) withdrawLoss() {
	if r.hasLoss {
		r.hasLoss = false
		r.host.losses.led.Delete(r)
	}
}
