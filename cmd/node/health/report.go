package health

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/doctor"
	"github.com/troupe/troupe/partitions"
)

// Report returns the part of the node's report for `troupe doctor` that its running parts know. It names only the topics that sees admits.
func (c *Checker) Report(sees func(topic string) bool) doctor.Report {
	image := c.Image()
	status := c.Status()
	r := doctor.Report{
		Health:           adminapi.Health{Sick: status.Sick.Causes(), ClockUnconfirmed: status.ClockUnconfirmed, Corrupt: status.Corrupt},
		ActivePartitions: len(c.Host.InUse()), ClockAhead: c.Monitor.ClockAhead(), Topics: image.TopicCount(),
		ObjectStoreFailing: c.StoreFails(), ObjectStoreMissing: c.Objects.IsMissing(), Details: c.Details(sees),
		DeletionSuspended: image.Collector().Suspended != "", AwaitsAdoption: image.Collector().RestoredFrom != "",
		RestorePoints: c.RestorePoints(), LateTransactions: c.nameLateTransactions(sees),
	}
	r.RestorePoints.Leaderless = c.topicsThatPreventPoints(sees)
	r.Holdups = doctor.Holdups{
		CompactionLacksRoom: c.heldUp(partitions.CompactionLacksRoom, sees),
		CompactionHeldBack:  c.heldUp(partitions.CompactionHeldBack, sees),
		FutureTimestamp:     c.heldUp(partitions.FutureTimestamp, sees),
		CopyLacksRoom:       c.heldUp(partitions.CopyLacksRoom, sees),
	}
	for _, other := range image.Nodes() {
		if other.Draining && !other.Leaving {
			r.Drained = append(r.Drained, other.ID)
		}
	}
	r.ListenerCertificates = map[string]time.Time{}
	for _, store := range c.Certificates.OfListeners() { // listeners may share a source, and differ in their CAs
		if other, listed := r.ListenerCertificates[store.Source()]; !listed || store.Expires().Before(other) {
			r.ListenerCertificates[store.Source()] = store.Expires()
		}
	}
	return r
}

func (c *Checker) heldUp(cause partitions.Holdup, sees func(topic string) bool) (names []string) {
	for _, p := range c.Host.Holdups(cause) {
		if sees(p.Topic) {
			names = append(names, fmt.Sprintf("partition %d of %s", p.ID.Partition, p.Topic))
		}
	}
	return names
}
