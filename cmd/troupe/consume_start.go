package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// startAt says where to start reading. The first of its fields that is set counts; if none is, reading starts at the
// log start.
type startAt struct {
	end    bool
	offset *int64
	time   *time.Time
}

// parseStart parses --from.
func parseStart(text string, now time.Time) (startAt, error) {
	switch text {
	case "start":
		return startAt{}, nil
	case "end":
		return startAt{end: true}, nil
	}
	if offset, err := strconv.ParseInt(text, 10, 64); err == nil {
		if offset < 0 {
			return startAt{}, errors.New("offsets begin at 0")
		}
		return startAt{offset: &offset}, nil
	}
	if ago, err := input.ParseDuration(text); err == nil {
		t := now.Add(-ago.Abs())
		return startAt{time: &t}, nil
	}
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return startAt{time: &t}, nil
	}
	return startAt{}, errors.New("want start, end, an offset, a time as 2006-01-02T15:04:05Z, or a duration ago such as 15m")
}

// start converts s for package client.
func (s startAt) start() client.Start {
	switch {
	case s.end:
		return client.Latest()
	case s.offset != nil:
		return client.AtOffset(*s.offset)
	case s.time != nil:
		return client.AtTime(*s.time)
	}
	return client.Earliest()
}

// consumeStart is where consume starts: at startAt or, if beforeEnd is above 0, that many offsets before the end of each partition.
type consumeStart struct {
	startAt
	beforeEnd int64
}

// parseConsumeStart is parseStart that also takes -N.
func parseConsumeStart(text string, now time.Time) (consumeStart, error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && -n > 0 {
		return consumeStart{beforeEnd: -n}, nil
	}
	at, err := parseStart(text, now)
	return consumeStart{startAt: at}, err
}

// resolve converts s for package client. In a partition that lacks an offset, it starts at the nearest one, where a consumer would fail.
func (s consumeStart) resolve(ctx context.Context, cl client.Client, topic string, partitions []int32) (client.Start, error) {
	start := s.start()
	if s.beforeEnd > 0 {
		offsets, err := clientinternal.Offsets(ctx, cl, topic, partitions, client.Latest())
		if err != nil {
			return start, err
		}
		for p, end := range offsets {
			offsets[p] = end - s.beforeEnd
		}
		start = client.AtOffsets(offsets)
	} else if s.offset == nil {
		return start, nil
	}
	nearest, err := clientinternal.Offsets(ctx, cl, topic, partitions, start)
	return client.AtOffsets(nearest), err
}

func (s startAt) position() overview.Position {
	return overview.Position{End: s.end, Offset: s.offset, Time: s.time}
}
