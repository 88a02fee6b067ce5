package streams

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// errHung is the cause with which the context of the application's functions ends after ProcessingTimeout.
var errHung = errors.New("a step hangs")

// watchdog tells a second goroutine what an instance is processing, since the group's heartbeats continue whatever it does.
type watchdog struct {
	mu      sync.Mutex
	current activity
}

type activity struct {
	serial uint64
	// task is nil while nothing is processed, and topic is empty for a timer or a window.
	task   *task
	topic  string
	offset int64
}

func (w *watchdog) begin(t *task, m *client.Message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.current = activity{serial: w.current.serial + 1, task: t}
	if m != nil {
		w.current.topic, w.current.offset = m.Topic, m.Offset
	}
}

func (w *watchdog) rest() { w.begin(nil, nil) }

func (a activity) String() string {
	if a.topic == "" {
		return fmt.Sprintf("processing a timer or a closed window of %s[%d]", a.task.part.sources[0].topic, a.task.partition)
	}
	return fmt.Sprintf("processing offset %d of %s[%d]", a.offset, a.topic, a.task.partition)
}

// patience is the ProcessingTimeout in effect. It doubles when it expires, so a record that is merely slow gets through in the end.
type patience struct {
	timeout time.Duration
	// needed is when a record last took longer than the configured timeout.
	needed time.Time
}

const patienceLasts = time.Hour

// watch gives up the session's tasks if a step hangs. It counts its own ticks, so a pause of the whole process is no hang.
func (s *session) watch(interrupt context.CancelCauseFunc) {
	every := max(min(time.Second, s.processingTimeout/4), time.Millisecond)
	p := &s.app.patience
	var last activity
	var took time.Duration
	for {
		select {
		case <-s.over:
			return
		case <-time.After(every):
		}
		if time.Since(p.needed) > patienceLasts {
			p.timeout = s.processingTimeout
		}
		s.watchdog.mu.Lock() // so the record can't be committed before the context has ended
		took += every
		if now := s.watchdog.current; now != last || now.task == nil {
			last, took = now, 0
		}
		if took >= p.timeout {
			interrupt(fmt.Errorf("%w: %v has taken more than %v: give its calls a deadline, or raise ProcessingTimeout and "+
				"TransactionTimeout", errHung, last, p.timeout))
		}
		if took > 0 {
			s.app.showStall(last, took >= p.timeout)
		}
		s.watchdog.mu.Unlock()
		if took >= s.processingTimeout {
			p.needed = time.Now()
		}
		if took >= p.timeout {
			break
		}
	}
	p.timeout *= 2
	s.lossLog.Error("the instance gives up its tasks until a step returns", "waits_for", last.String(), "took", took)
	s.app.report(s.hooks, map[Event]int64{{Name: EventHung}: 1})
	s.leave()
}

func (s *session) isHung() bool { return errors.Is(context.Cause(s.base), errHung) }

// showStall corrects the status of all tasks, as they share the goroutine that would update it.
func (a *App) showStall(cause activity, isHung bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	own := TaskStatus{Topics: cause.task.part.topics(), Partition: cause.task.partition, Running: true}
	isOwn := func(t TaskStatus) bool { return t.Partition == own.Partition && t.Topics[0] == own.Topics[0] }
	if !slices.ContainsFunc(a.status.Tasks, isOwn) { // it hangs in its first turn
		a.status.Tasks = append(a.status.Tasks, own)
	}
	for n := range a.status.Tasks {
		t := &a.status.Tasks[n]
		t.WaitsFor, t.LagUnknown, t.Running = cause.String(), true, t.Running && !isHung
	}
}
