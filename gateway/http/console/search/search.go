package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/semaphore"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// Options say what to search.
type Options struct {
	// TopicID keeps the search from continuing in a new topic with the same name.
	TopicID    msg.TopicID
	Partitions []int32
	// Newest begins at the end, and finds the newest records first. Otherwise Start says where to begin. Its time also leaves
	// out the earlier records behind that place, as event times can be in any order.
	Newest bool
	Start  model.Start
	// Until leaves out the records from this time on, in milliseconds since 1970, if it is set.
	Until *int64
	// Positions are those that an earlier search has returned for the same partitions, or nil. One of -1 is not known.
	Positions []int64
	// Since are offsets before which Newest does not search, or nil.
	Since  []int64
	Filter *Filter
	// Limit is how many records to find at most.
	Limit int
	// Keep is how many bytes of each key, value and header are kept, 0 for all. MaxWithSchema is an exception.
	Keep int
	// Time limits how long the search takes.
	Time  time.Duration
	Fetch Fetch
	Clock clock.Clock
	// Client identifies who searches.
	Client auth.Client
	// Sized is called with Progress.Total before anything is passed on. If it is nil, the search does not wait for that number.
	Sized func(total int64)
}

// Fetch reads a partition, and passes the records of whole batches to visit until that returns false. It uses the reservation of ctx.
type Fetch func(ctx context.Context, partition int32, q model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus,
	error)

// One calls found with the record at an offset, if there is one.
func (f Fetch) One(ctx context.Context, partition int32, offset int64, found func(*record.Record)) (model.FetchStatus, error) {
	q := model.FetchRequest{Start: model.Start{Offset: &offset}, MaxBytes: 1, MaxRecords: 1, Isolation: model.IsolationCommitted}
	return f.step(ctx, partition, q, func(r *record.Record) bool {
		if r.Offset == offset {
			found(r)
		}
		return r.Offset < offset
	})
}

// step calls f. As in a msg.Walk, a read that does not advance before the end is msg.ErrNotReadable, whatever the leader's release.
func (f Fetch) step(ctx context.Context, partition int32, q model.FetchRequest, visit func(*record.Record) bool,
) (model.FetchStatus, error) {
	status, err := f(ctx, partition, q, visit)
	if err == nil && visit != nil && status.Next <= *q.Offset && *q.Offset < status.End {
		err = msg.ErrNotReadable
	}
	return status, err
}

// Progress says how far a search has come.
type Progress struct {
	// Searched is the number of offsets between the first positions and Next, and Total of those that there are to search.
	Searched int64 `json:"searched"`
	Total    int64 `json:"total"`
	// At is the time, in milliseconds since 1970, that the search has reached in all partitions. It is 0 if that is not known, or
	// if records were not in the order of time, so that it would say nothing about those that remain.
	At int64 `json:"at"`
	// TopicID is the topic that Ends and Next belong to.
	TopicID msg.TopicID `json:"topic_id"`
	// Ends are the next offsets of the partitions when the search began, -1 for those that are not known yet.
	Ends []int64 `json:"ends"`
	// Next has the positions from which another search goes on.
	Next []int64 `json:"next"`
	// LeftOut is what was left out before Next.
	LeftOut LeftOut `json:"left_out,omitzero"`
	// Uncommitted is the number of offsets after Ends, which an open transaction holds back.
	Uncommitted int64 `json:"uncommitted,omitempty"`
}

// Result says how a search has ended.
type Result struct {
	Progress
	// Complete is set if there is nothing more to search.
	Complete bool `json:"complete"`
	// Unsearched is the number of offsets that the search has not reached, because of a limit or in partitions that have failed.
	Unsearched int64 `json:"unsearched,omitempty"`
	// Late is set if the search ended because of its time limit.
	Late bool `json:"late"`
	// Failed has the errors of partitions that can't be read.
	Failed map[int32]error `json:"-"`
}

// Sink receives what a search finds. An error ends the search. A Hit is only valid during the call.
type Sink interface {
	Found(*Hit) error
	Progress(*Progress) error
}

// ErrBusy is returned when too many searches are running.
var ErrBusy = fmt.Errorf("you run as many searches at this node as you may, at most %d from one address and %d in all: wait until one "+
	"has ended, or use another node", maxOwnSearches, maxSearches)

