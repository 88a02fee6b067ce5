package metrics

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions"
)

// quietAfter is how long a topic must have had no traffic before it gives up its counters to another. By then, what they have counted
// has been scraped.
const quietAfter = 10 * time.Minute

// topicTraffic adds up the traffic of topics, for the metrics and for the console's history. Each count goes either to its topic or
// to rest, and never moves. So no counter falls, and their rates add up. It is safe for concurrent use.
type topicTraffic struct {
	mu    sync.Mutex
	named map[msg.TopicID]*topicTotal
	rest  partitions.Traffic
	// lifetime has all that each topic has had, named or not.
	lifetime map[msg.TopicID]topicTotal
	// interval has all topics, since the last call of takeInterval.
	interval map[msg.TopicID]partitions.Traffic
}

type topicTotal struct {
	partitions.Traffic
	active time.Time
}

func sumTraffic(a, b partitions.Traffic) partitions.Traffic {
	return partitions.Traffic{BytesIn: a.BytesIn + b.BytesIn, RecordsIn: a.RecordsIn + b.RecordsIn, BytesOut: a.BytesOut + b.BytesOut,
		RecordsOut: a.RecordsOut + b.RecordsOut, Rejected: a.Rejected + b.Rejected}
}

// countTraffic brings m.traffic up to date.
func (m *Meter) countTraffic() {
	m.traffic.add(m.parts.Host.TakeTraffic(), m.o.Clock.Now(), m.o.Node.SeriesLimit(m.o.Image()), func(id msg.TopicID) bool {
		_, exists := m.o.Image().TopicByID(id)
		return exists
	})
}

// add counts new traffic, for at most limit topics by name. Of those that compete for free counters, the busiest get them.
func (t *topicTraffic) add(traffic map[msg.TopicID]partitions.Traffic, now time.Time, limit int, exists func(msg.TopicID) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.named == nil {
		t.named, t.interval = map[msg.TopicID]*topicTotal{}, map[msg.TopicID]partitions.Traffic{}
		t.lifetime = map[msg.TopicID]topicTotal{}
	}
	var unnamed []msg.TopicID
	for id, more := range traffic {
		t.interval[id] = sumTraffic(t.interval[id], more)
		t.lifetime[id] = topicTotal{sumTraffic(t.lifetime[id].Traffic, more), now}
		if total := t.named[id]; total != nil {
			*total = topicTotal{sumTraffic(total.Traffic, more), now}
		} else if exists(id) {
			unnamed = append(unnamed, id)
		}
	}
	maps.DeleteFunc(t.lifetime, func(id msg.TopicID, _ topicTotal) bool { return !exists(id) })
	maps.DeleteFunc(t.named, func(id msg.TopicID, _ *topicTotal) bool { return !exists(id) })
	maps.DeleteFunc(t.named, func(_ msg.TopicID, total *topicTotal) bool {
		return len(t.named)+len(unnamed) > limit && now.Sub(total.active) >= quietAfter
	})
	maps.DeleteFunc(t.named, func(msg.TopicID, *topicTotal) bool { return len(t.named) > limit }) // the limit was lowered
	if len(t.named) < limit {
		volume := func(id msg.TopicID) int64 { return traffic[id].BytesIn + traffic[id].BytesOut }
		slices.SortFunc(unnamed, func(a, b msg.TopicID) int { return cmp.Compare(volume(b), volume(a)) })
	}
	for _, id := range unnamed {
		if len(t.named) < limit {
			t.named[id] = &topicTotal{traffic[id], now}
		} else {
			t.rest = sumTraffic(t.rest, traffic[id])
		}
	}
}

func (t *topicTraffic) totals() (named map[msg.TopicID]partitions.Traffic, rest partitions.Traffic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	named = make(map[msg.TopicID]partitions.Traffic, len(t.named))
	for id, total := range t.named {
		named[id] = total.Traffic
	}
	return named, t.rest
}

func (t *topicTraffic) lifetimes() map[msg.TopicID]topicTotal {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.lifetime)
}

func (t *topicTraffic) takeInterval() map[msg.TopicID]partitions.Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	taken := t.interval
	t.interval = map[msg.TopicID]partitions.Traffic{}
	return taken
}
