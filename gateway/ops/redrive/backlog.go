package redrive

import (
	"context"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
)

const (
	// countedBytes is how much of a group's dead-letter topic is read for its count.
	countedBytes = 4 << 20
	// tallyLife is after how long letters are counted anew, as compaction may have removed some.
	tallyLife = 10 * time.Minute
)

// Backlog counts the dead letters of a share group that have not been sent back.
type Backlog struct {
	Group   string `json:"group"`
	Waiting int64  `json:"waiting"`
	// Exact is false if Waiting is an upper bound. It then includes offsets that were not read, which may be other groups' letters.
	Exact bool `json:"exact"`
}

// stretch begins at a group's bookmark in a partition. A redrive or retention makes it another one.
type stretch struct {
	group     string
	partition msg.TopicPartition
	from      int64
	ahead     string
}

// tally is what has been read of a stretch, which is all before the offset next.
type tally struct {
	next, letters int64
	bytes         int
}

// tallies keep a node from reading the same letters again, since every open page repeats its counts every few seconds.
type tallies struct {
	mu      sync.Mutex
	known   map[stretch]tally
	expires time.Time
}

func (ts *tallies) get(s stretch, now time.Time) tally {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if !now.Before(ts.expires) {
		ts.known, ts.expires = map[stretch]tally{}, now.Add(tallyLife)
	}
	return ts.known[s]
}

// put must follow a get.
func (ts *tallies) put(s stretch, t tally) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.known[s] = t
}

// Backlog counts what a run would look at, and changes nothing. It returns nil if the group has no dead-letter topic that the client may
// read. The caller checks that the client may describe the group. ctx has the reservation of the request.
//
// The client has not asked for these records. So the node reads them as itself: they cost no quota, and mode record notes no refusal.
func (s *Sender) Backlog(ctx context.Context, client *auth.Client, group string) (*Backlog, error) {
	t := &step{broker: s.Broker(), authority: s.Authority, group: group, read: map[Origin]bool{}, bookmarks: map[int32]bookmark{},
		onlyCounts: true}
	topic := t.broker.Shares().Config(group).DeadLetters
	if topic == "" || !rights.ListedRecords.Shows(s.Authority, client, topic) {
		return nil, nil
	}
	found := &Backlog{Group: group, Exact: true}
	if _, exists := t.broker.Admin().Image().Topic(topic); !exists {
		return found, nil
	}
	if err := t.prepare(ctx, Plan{}); err != nil {
		return nil, err
	}
	t.dropFinished()
	allowance := countedBytes
	for _, r := range t.Next.Ranges {
		counted := t.count(ctx, &s.tallies, r, allowance)
		unread := max(r.Until-counted.next, 0)
		allowance -= counted.bytes
		found.Waiting, found.Exact = found.Waiting+counted.letters+unread, found.Exact && unread == 0
	}
	return found, nil
}

// count continues the tally of a range, until that has read a number of bytes.
func (t *step) count(ctx context.Context, all *tallies, r Range, bytes int) tally {
	mark, _ := t.bookmarkAt(&r)
	s := stretch{t.group, msg.TopicPartition{Topic: t.topic.ID, Partition: r.Partition}, r.From, mark.metadata()}
	counted := all.get(s, t.broker.Admin().Clock.Now())
	counted.next = max(counted.next, r.From)
	for counted.next < r.Until && counted.bytes < bytes && ctx.Err() == nil {
		r.From = counted.next
		b, err := t.readLetters(ctx, &r, &mark)
		if err != nil { // as behind an open transaction; the upper bound holds nevertheless
			break
		}
		counted = tally{b.next, counted.letters + int64(len(b.letters)), counted.bytes + b.fetched}
		all.put(s, counted)
	}
	return counted
}
