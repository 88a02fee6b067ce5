package reset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// Move is the change to one partition. From is -1 if the group has committed nothing.
type Move struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// Requested differs from To if it is outside of Log.
	Requested int64          `json:"-"`
	Log       overview.Range `json:"-"`
}

// Request sets To to the offset of the log that is nearest to the given one.
func (m *Move) Request(offset int64) { m.Requested, m.To = offset, m.Log.Nearest(offset) }

// Previous returns where the group would have continued: at From, or else at the start of the log.
func (m *Move) Previous() int64 { return m.Log.Nearest(m.From) }

// TopicError is an error of Plan that concerns one topic.
type TopicError struct {
	error
	Topic string
	// NoTopic and NoPartition say what does not exist.
	NoTopic, NoPartition bool
}

func (e TopicError) Unwrap() error { return e.error }

// Plan returns the moves to a position, sorted by topic and partition. chosen has the partitions of each topic, or nil for all. If it is
// empty, the plan has all partitions of the topics with a committed offset that still exist.
func Plan(ctx context.Context, admin *kadm.Client, committed kadm.OffsetResponses, chosen map[string][]int32, to overview.Position) (
	moves []Move, _ error) {
	topics, err := findTopics(ctx, admin, committed, chosen)
	if err != nil || len(topics) == 0 {
		return nil, err
	}
	ranges, _ := overview.FindRanges(ctx, admin, to, topics.Names()...) // Of returns the error for the partitions that it concerns
	for _, name := range topics.Names() {
		for p := range int32(len(topics[name].Partitions)) {
			if chosen[name] != nil && !slices.Contains(chosen[name], p) {
				continue
			}
			log, exists, err := ranges.Of(name, p)
			if !exists {
				err = kerr.UnknownTopicOrPartition
			}
			if err != nil {
				return nil, TopicError{Topic: name, error: fmt.Errorf("requesting the offsets of partition %d of %s: %w", p, name, err)}
			}
			m := Move{Topic: name, Partition: p, From: -1, Log: log}
			m.Request(*cmp.Or(to.Offset, &log.At))
			if o, ok := committed.Lookup(name, p); ok {
				m.From = o.At
			}
			moves = append(moves, m)
		}
	}
	return moves, nil
}

func findTopics(ctx context.Context, admin *kadm.Client, committed kadm.OffsetResponses, chosen map[string][]int32) (kadm.TopicDetails,
	error) {
	names := slices.Sorted(maps.Keys(chosen))
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(committed))
	}
	if len(names) == 0 { // kadm would list all
		return nil, nil
	}
	topics, err := admin.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("looking up topic %s: %w", strings.Join(names, ", "), err)
	}
	for _, name := range names {
		t := topics[name]
		switch missing := errors.Is(t.Err, kerr.UnknownTopicOrPartition) || t.Err == nil && len(t.Partitions) == 0; {
		case missing && len(chosen) == 0:
			delete(topics, name)
		case missing:
			return nil, TopicError{Topic: name, NoTopic: true, error: kafkaclient.NoTopic(name)}
		case t.Err != nil:
			return nil, TopicError{Topic: name, error: fmt.Errorf("looking up topic %s: %w", name, t.Err)}
		}
		for _, p := range chosen[name] {
			if err := kafkaclient.CheckPartition(name, len(t.Partitions), p); err != nil {
				return nil, TopicError{Topic: name, NoPartition: true, error: err}
			}
		}
	}
	return topics, nil
}

// CheckRequested fails if no partition of one of a plan's topics has its requested offset, which is probably a mistake.
func CheckRequested(moves []Move) error {
	held := map[string]bool{}
	for n, m := range moves {
		held[m.Topic] = held[m.Topic] || m.To == m.Requested
		if last := n+1 == len(moves) || moves[n+1].Topic != m.Topic; last && !held[m.Topic] {
			return fmt.Errorf("partition %d of %s starts at offset %d and ends at %d; there is no offset %d", m.Partition, m.Topic,
				m.Log.Start, m.Log.End, m.Requested)
		}
	}
	return nil
}

// Shift moves each partition by a number of offsets instead. It skips those without a committed offset, and names them.
func Shift(moves []Move, by int64) (kept []Move, skipped []string) {
	for _, m := range moves {
		if m.From < 0 {
			skipped = append(skipped, fmt.Sprintf("%s:%d", m.Topic, m.Partition))
			continue
		}
		m.Request(m.From + min(by, math.MaxInt64-m.From))
		kept = append(kept, m)
	}
	return kept, skipped
}
