package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/broker/share"
)

const (
	// bookmarkLife replaces offsets.retention.minutes, after which old letters would be sent again.
	bookmarkLife = 100 * 365 * 24 * time.Hour
	// A bookmark is committed up to saveAttempts times, saveRetry apart, which outlasts a failover.
	saveAttempts, saveRetry = 30, 250 * time.Millisecond
	// longestTopic is the length of the longest name that a topic can have.
	longestTopic = 249
)

// letter is a dead letter of the group, at an offset of the dead-letter topic.
type letter struct {
	at int64
	Origin
}

// batch is what a round has read before the offset next: the letters that are not dealt with, and the offsets of other records.
type batch struct {
	letters []letter
	others  []int64
	next    int64
}

// round sends back the first letters of a range, and saves that.
func (t *step) round(ctx context.Context, r *Range) error {
	mark, known := t.bookmarks[r.Partition]
	if !known {
		mark = parseBookmark(r.From, "")
	}
	mark.advance(r.From)
	b, err := t.readLetters(ctx, r, &mark)
	if err == nil && !known && len(b.letters) > 0 { // nothing is sent if bookmarks can't be stored at all
		err = t.save(r.Partition, mark)
	}
	if err != nil {
		return err
	}
	// From here on the end of ctx is ignored: what is reopened has to be saved.
	failed, err := t.reopen(b.letters)
	for _, l := range b.letters {
		if failed[l.partition()] {
			b.next = min(b.next, l.at)
		} else {
			mark.add(l.at)
		}
	}
	passed, _ := slices.BinarySearch(b.others, b.next)
	t.Skipped += int64(passed)
	mark.advance(b.next)
	t.bookmarks[r.Partition] = mark
	return cmp.Or(t.save(r.Partition, mark), err)
}

func (o Origin) partition() Origin { return Origin{Topic: o.Topic, Partition: o.Partition} }

func (t *step) readLetters(ctx context.Context, r *Range, mark *bookmark) (b batch, _ error) {
	f, err := t.broker.Reader().Fetch(ctx, t.client, t.topic.Name, r.Partition, model.FetchRequest{Start: model.Start{Offset: new(r.From)},
		TopicID: t.topic.ID, Isolation: model.IsolationCommitted})
	defer f.Release()
	if errors.Is(err, kerr.OffsetOutOfRange) && f.Status.LogStart > r.From {
		return batch{next: min(f.Status.LogStart, r.Until)}, nil
	} else if err != nil {
		return b, err
	}
	b.next = r.Until
	err = f.Visit(ctx, r.From, t.mayRead, func(one *fetch.Record) bool {
		if one.Offset >= r.Until || one.Offset-r.From >= window || len(b.letters) == share.MaxRecords {
			b.next = min(b.next, one.Offset)
			return false
		}
		if origin, ours := originOf(one, t.group); !ours {
			b.others = append(b.others, one.Offset)
		} else if !mark.has(one.Offset) {
			b.letters = append(b.letters, letter{one.Offset, origin})
		}
		return true
	})
	if b.next = min(b.next, f.Status.Next); err == nil && b.next <= r.From {
		err = msg.Errorf(kerr.OffsetNotAvailable, "offset %d of %s:%d can't be read yet: a transaction is open there", r.From, t.topic.Name,
			r.Partition)
	}
	return b, err
}

// originOf returns what a record points to, if it is a dead letter of a group.
func originOf(r *fetch.Record, group string) (_ Origin, ours bool) {
	var topic, partition, offset string
	for _, h := range r.Headers {
		switch text := func() string { return string(h.Value[:min(len(h.Value), longestTopic+1)]) }; h.Key {
		case queue.GroupHeader:
			ours = string(h.Value) == group
		case queue.TopicHeader:
			topic = text()
		case queue.PartitionHeader:
			partition = text()
		case queue.OffsetHeader:
			offset = text()
		}
	}
	p, errPartition := strconv.ParseUint(partition, 10, 31)
	o, errOffset := strconv.ParseUint(offset, 10, 63)
	return Origin{strings.ToValidUTF8(topic, "?"), int32(p), int64(o)}, ours && topic != "" && errPartition == nil && errOffset == nil
}

// reopen has the records of letters delivered again, and counts them. It returns the partitions in which that has failed, and why.
func (t *step) reopen(letters []letter) (failed map[Origin]bool, err error) {
	var all []share.Settlement
	var unread []Origin
	index, seen := map[Origin]int{}, map[Origin]bool{}
	for _, l := range letters {
		p := l.partition()
		switch _, listed := index[p]; {
		case seen[l.Origin]: // letters are written at least once
		case !t.read[p]: // anybody who may write to the topic could otherwise make the group begin to read there
			unread = append(unread, l.Origin)
		case !listed:
			index[p], all = len(all), append(all, share.Settlement{Topic: p.Topic, Partition: p.Partition})
			fallthrough
		default:
			all[index[p]].Reopen = append(all[index[p]].Reopen, l.Offset)
		}
		seen[l.Origin] = true
	}
	t.Add(Result{Gone: int64(len(unread)), GoneRecords: unread})
	failed = map[Origin]bool{}
	for i, outcome := range t.acknowledge(all) {
		s := all[i]
		if outcome.Err != nil {
			failed[Origin{Topic: s.Topic, Partition: s.Partition}], err = true, cmp.Or(err, outcome.Err)
			continue
		}
		r := Result{Sent: int64(len(s.Reopen) - len(outcome.Gone)), Gone: int64(len(outcome.Gone))}
		for _, offset := range outcome.Gone {
			r.GoneRecords = append(r.GoneRecords, Origin{s.Topic, s.Partition, offset})
		}
		t.Add(r)
	}
	return failed, err
}

// acknowledge returns the outcome of each settlement.
func (t *step) acknowledge(all []share.Settlement) []share.Acked {
	if len(all) == 0 {
		return nil
	}
	done := make(chan []share.Acked, 1)
	t.broker.Shares().Acknowledge(share.Worker{Client: t.client, Group: t.group, Name: "redrive"}, all, func(got []share.Acked, err error) {
		if err != nil {
			got = slices.Repeat([]share.Acked{{Err: err}}, len(all))
		}
		done <- got
	})
	return <-done
}

// unsavedError means that letters may have been sent without a bookmark. Going on would send them again.
type unsavedError struct{ error }

func (e *unsavedError) Unwrap() error { return e.error }

func (t *step) save(partition int32, mark bookmark) error {
	for attempt := 1; ; attempt++ {
		q := &msg.CommitOffsets{Group: GroupPrefix + t.group, Epoch: msg.Unassigned, KnowsEpochs: true, Retention: bookmarkLife,
			Offsets: []msg.CommittedOffset{{Topic: t.topic.Name, TopicID: t.topic.ID, Partition: partition, Offset: mark.offset,
				LeaderEpoch: -1, Metadata: mark.metadata()}}}
		err := t.coordinate(q.Group, q)
		if err == nil {
			err = q.Offsets[0].Err
		}
		if err == nil {
			return nil
		} else if !passes(err) || attempt == saveAttempts {
			return &unsavedError{fmt.Errorf("saving the progress in group %s, after %d records were sent back: %w; a repetition may send "+
				"the last %d letters again", GroupPrefix+t.group, t.Sent, err, share.MaxRecords)}
		}
		elapsed := make(chan struct{})
		t.broker.Admin().Clock.AfterFunc(saveRetry, func() { close(elapsed) })
		<-elapsed
	}
}
