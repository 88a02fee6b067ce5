package console

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// shareOffsetsOf returns the offsets of those groups that are share groups.
func shareOffsetsOf(ctx context.Context, admin *kadm.Client, listed []msg.ListedGroup) kadm.DescribedShareGroupsOffsets {
	var names []string
	for _, g := range listed {
		if g.Type == overview.ShareType {
			names = append(names, g.ID)
		}
	}
	return overview.ShareOffsets(ctx, admin, names...)
}

// measureShares is measure for a share group. Its positions are start offsets, and partitions without one have no lag yet.
func (g *TopicGroup) measureShares(logs overview.TopicLogs, starts map[int32]kadm.ShareOffset) {
	for _, n := range slices.Sorted(maps.Keys(starts)) {
		if int(n) < len(logs.Ends) {
			g.Partitions = append(g.Partitions, GroupPosition{n, starts[n].StartOffset, logs.Ends[n], starts[n].Lag})
		}
	}
	g.Lag, g.Uncommitted = overview.ShareLag(starts), len(logs.Ends)-len(g.Partitions)
}

// maxCountedQueues limits the queues whose dead letters are counted for one response.
const maxCountedQueues = 100

// countDeadLetters returns the backlogs of share groups that the client may describe, and for how many it has none although it should.
func (q *request) countDeadLetters(groups ...string) (counted []*redrive.Backlog, uncounted int) {
	ctx, cancel := context.WithTimeout(q.Context(), collectTimeout)
	defer cancel()
	for i, group := range groups {
		if len(counted) == maxCountedQueues || ctx.Err() != nil {
			return counted, uncounted + len(groups) - i
		}
		release := guard.Mark(ctx)
		backlog, err := q.console.o.Redrive.Backlog(ctx, q.client, group)
		release()
		if err != nil {
			uncounted++
		} else if backlog != nil {
			counted = append(counted, backlog)
		}
	}
	return counted, uncounted
}

// sendDeadLettersBack takes one step of a run, as POST /admin/groups/{group}/redrive does.
func sendDeadLettersBack(q *request) (any, error) {
	if err := q.require(rights.JoinGroup, q.PathValue("group")); err != nil {
		return nil, err
	}
	var plan redrive.Plan
	if err := q.decode(&plan); err != nil {
		return nil, err
	}
	q.call.AllowWaiting()
	return q.console.o.Redrive.Send(q.Context(), q.client, q.PathValue("group"), plan)
}
