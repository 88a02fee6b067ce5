package health

import (
	"slices"
	"time"

	garbage "github.com/troupe/troupe/coordinator/collector"
	"github.com/troupe/troupe/gateway/ops/doctor"
)

// RestorePoints reads the metadata, so all nodes report the same, except for what only the controller knows.
func (c *Checker) RestorePoints() doctor.RestorePoints {
	image := c.Image()
	p := doctor.RestorePoints{HasStore: image.StorageID() != "", Unclaimed: c.Objects.IsUnclaimed(), AgeSeconds: -1,
		IntervalSeconds: c.Node.PointSchedule(image).Interval.Seconds()}
	if newest := image.Collector().Point; newest.ID != "" {
		p.AgeSeconds = c.Clock.Now().Sub(time.UnixMilli(newest.Time)).Abs().Seconds()
	}
	if published := c.Garbage(); published != nil {
		p.Corrupt = published.PointsCorrupt
	}
	return p
}

// maxNamedObstacles bounds the doctor's findings when a node with many topics is down.
const maxNamedObstacles = 5

// topicsThatPreventPoints returns none for a cluster that takes no restore points.
func (c *Checker) topicsThatPreventPoints(sees func(topic string) bool) []string {
	image := c.Image()
	if image.Collector().Point.ID == "" && c.Node.PointSchedule(image).Interval == 0 {
		return nil
	}
	names := slices.DeleteFunc(garbage.LeaderlessTopics(image, c.Host), func(name string) bool { return !sees(name) })
	return names[:min(len(names), maxNamedObstacles)]
}
