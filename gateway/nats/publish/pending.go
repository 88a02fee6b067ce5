package publish

import (
	"bytes"
	"container/list"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/produce"
)

// pendingAppend is one append with the publishers that wait for it. It belongs to the reading goroutine until it is
// queued, and then to the queue until it is completed.
type pendingAppend struct {
	produce.Entry
	appender *appender
	// count is the number of messages, size the bytes that they count against the limits.
	count   int
	size    int64
	timeout time.Duration
	answers []answer
	replies []byte
	// alone means that no other record may be added.
	alone bool
	// backlog is where size counts instead, while the append waits for a validation. Otherwise it is nil.
	backlog *backlog

	mu       sync.Mutex
	answered bool // answered, or timed out
	timer    clock.Timer
	// listed is its place in API.unanswered, or nil.
	listed *list.Element
}

// answer describes where to send the answer for one record. The reply subjects are in the append's replies.
type answer struct {
	index     int32 // of the record in the append
	end       int32 // of the subject in replies; it begins at the previous answer's end
	timestamp int64
	warning   string
}

// answerTo requests an answer for the record at index. Without a reply subject, its warning goes to the log instead.
func (q *pendingAppend) answerTo(p *parsedMessage, index int, timestamp int64) {
	if len(p.reply) == 0 {
		q.Unheard = true
		q.appender.logWarning(p.warning)
		return
	}
	q.replies = append(q.replies, p.reply...)
	q.answers = append(q.answers, answer{index: int32(index), end: int32(len(q.replies)), timestamp: timestamp, warning: p.warning})
}

// charge counts n bytes against the limits until the append is answered.
func (q *pendingAppend) charge(n int) {
	if q.size += int64(n); q.backlog == nil {
		q.addLoad(int64(n), q.appender.api.now)
	}
}

func (q *pendingAppend) addLoad(n int64, now time.Time) {
	q.appender.add(n, now)
	q.appender.api.inFlight.add(n, now)
}

// leaveBacklog makes the append count like any other.
func (q *pendingAppend) leaveBacklog() {
	if b := q.backlog; b != nil {
		q.backlog = nil
		q.addLoad(q.size, q.appender.api.o.Clock.Now())
		b.remove(int(q.size))
	}
}

// identified reports whether the messages have ids, and so an outcome each.
func (q *pendingAppend) identified() bool { return len(q.Records) > 0 }

// begin counts an append that is about to be queued, and starts the timeout for the publishers that wait.
func (q *pendingAppend) begin() {
	q.appender.api.stats.appends.Add(1)
	if len(q.answers) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.answered {
		q.timer = q.appender.api.o.Clock.AfterFunc(q.timeout, q.expire)
		q.listed = q.appender.api.unanswered.add(q)
	}
}

func (q *pendingAppend) expire() {
	q.giveUp(msg.Errorf(kerr.RequestTimedOut,
		"publishing to partition %d of %s: it was not committed within %v; whether it will be is unknown", q.appender.id.Partition,
		q.appender.topic, q.timeout))
}

// giveUp responds with err, unless the append has had its response.
func (q *pendingAppend) giveUp(err error) {
	if api := q.appender.api; q.markAnswered() {
		api.refuse(q, err)
		api.unanswered.remove(q.listed)
	}
}

// markAnswered marks the append as answered. It reports whether it was not marked before, so that the caller must
// answer.
func (q *pendingAppend) markAnswered() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	was := q.answered
	q.answered = true
	if q.timer != nil {
		q.timer.Stop()
	}
	return !was
}

// Completed implements produce.Sink.
func (q *pendingAppend) Completed() {
	api, a := q.appender.api, q.appender
	q.leaveBacklog()
	q.countProduced()
	if q.markAnswered() {
		api.answer(q)
		api.unanswered.remove(q.listed)
	}
	a.remove(q.size, api.o.Clock.Now())
	api.release(q.size)
}

// countProduced counts the records for the publishers that have named a reply subject. Each message is a batch.
func (q *pendingAppend) countProduced() {
	monitor := q.appender.api.o.Broker.Activity()
	if !monitor.Measuring() || q.Err != nil {
		return
	}
	each := 1
	if q.count == 1 { // the message may have had whole batches
		each = 0
		for _, b := range q.Batches {
			each += int(b.Count())
		}
	}
	for i, from := 0, int32(0); i < len(q.answers); {
		reply, first := q.replies[from:q.answers[i].end], i
		// Messages in a row mostly share their inbox, which is then looked up once.
		shared := reply[:bytes.LastIndexByte(reply, '.')+1]
		if bytes.HasSuffix(shared, []byte("_INBOX.")) {
			shared = reply
		}
		for ; i < len(q.answers) && bytes.HasPrefix(q.replies[from:], shared); i++ {
			from = q.answers[i].end
		}
		monitor.Sender(reply).Produced(q.appender.id, i-first, (i-first)*each)
	}
}
