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
	"github.com/troupe/troupe/wal/record"
)

const (
	// bookmarkLife replaces offsets.retention.minutes, after which old letters would be sent again.
	bookmarkLife = 100 * 365 * 24 * time.Hour
	// longestTopic is the length of the longest name that a topic can have.
	longestTopic = 249
	// streamsHeaders begins the headers of a stream application's dead letter (KIP-1034).
	streamsHeaders = "__streams.errors."
)

// letter is a dead letter of the group, at an offset of the dead-letter topic.
type letter struct {
	at int64
	Origin
	// stale means that its topic was deleted since, so that the offset may be another record's.
	stale bool
	// hasCopy means that it has all of its record. That is kept in copied if the run republishes.
	hasCopy bool
	copied  record.Record
	// gone means that the group does not get the record again, and failed that the letter has to be tried again.
	gone, failed bool
}

// batch is what a round has read before the offset next: the letters that are not dealt with, and the offsets of other records.
type batch struct {
	letters []letter
	others  []int64
	// ofStreams are those of the others that a stream application has written.
	ofStreams []int64
	next      int64
	// copyBytes is the memory of their copies, and fetched the size of all that was read.
	copyBytes, fetched int
}

// bookmarkAt returns the bookmark of a range's partition, advanced to its start, and whether there was one.
func (t *step) bookmarkAt(r *Range) (bookmark, bool) {
	mark, known := t.bookmarks[r.Partition]
	if !known {
		mark = parseBookmark(r.From, "")
	}
	mark.advance(r.From)
	return mark, known
}

// round sends back the first letters of a range, and saves that.
func (t *step) round(ctx context.Context, r *Range) error {
	mark, known := t.bookmarkAt(r)
	b, err := t.readLetters(ctx, r, &mark)
	if err == nil {
		err = t.reserveCopies(ctx, b.copyBytes)
	}
	if err == nil && t.Next.ofConsumer() {
		err = t.checkDestinations(b.letters)
	}
	if err == nil && !known && len(b.letters) > 0 { // nothing is sent if bookmarks can't be stored at all
		err = t.save(r.Partition, mark)
	}
	if err != nil {
		return err
	}
	if t.Next.ofConsumer() && !known && len(b.letters) == 0 { // naming a wrong topic leaves no bookmark, and has the same result again
		t.pass(r, b)
		return nil
	}
	// From here on the end of ctx is ignored: what is sent has to be saved.
	err = t.send(context.WithoutCancel(ctx), b.letters)
	var left []int64
	for _, l := range b.letters {
		if l.failed {
			b.next = min(b.next, l.at)
			continue
		}
		mark.add(l.at)
		mark.left = mark.left.without(l.at, l.at+1)
		if l.gone {
			t.Add(Result{Gone: 1, GoneRecords: []Origin{l.Origin}})
		}
		if l.gone && l.hasCopy {
			t.Copies, left = t.Copies+1, append(left, l.at)
		}
	}
	if t.Next.publishes() { // also letters that have been deleted
		mark.left = mark.left.without(r.From, b.next)
	}
	mark.left = mark.left.with(left)
	t.pass(r, b)
	mark.advance(b.next)
	t.bookmarks[r.Partition] = mark
	return cmp.Or(t.save(r.Partition, mark), err)
}

// send has the group get the records of letters again, and counts them. It marks the letters that are gone or have failed.
func (t *step) send(ctx context.Context, letters []letter) error {
	if t.Next.ofConsumer() {
		return t.sendCopies(ctx, letters)
	}
	err := t.reopen(letters)
	if !t.Next.Republish {
		return err
	}
	published, failure := t.republish(ctx, letters)
	t.Republished += published
	return cmp.Or(err, failure)
}

