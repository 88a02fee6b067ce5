package share

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

const (
	// One append has at most lettersAtOnce dead letters, and not much more than windowBytes.
	lettersAtOnce = 500
	letterTimeout = 10 * time.Second
	// letterRetry is the pause after a failure.
	letterRetry = time.Second
	// letterOverhead is the most that a record and its headers take in a batch beside their contents.
	letterOverhead, headerOverhead = 32, 10
	// A record is in memory letterCopies times until its dead letter is sent, with headerMemory more for each header.
	letterCopies, headerMemory = 2, 40
	// tooLarge is the offset of what stands in for a record that no dead letter has room for.
	tooLarge = -1
)

// letters is the state of a partition's dead letters.
type letters struct {
	inFlight bool
	failure  error
	resume   time.Time
}

// sendDeadLetters appends the next dead letters of a partition, unless some are in flight. It never gives up.
func (a *actor) sendDeadLetters(p *partition, view msg.View) {
	l := &p.letters
	if l.inFlight || p.queue.Counts().Dying == 0 || a.now.Before(l.resume) {
		return
	}
	memory := a.newDecoding(p)
	defer memory.Release()
	target, err := a.deadLetterTopic(p)
	var dying []queue.Dying
	var records []record.Record
	if err == nil {
		dying = p.queue.Dying(lettersAtOnce)
		records, err = a.buildLetters(p, view, dying, a.o.Configs.Topic(a.image, target).MaxMessageBytes-record.HeaderSize, memory)
		p.settleMemory()
	}
	if errors.Is(err, errLater) {
		a.wake(a.now.Add(letterRetry))
		return
	} else if err != nil {
		a.lettersWritten(p, nil, err)
		return
	}
	l.inFlight, dying = true, dying[:len(records)] // the callback must not keep the records, which can be far larger than their batch
	to, post := msg.TopicPartition{Topic: target.ID, Partition: p.id.Partition % int32(len(target.Partitions))}, a.poster()
	a.o.Append(target.Name, msg.AppendRecords{Partition: to, Batches: record.Build(records, a.now), LeaderEpoch: -1}, letterTimeout,
		func(_ msg.AppendedRecords, err error) {
			post(func(a *actor) { a.lettersWritten(p, dying, err) })
		})
}

func (a *actor) deadLetterTopic(p *partition) (*metadata.Topic, error) {
	name := a.config.DeadLetters
	if err := a.o.Configs.Node().CheckDeadLetterTopic(a.image, name); err != nil {
		return nil, err
	}
	if err := rights.CheckDeadLetters(a.o.Authority, &a.config, p.topic); err != nil {
		return nil, err
	}
	if t, exists := a.image.Topic(name); exists && name != p.topic {
		return t, nil
	}
	return nil, fmt.Errorf("the group reads its own dead-letter topic %s: choose another one", name)
}

func (a *actor) lettersWritten(p *partition, written []queue.Dying, err error) {
	l := &p.letters
	if err != nil && l.failure == nil {
		a.ctx.Log().Warn().Err(err).Str("group", a.group).Str("topic", p.topic).Int32("partition", p.id.Partition).
			Msg("dead letters can't be written; their records stay unfinished, and this is retried")
	}
	if l.inFlight, l.failure = false, err; err != nil {
		a.letterFailures.Add(1)
		l.resume = a.now.Add(letterRetry)
		return
	}
	p.queue.Archive(written)
	a.stir(p)
}

// buildLetters returns the dead letters of the first dying records, as many as fit into limit bytes, and at least one.
func (a *actor) buildLetters(p *partition, view msg.View, dying []queue.Dying, limit int,
	memory *decoding) (all []record.Record, _ error) {
	originals := map[int64]record.Record{}
	size, decodedUntil := 0, int64(-1)
	for i, d := range dying {
		if a.config.CopiesRecords && d.Offset > decodedUntil {
			if size >= windowBytes {
				break
			}
			var err error
			if decodedUntil, err = a.readOriginals(p, view, dying[i:], limit, originals, memory); err != nil {
				return nil, err
			}
		}
		original, found := originals[d.Offset]
		letter, missing := a.letterOf(p, d, original), ""
		if a.config.CopiesRecords && !found {
			missing = "deleted or corrupt"
		} else if a.config.CopiesRecords && (original.Offset == tooLarge || sizeOf(&letter) > limit) {
			missing = "too large for this topic"
		}
		if missing != "" {
			d.Reason += " (the record is not copied: it is " + missing + ")"
			letter = a.letterOf(p, d, record.Record{})
		}
		if size += sizeOf(&letter); size > limit && i > 0 {
			break
		}
		all = append(all, letter)
	}
	return all, nil
}

// readOriginals copies the dying records that are in the batch of the first, up to about limit bytes. It returns up to which offset it
// has all that can be had.
func (a *actor) readOriginals(p *partition, view msg.View, dying []queue.Dying, limit int, into map[int64]record.Record,
	memory *decoding) (int64, error) {
	memory.Release() // reading may need the overdraft; the copies of earlier batches are less than windowBytes
	b, err := a.batchAt(p, view, dying[0].Offset)
	if b == nil {
		return dying[0].Offset, err
	}
	if err := memory.begin(); err != nil {
		return 0, err
	}
	size := 0
	for r, err := range b.RecordsWithin(memory.Reserve) {
		if errors.Is(err, errLater) {
			return 0, err
		}
		for err == nil && len(dying) > 0 && dying[0].Offset < r.Offset {
			dying = dying[1:]
		}
		if err != nil || len(dying) == 0 {
			break
		}
		if n := sizeOf(&r); r.Offset == dying[0].Offset && n > limit {
			into[r.Offset] = record.Record{Offset: tooLarge}
		} else if r.Offset == dying[0].Offset {
			if err := memory.keep(letterCopies * (n + len(r.Headers)*headerMemory)); err != nil {
				return 0, err
			}
			into[r.Offset] = clone(r)
			if size += n; size > limit {
				return r.Offset, nil
			}
		}
	}
	return b.LastOffset(), nil
}

// letterOf returns a dead letter with the headers of KIP-1191. Headers that tell the broker what to do with a record are not copied.
func (a *actor) letterOf(p *partition, d queue.Dying, original record.Record) record.Record {
	headers := slices.DeleteFunc(slices.Clone(original.Headers), func(h record.Header) bool {
		return strings.HasPrefix(h.Key, queue.LetterHeaders) || due.StagingOnly(h.Key) || h.Key == msg.MessageIDHeader
	})
	for _, h := range d.Headers(a.group, p.topic, p.id.Partition) {
		headers = append(headers, record.Header{Key: h[0], Value: []byte(h[1])})
	}
	return record.Record{Key: original.Key, Value: original.Value, Headers: headers}
}

func sizeOf(r *record.Record) int {
	n := letterOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

func clone(r record.Record) record.Record {
	r.Key, r.Value, r.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = record.Header{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return r
}
