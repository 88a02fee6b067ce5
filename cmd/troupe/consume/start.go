package consume

import (
	"context"
	"strconv"
	"time"

	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// consumeStart is where consume starts: at Position or, if beforeEnd is above 0, that many offsets before the end of each partition.
type consumeStart struct {
	position.Position
	beforeEnd int64
}

// parseConsumeStart is position.Parse that also takes -N.
func parseConsumeStart(text string, now time.Time) (consumeStart, error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && -n > 0 {
		return consumeStart{beforeEnd: -n}, nil
	}
	at, err := position.Parse(text, now)
	return consumeStart{Position: at}, err
}

// resolve converts s for package client. In a partition that lacks an offset, it starts at the nearest one, where a consumer would fail.
func (s consumeStart) resolve(ctx context.Context, cl client.Client, topic string, partitions []int32) (client.Start, error) {
	start := s.Start()
	if s.beforeEnd > 0 {
		offsets, err := clientinternal.Offsets(ctx, cl, topic, partitions, client.Latest())
		if err != nil {
			return start, err
		}
		for p, end := range offsets {
			offsets[p] = end - s.beforeEnd
		}
		start = client.AtOffsets(offsets)
	} else if s.Offset == nil {
		return start, nil
	}
	nearest, err := clientinternal.Offsets(ctx, cl, topic, partitions, start)
	return client.AtOffsets(nearest), err
}