// progressInterval is how often a search reports its progress.
const progressInterval = 250 * time.Millisecond

// orderPatience is for how many reports a record waits for partitions that may have an earlier one: little if there is a filter,
// as they may have to search for long.
const (
	orderPatience         = 10
	filteredOrderPatience = 1
)

// search is one that runs.
type search struct {
	*Options
	limits  *Limits
	reading *semaphore.Weighted
	chunks  chan *chunk
	// room is how many bytes of records each lane may hold.
	room  int
	lanes []progress
	// waited counts the reports since which a record waits for its turn.
	waited int
	// deleted counts the offsets that were gone when the search reached them.
	deleted int64
	// shuffled is set once a lane has seen records that are not in the order of time.
	shuffled bool
	done     Progress
}

// progress is what is known of a lane.
type progress struct {
	lane lane
	hits []Hit
	// first is where the lane began, and next where it goes on behind its hits.
	first, next int64
	// total is how many offsets there are to search.
	total        int64
	at           int64
	done, failed bool
	// earlier is what the lane's earlier chunks have left out, and latest what the one with the hits has.
	earlier, latest LeftOut
}

// Run searches until the limit is reached, everything is searched, or ctx ends. A call of o.Fetch may still be under way when it returns.
func (l *Limits) Run(ctx context.Context, o *Options, to Sink) (*Result, error) {
	end, ok := l.begin(o.Client)
	if !ok {
		return nil, ErrBusy
	}
	defer end()
	kept := l.memory.For(o.Client.Principal)
	defer kept.Release()
	searching, cancel := context.WithCancel(ctx)
	defer cancel()
	own := *o // the lanes outlive this call
	s := &search{Options: &own, limits: l, reading: semaphore.NewWeighted(maxLanes), chunks: make(chan *chunk),
		lanes: make([]progress, len(o.Partitions)), room: reserveRoom(&kept, len(o.Partitions))}
	s.done.TopicID = o.TopicID
	result := &Result{Failed: map[int32]error{}}
	for i, p := range o.Partitions {
		s.done.Ends = append(s.done.Ends, -1)
		s.lanes[i] = progress{lane: lane{s, i, p, make(chan struct{}, 1)}, first: positionOf(o.Positions, i),
			next: positionOf(o.Positions, i)}
		go s.lanes[i].lane.run(searching)
	}
	late := make(chan struct{})
	timer := o.Clock.AfterFunc(o.Time, func() { close(late) })
	defer timer.Stop()
	err := s.merge(ctx, late, to, result)
	s.measure()
	result.Progress = s.done
	result.Complete = !slices.ContainsFunc(s.lanes, func(p progress) bool { return !p.done || len(p.hits) > 0 })
	for _, p := range s.lanes {
		if !p.done || len(p.hits) > 0 || p.failed {
			result.Unsearched += max(0, p.total-p.searched(o.Newest))
		}
	}
	return result, err
}

// position returns where to go on in a partition.
func (p *progress) position(newest bool) int64 {
	switch {
	case len(p.hits) == 0:
		return p.next
	case newest:
		return p.hits[0].Offset + 1
	}
	return p.hits[0].Offset
}

// searched returns the number of offsets before the position.
func (p *progress) searched(newest bool) int64 {
	next := p.position(newest)
	return max(p.first-next, next-p.first)
}

// leftOut returns what was left out before the position.
func (p *progress) leftOut() LeftOut {
	if len(p.hits) == 0 {
		return p.earlier.plus(p.latest)
	}
	return p.earlier.plus(p.hits[0].leftOut)
}

