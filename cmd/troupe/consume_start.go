package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/kafkaclient"
	"github.com/troupe/troupe/gateway/client"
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
	if ago, err := time.ParseDuration(text); err == nil {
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

// offsetRange is the log of a partition, from start to end, and the offset from which it is to be read.
type offsetRange struct{ start, from, end int64 }

type offsetRanges map[int32]offsetRange

// findRanges resolves from in each of the given partitions, or in all partitions if none are given.
func findRanges(ctx context.Context, admin *kadm.Client, topic string, partitions []int32, from startAt) (offsetRanges, error) {
	t, err := kafkaclient.TopicNamed(ctx, admin, topic)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		if err := checkPartition(t.Topic, len(t.Partitions), p); err != nil {
			return nil, err
		}
	}
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("requesting the start offsets of %s: %w", topic, err)
	}
	ends, err := admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("requesting the end offsets of %s: %w", topic, err)
	}
	timed := starts
	if from.time != nil && from.time.UnixMilli() >= 0 { // below 0 Kafka's protocol has no times; all records are looked at then
		if timed, err = admin.ListOffsetsAfterMilli(ctx, from.time.UnixMilli(), topic); err != nil {
			return nil, fmt.Errorf("requesting the offsets of %s at %s: %w", topic, from.time.Format(time.RFC3339), err)
		}
	}
	ranges := offsetRanges{}
	var outside error
	held := from.offset == nil
	for _, p := range sortedPartitions(t) {
		if len(partitions) > 0 && !slices.Contains(partitions, p.Partition) {
			continue
		}
		r, holds, err := findRange(topic, p.Partition, starts, ends, timed, from)
		if err != nil {
			return nil, err
		}
		ranges[p.Partition] = r
		if held = held || holds; !holds {
			outside = fmt.Errorf("partition %d of %s starts at offset %d and ends at %d; there is no offset %d", p.Partition, topic,
				r.start, r.end, *from.offset)
		}
	}
	if !held {
		return nil, outside
	}
	return ranges, nil
}

// findRange resolves from in one partition. holds is false if from is an offset outside the partition's log. Then the
// partition is read from the nearest offset, as other partitions may have this one.
func findRange(topic string, p int32, starts, ends, timed kadm.ListedOffsets, from startAt) (r offsetRange, holds bool, err error) {
	start, _ := starts.Lookup(topic, p)
	end, _ := ends.Lookup(topic, p)
	at, _ := timed.Lookup(topic, p)
	if err := errors.Join(start.Err, end.Err, at.Err); err != nil {
		return r, false, fmt.Errorf("requesting the offsets of partition %d of %s: %w", p, topic, err)
	}
	r = offsetRange{start: start.Offset, from: start.Offset, end: end.Offset}
	switch {
	case from.end:
		r.from = r.end
	case from.offset != nil:
		r.from = min(max(*from.offset, r.start), r.end)
		return r, r.from == *from.offset, nil
	case from.time != nil:
		r.from = at.Offset
		if at.Offset < 0 {
			r.from = r.end
		}
	}
	return r, true, nil
}
