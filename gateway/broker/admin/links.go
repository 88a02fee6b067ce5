package admin

import (
	"context"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Positions returns where the partitions of a topic stand, according to their leaders. With an error, those that are unknown have the
// End -1.
func (c *Client) Positions(t *metadata.Topic) ([]msg.Position, error) {
	all := slices.Repeat([]msg.Position{{End: -1}}, len(t.Partitions))
	source := &forkSource{client: c, topic: t}
	return all, eachPartition(t, func(p int) error {
		q := &msg.SurveyPartition{}
		err := source.askLeader(p, q)
		if err == nil {
			all[p] = q.Position
		}
		return err
	})
}

// AskLink sends a request to the links of a node, and waits for the report.
func (c *Client) AskLink(node msg.NodeID, q msg.AskLink) (msg.LinkReport, error) {
	if err := c.request(node, msg.LinksName, &q); err != nil {
		return msg.LinkReport{}, err
	}
	return q.Report, nil
}

// pointsBetweenTransactions returns for each partition the last offset up to its end at which no transaction is open.
func (c *Client) pointsBetweenTransactions(ctx context.Context, t *metadata.Topic, ends []int64) ([]msg.ForkPoint, error) {
	points := make([]msg.ForkPoint, len(ends))
	source := &forkSource{ctx: ctx, client: c, topic: t}
	return points, eachPartition(t, func(p int) error {
		found, err := source.surveyPartition(p, msg.Survey{From: -1, End: ends[p], To: ends[p]})
		points[p].End = ends[p]
		if len(found.Open) > 0 {
			points[p].End = found.Overlapping
		}
		return err
	})
}