// awaitSize waits until each lane has failed or knows how much it has to search, or the search is late.
func (s *search) awaitSize(ctx context.Context, late <-chan struct{}, r *Result) error {
	for slices.ContainsFunc(s.lanes, func(p progress) bool { return !p.done && s.done.Ends[p.lane.index] < 0 }) {
		select {
		case c := <-s.chunks:
			s.receive(c, r)
		case <-late:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// merge passes on what the lanes find, until the search ends.
func (s *search) merge(ctx context.Context, late <-chan struct{}, to Sink, r *Result) error {
	if s.Sized != nil {
		if err := s.awaitSize(ctx, late, r); err != nil {
			return err
		}
		s.Sized(s.done.Total)
	}
	tick := make(chan struct{}, 1)
	timer := s.Clock.AfterFunc(progressInterval, func() { tick <- struct{}{} })
	defer func() { timer.Stop() }()
	for found := 0; found < s.Limit; {
		next, sure := s.choose()
		if next == nil && sure {
			return nil // everything is searched
		}
		if next != nil && (sure || s.waited > s.patience()) {
			if err := s.pass(ctx, &next.hits[0], to); err != nil {
				return err
			}
			if next.hits = next.hits[1:]; len(next.hits) == 0 {
				next.hits = nil // and the array with them
				next.lane.more <- struct{}{}
			}
			found++
			continue
		}
		select {
		case c := <-s.chunks:
			s.receive(c, r)
		case <-tick:
			if s.waited++; next == nil {
				s.waited = 0
			}
			s.measure()
			if err := to.Progress(&s.done); err != nil {
				return err
			}
			timer = s.Clock.AfterFunc(progressInterval, func() { tick <- struct{}{} })
		case <-late:
			r.Late = true
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// pass passes on a record. One that was too large to keep is read again, and left out if it has been deleted since.
func (s *search) pass(ctx context.Context, h *Hit, to Sink) (failed error) {
	if !h.deferred {
		return to.Found(h)
	}
	found := false
	_, err := s.retry(ctx, func() (model.FetchStatus, error) {
		return s.Fetch.One(ctx, h.Partition, h.Offset, func(r *record.Record) {
			whole := NewHit(h.Partition, r, s.Keep)
			found, failed = true, to.Found(&whole)
		})
	})
	if !found && (err == nil || errors.Is(err, kerr.OffsetOutOfRange)) {
		s.deleted++
		return nil
	}
	return cmp.Or(failed, err)
}

func (s *search) patience() int {
	if s.Filter.All() {
		return orderPatience
	}
	return filteredOrderPatience
}

// choose returns the lane with the next record in the order of time, or nil. sure is false if another one may have an earlier one.
func (s *search) choose() (next *progress, sure bool) {
	for i := range s.lanes {
		if p := &s.lanes[i]; len(p.hits) > 0 && (next == nil || s.before(p.hits[0].Timestamp, next.hits[0].Timestamp)) {
			next = p
		}
	}
	for i := range s.lanes {
		p := &s.lanes[i]
		if len(p.hits) == 0 && !p.done && (next == nil || p.at == 0 || s.before(p.at, next.hits[0].Timestamp)) {
			return next, false
		}
	}
	return next, true
}

// before reports whether a time comes before another one in the order of the search.
func (s *search) before(a, b int64) bool {
	if s.Newest {
		return a > b
	}
	return a < b
}

func (s *search) receive(c *chunk, r *Result) {
	p := &s.lanes[c.lane]
	if c.first {
		s.done.Total += c.total
		s.done.Uncommitted += c.uncommitted
		s.done.Ends[c.lane], p.first, p.next, p.total = c.end, c.next, c.next, c.total
	}
	if c.err != nil {
		r.Failed[p.lane.partition], p.failed = c.err, true
	} else {
		p.next = c.next
	}
	if c.at > 0 {
		p.at = c.at
	}
	p.hits, p.done = c.hits, c.done
	p.earlier, p.latest = p.earlier.plus(p.latest), c.leftOut
	s.deleted += c.deleted
	s.shuffled = s.shuffled || c.shuffled
}

// measure determines where to go on, and the time that all lanes have reached.
func (s *search) measure() {
	s.done.Next, s.done.Searched, s.done.LeftOut = nil, 0, LeftOut{Deleted: s.deleted}
	for i := range s.lanes {
		p := &s.lanes[i]
		s.done.Next = append(s.done.Next, p.position(s.Newest))
		s.done.LeftOut = s.done.LeftOut.plus(p.leftOut())
		s.done.Searched += p.searched(s.Newest)
	}
	s.done.At = s.reached()
}

// reached returns Progress.At. A lane has read beyond its position while it has hits that were not passed on.
func (s *search) reached() (all int64) {
	for i := range s.lanes {
		p := &s.lanes[i]
		at := p.at
		if len(p.hits) > 0 {
			at = p.hits[0].Timestamp
		} else if p.done && !p.failed {
			continue
		}
		if at <= 0 || s.shuffled {
			return 0
		}
		if all == 0 || s.before(at, all) {
			all = at
		}
	}
	return all
}
