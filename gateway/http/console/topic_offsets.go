package console

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// findOffsets responds with the offset of each partition at the parameter time, in milliseconds since 1970. A fork can end there.
func findOffsets(q *request) (any, error) {
	name := q.PathValue("topic")
	if err := q.require(rights.SeeOffsets, name); err != nil {
		return nil, err
	}
	given, err := q.query("time")
	if err != nil {
		return nil, err
	}
	ms, err := strconv.ParseInt(given.Get("time"), 10, 64)
	if err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "invalid time: got %.20q, want milliseconds since 1970", given.Get("time"))
	}
	t, exists := q.console.o.Admin().Image().Topic(name)
	if !exists {
		return nil, noTopic(name)
	}
	if err := q.reserveForTopics(name); err != nil {
		return nil, err
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(q.Context(), changeTimeout)
	defer cancel()
	ranges, err := overview.FindRanges(ctx, admin, overview.Position{Time: new(time.UnixMilli(ms))}, name)
	if err != nil {
		return nil, adminErr("reading the offsets of "+name, err, "")
	}
	offsets := make([]int64, len(t.Partitions))
	for p := range offsets {
		r, exists, err := ranges.Of(name, int32(p))
		if err != nil {
			return nil, adminErr(fmt.Sprintf("reading the offsets of %s, partition %d", name, p), err, "")
		} else if !exists {
			return nil, fail(http.StatusServiceUnavailable, "Partition %d of %s is not available yet. Try again in a moment.", p, name)
		}
		offsets[p] = r.At
	}
	return offsets, nil
}
