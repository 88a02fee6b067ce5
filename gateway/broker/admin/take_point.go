package admin

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// TakePoint requests a restore point, or asks for its progress: see msg.TakePoint.
func (c *Client) TakePoint(since int64) (msg.PointProgress, error) {
	if c.Image().StorageID() == "" {
		return msg.PointProgress{}, msg.Errorf(kerr.InvalidRequest,
			"a restore point needs an object store, and no node has reached one: start all nodes with --object-store")
	}
	controller, err := c.leaderOf(msg.TopicPartition{Topic: msg.MetadataTopicID})
	if err != nil {
		return msg.PointProgress{}, msg.Errorf(kerr.NotController, "the cluster has no controller")
	}
	q := &msg.TakePoint{Since: since}
	switch err := c.request(controller, msg.CollectorName, q); {
	case errors.Is(err, msg.ErrStopped):
		return msg.PointProgress{}, msg.Errorf(kerr.NotController, "node %d, which was the controller, can't be reached", controller)
	case err != nil:
		return msg.PointProgress{}, err
	}
	return q.Progress, nil
}