// pass moves a range to the end of a batch, and counts the other records before it.
func (t *step) pass(r *Range, b batch) {
	r.From = b.next
	skipped, _ := slices.BinarySearch(b.others, b.next)
	ofStreams, _ := slices.BinarySearch(b.ofStreams, b.next)
	t.Add(Result{Skipped: int64(skipped), OfStreams: int64(ofStreams)})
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
	b.next, b.fetched = r.Until, f.Size()
	err = f.Visit(ctx, r.From, t.mayRead, func(one *fetch.Record) bool {
		if one.Offset >= r.Until || one.Offset-r.From >= window || len(b.letters) == share.MaxRecords || b.copyBytes >= roundBytes {
			b.next = min(b.next, one.Offset)
			return false
		}
		origin, ours := originOf(one, t.group)
		ofStreams := isOfStreams(one)
		ours = ours && !ofStreams
		switch {
		case !ours && one.Offset >= mark.offset:
			b.others = append(b.others, one.Offset)
			if ofStreams {
				b.ofStreams = append(b.ofStreams, one.Offset)
			}
		case ours && (!mark.has(one.Offset) || t.Next.publishes() && mark.left.next(one.Offset) == one.Offset):
			l := t.readLetter(one, origin)
			b.letters = append(b.letters, l)
			if l.hasCopy && t.Next.publishes() {
				b.copyBytes += one.Size() + len(one.Headers)*headerMemory
			}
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

// isOfStreams reports whether a record is a stream application's dead letter. A letter about a letter has the headers of both, and its own
// come last.
func isOfStreams(r *fetch.Record) bool {
	for _, h := range slices.Backward(r.Headers) {
		if ofStreams := strings.HasPrefix(h.Key, streamsHeaders); ofStreams || h.Key == queue.GroupHeader {
			return ofStreams
		}
	}
	return false
}

// reopen has the records of letters delivered again, and counts them. It marks the letters that are gone or have failed.
func (t *step) reopen(letters []letter) (err error) {
	var all []share.Settlement
	index, first := map[Origin]int{}, map[Origin]*letter{}
	for i := range letters {
		l, p := &letters[i], letters[i].partition()
		switch _, listed := index[p]; {
		case l.stale:
			l.gone = true
			continue
		case first[l.Origin] != nil: // letters are written at least once
			continue
		case !t.read[p]: // anybody who may write to the topic could otherwise make the group begin to read there
			l.gone = true
		case !listed:
			index[p], all = len(all), append(all, share.Settlement{Topic: p.Topic, Partition: p.Partition})
			fallthrough
		default:
			all[index[p]].Reopen = append(all[index[p]].Reopen, l.Offset)
		}
		first[l.Origin] = l
	}
	for i, outcome := range t.acknowledge(all) {
		s := all[i]
		err = cmp.Or(err, outcome.Err)
		for _, offset := range s.Reopen {
			l := first[Origin{s.Topic, s.Partition, offset}]
			l.failed, l.gone = outcome.Err != nil, outcome.Err == nil && slices.Contains(outcome.Gone, offset)
			if !l.failed && !l.gone {
				t.Sent++
			}
		}
		if outcome.Err == nil {
			t.Sent -= outcome.Unfinished // a run on another node has sent and counted them
		}
	}
	return err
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

// save commits a bookmark, also if the client has left.
func (t *step) save(partition int32, mark bookmark) error {
	err := t.retry(context.Background(), passes, func() error {
		q := &msg.CommitOffsets{Group: GroupPrefix + t.group, Epoch: msg.Unassigned, KnowsEpochs: true, Retention: bookmarkLife,
			Offsets: []msg.CommittedOffset{{Topic: t.topic.Name, TopicID: t.topic.ID, Partition: partition, Offset: mark.offset,
				LeaderEpoch: -1, Metadata: mark.metadata()}}}
		if err := t.coordinate(q.Group, q); err != nil {
			return err
		}
		return q.Offsets[0].Err
	})
	if err != nil {
		return &unsavedError{fmt.Errorf("saving the progress in group %s, after %d records were sent back: %w; a repetition may send "+
			"the last %d letters again", GroupPrefix+t.group, t.Sent, err, share.MaxRecords)}
	}
	return nil
}
