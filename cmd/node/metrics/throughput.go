package metrics

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions"
)

// maxTopicsPerInterval is for how many topics a past interval keeps the throughput: those with the most bytes. That bounds the history
// to 12 MB. The latest interval has all topics.
const maxTopicsPerInterval = 1000

// throughputHistory is the throughput of this node in the last hour.
type throughputHistory struct {
	// measured is when the latest interval ended.
	measured  time.Time
	intervals []interval
}

// interval holds what was measured at one time. The zero value is an interval that the node has missed.
type interval struct {
	measured bool
	total    msg.Throughput
	// topics are sorted by id. Others had no traffic, unless cut is set.
	topics []topicThroughput
	cut    bool
}

type topicThroughput struct {
	id msg.TopicID
	msg.Throughput
}

func compareTopic(t topicThroughput, id msg.TopicID) int { return bytes.Compare(t.id[:], id[:]) }

func sortByID(topics []topicThroughput) {
	slices.SortFunc(topics, func(a, b topicThroughput) int { return compareTopic(a, b.id) })
}

// untilNextInterval returns when to measure again. Intervals end at the same times on all nodes, so that they can be added up.
func untilNextInterval(now time.Time) time.Duration { return msg.ThroughputInterval - lateness(now) }

// lateness returns how long after the end of its interval a measurement is taken. One that is shortly before an end belongs to that
// end, since the rest would be too short for a rate.
func lateness(measured time.Time) time.Duration {
	return measured.Sub(measured.Add(msg.ThroughputInterval / 10).Truncate(msg.ThroughputInterval))
}

// add ends an interval. inTotal reports whether a topic counts for the node's total.
func (h *throughputHistory) add(now time.Time, traffic map[msg.TopicID]partitions.Traffic, inTotal func(msg.TopicID) bool) {
	elapsed := max(now.Sub(h.measured), time.Millisecond)
	// A point is the average of its whole interval, also if the node was started or resumed in the middle of it.
	perSecond := func(n int64) float32 { return float32(float64(n) / max(elapsed, msg.ThroughputInterval).Seconds()) }
	next := interval{measured: true, topics: make([]topicThroughput, 0, len(traffic))}
	for id, t := range traffic {
		rates := msg.Throughput{BytesIn: perSecond(t.BytesIn), RecordsIn: perSecond(t.RecordsIn), BytesOut: perSecond(t.BytesOut)}
		if next.topics = append(next.topics, topicThroughput{id, rates}); inTotal(id) {
			next.total.Add(rates)
		}
	}
	sortByID(next.topics)
	if n := len(h.intervals); n > 0 {
		h.intervals[n-1].keepBusiest()
	}
	// A paused process misses the ends of intervals. Elapsed time counts them, as the clock may have been set.
	betweenEnds := elapsed + lateness(h.measured) - lateness(now)
	missed := int(betweenEnds.Round(msg.ThroughputInterval)/msg.ThroughputInterval) - 1
	h.intervals = append(h.intervals, make([]interval, min(max(missed, 0), msg.ThroughputIntervals))...)
	h.intervals = append(h.intervals, next)
	h.intervals = slices.Delete(h.intervals, 0, max(len(h.intervals)-msg.ThroughputIntervals, 0))
	h.measured = now
}

func (i *interval) keepBusiest() {
	if len(i.topics) <= maxTopicsPerInterval {
		return
	}
	slices.SortFunc(i.topics, func(a, b topicThroughput) int { return cmp.Compare(b.BytesIn+b.BytesOut, a.BytesIn+a.BytesOut) })
	i.topics, i.cut = slices.Clone(i.topics[:maxTopicsPerInterval]), true
	sortByID(i.topics)
}

// of returns the history of a topic, or the totals for the zero id.
func (h *throughputHistory) of(topic msg.TopicID) []msg.Throughput {
	all := make([]msg.Throughput, len(h.intervals))
	for n, i := range h.intervals {
		switch at, found := slices.BinarySearchFunc(i.topics, topic, compareTopic); {
		case !i.measured:
			all[n].Unknown = true
		case topic == msg.TopicID{}:
			all[n] = i.total
		case found:
			all[n] = i.topics[at].Throughput
		default:
			all[n].Unknown = i.cut
		}
	}
	return all
}
