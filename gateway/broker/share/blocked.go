package share

import (
	"errors"
	"strconv"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/wal/record"
)

const (
	// shownKeyBytes is how much of a key is reported.
	shownKeyBytes = 100
	// checksAtOnce is how many retries of a compacted partition are looked up in the log each second.
	checksAtOnce = 8
)

// blocker is what a partition reports about its most blocked key.
type blocker struct {
	msg.ShareBlocker
	hash queue.Key
}

// readBacklogs reads the records of blocked keys again whose turn has come, for one step.
func (a *actor) readBacklogs(p *partition, view msg.View) {
	p.rereading = false
	for read := 0; ; {
		offset, needed := p.queue.NextAgain()
		if !needed {
			return
		}
		if read >= stepBytes {
			p.rereading = true
			a.stir(p)
			return
		}
		size, err := a.addBatchAgain(p, view, offset)
		p.settleMemory()
		if errors.Is(err, errLater) {
			return
		} else if err != nil {
			p.problem = err.Error()
			return
		}
		read += size
	}
}

// addBatchAgain is addBatch for backlogs.
func (a *actor) addBatchAgain(p *partition, view msg.View, offset int64) (size int, _ error) {
	w, err := a.windowAt(p, view, offset)
	if err != nil {
		return 0, err
	}
	rest := w.after(offset)
	if len(rest) == 0 {
		p.queue.SkipAgain(w.to)
		return windowBytes - min(w.size, windowBytes-1), nil
	}
	b := rest[0].Batch
	err = a.visit(p, b, func(e record.Entry) { p.queue.AddAgain(e.Offset, queue.KeyOf(e.Key), p.isCrowded()) })
	if errors.Is(err, errLater) {
		return 0, err
	}
	p.queue.SkipAgain(b.LastOffset() + 1) // records that can't be decoded had no key the first time, and are in no backlog
	return len(b), nil
}

// checkBlockers frees the keys whose retry compaction has removed, and finds the key that blocks most.
func (a *actor) checkBlockers(p *partition, view msg.View) {
	if t, _ := a.image.TopicByID(p.id.Topic); p.queue.Counts().Blocked > 0 && a.o.Configs.Topic(a.image, t).Compact {
		checks := 0
		p.queue.CheckRetries(func(offset int64) queue.Verdict {
			checks++
			if checks > checksAtOnce {
				return queue.Stop
			}
			if b, err := a.batchAt(p, view, offset); err == nil && (b == nil || !a.has(p, b, offset)) {
				return queue.Gone
			}
			return queue.Fits
		})
	}
	worst, key := p.queue.WorstBlocker(), p.blocker.Key
	if worst.Behind == 0 {
		key = ""
	} else if key == "" || worst.Key != p.blocker.hash {
		key = a.showKey(p, view, worst.Offset)
	}
	p.blocker = blocker{msg.ShareBlocker{Key: key, Offset: worst.Offset, Failures: worst.Failures, Behind: worst.Behind}, worst.Key}
}

// showKey returns the key of a record in a form that is safe to print, or "" if it can't be read now.
func (a *actor) showKey(p *partition, view msg.View, offset int64) (shown string) {
	b, _ := a.batchAt(p, view, offset)
	if b == nil {
		return ""
	}
	_ = a.visit(p, b.Batch, func(e record.Entry) { // the next check tries again
		if e.Offset == offset && len(e.Key) > shownKeyBytes {
			shown = strconv.Quote(string(e.Key[:shownKeyBytes])) + "…"
		} else if e.Offset == offset {
			shown = strconv.Quote(string(e.Key))
		}
	})
	return shown
}
