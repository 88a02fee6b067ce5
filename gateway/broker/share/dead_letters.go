package share

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/broker/rights"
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
	// suspects has, by offset, the records whose letters were in a rejected batch. They are sent alone, and omit more after each rejection.
	suspects map[int64]omission
}

// sendDeadLetters appends the next dead letters of a partition, unless some are in flight. It never gives up.
func (a *actor) sendDeadLetters(p *partition, view msg.View) {
	l := &p.letters
	if l.inFlight || p.queue.Counts().Dying == 0 || a.now.Before(l.resume) {
		return
	}
	post := a.poster()
	target, err := a.deadLetterTopic(p)
	if err == nil && target == nil {
		l.inFlight = true
		a.o.CreateDeadLetterTopic(a.config.DeadLetters, func(err error) { post(func(a *actor) { a.lettersWritten(p, nil, err) }) })
		return
	}
	memory := a.newDecoding(p)
	defer memory.Release()
	var dying []queue.Dying
	var records []record.Record
	var form letterForm
	if err == nil {
		form = letterForm{group: a.group, from: p, to: target, config: a.o.Configs.Topic(a.image, target)}
		dying = l.choose(p.queue.Dying(lettersAtOnce))
		records, err = a.buildLetters(form, view, dying, memory)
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
	to := msg.TopicPartition{Topic: target.ID, Partition: form.partitionOf(&records[0])}
	a.o.Append(target.Name, msg.AppendRecords{Partition: to, Batches: record.Build(records, a.now), LeaderEpoch: -1}, letterTimeout,
		func(_ msg.AppendedRecords, err error) {
			post(func(a *actor) { a.lettersWritten(p, dying, err) })
		})
}

// choose returns the records whose letters are sent next: those before the first suspect, or that alone. One whose letter was rejected
// in every form waits until only such are left.
func (l *letters) choose(dying []queue.Dying) (chosen []queue.Dying) {
	for _, d := range dying {
		switch omit, suspect := l.suspects[d.Offset]; {
		case !suspect:
			chosen = append(chosen, d)
		case omit == unwritable:
		case len(chosen) == 0:
			return []queue.Dying{d}
		default:
			return chosen
		}
	}
	if len(chosen) == 0 {
		l.suspects = nil
		return dying
	}
	return chosen
}

// narrow notes that the topic has rejected letters for their contents, and reports whether there is another way to send them.
func (l *letters) narrow(rejected []queue.Dying) bool {
	if l.suspects == nil {
		l.suspects = map[int64]omission{}
	}
	if len(rejected) == 1 {
		l.suspects[rejected[0].Offset]++
		return l.suspects[rejected[0].Offset] < unwritable
	}
	for _, d := range rejected {
		l.suspects[d.Offset] = omitNothing
	}
	return true
}

// deadLetterTopic returns neither a topic nor an error if the topic is to be created.
func (a *actor) deadLetterTopic(p *partition) (*metadata.Topic, error) {
	name := a.config.DeadLetters
	t, exists := a.image.Topic(name)
	if err := a.o.Configs.Node().CheckDeadLetterTopic(a.image, name, !exists); err != nil {
		return nil, err
	}
	if err := rights.CheckDeadLetters(a.o.Authority, &a.config, p.topic); err != nil {
		return nil, err
	}
	if name != p.topic {
		return t, nil
	}
	return nil, fmt.Errorf("the group reads its own dead-letter topic %s: choose another one", name)
}

func (a *actor) lettersWritten(p *partition, written []queue.Dying, err error) {
	l := &p.letters
	if (errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.MessageTooLarge)) && l.narrow(written) {
		l.inFlight = false
		a.stir(p)
		return
	}
	if err != nil && l.failure == nil {
		a.ctx.Log().Warn().Err(err).Str("group", a.group).Str("topic", p.topic).Int32("partition", p.id.Partition).
			Msg("dead letters can't be written; their records stay unfinished, and this is retried")
	}
	if l.inFlight, l.failure = false, err; err != nil {
		a.letterFailures.Add(1)
		l.resume = a.now.Add(letterRetry)
		return
	}
	for _, d := range written {
		delete(l.suspects, d.Offset)
	}
	p.queue.Archive(written)
	a.stir(p)
}

// buildLetters returns the dead letters of the first dying records, as many as fit into one batch, and at least one.
func (a *actor) buildLetters(form letterForm, view msg.View, dying []queue.Dying, memory *decoding) (all []record.Record, _ error) {
	p, limit := form.from, form.limit()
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
		var original *record.Record
		if r, found := originals[d.Offset]; found {
			original = &r
		} else if a.config.CopiesRecords {
			d.Reason += notCopied("deleted or corrupt")
		}
		letter := form.fit(d, original, p.letters.suspects[d.Offset])
		size += sizeOf(&letter)
		if i > 0 && (size > limit || form.partitionOf(&letter) != form.partitionOf(&all[0])) {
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
			into[r.Offset] = record.Record{Offset: tooLarge, Key: bytes.Clone(shortKey(r.Key))}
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
