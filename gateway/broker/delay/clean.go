package delay

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// cleanInterval is the least time between two moves of the log start.
const cleanInterval = 2 * time.Second

// clean advances the log start over the delivered records. It stops at a message id that is still in the topic's window, since the next
// leader learns the ids from the log.
func (s *scheduler) clean(log stagedLog, now time.Time) error {
	switch {
	case !s.untidy || s.round != nil:
		return nil
	case now.Before(s.nextClean):
		s.wake(s.nextClean)
		return nil
	}
	delivered := s.schedule.Checkpoint()
	start, found, err := s.findKeptID(log, delivered, now)
	if !found {
		return err
	}
	s.untidy, s.nextClean = start < delivered, now.Add(cleanInterval)
	if s.untidy {
		s.wake(s.nextClean)
	}
	if start <= log.view.State().LogStart {
		return nil
	}
	s.logStart = max(s.logStart, start)
	q := &msg.DeleteRecords{Offset: start, Done: func(_ int64, err error) {
		if err != nil {
			s.post(func(time.Time) { s.untidy = true })
		}
	}}
	if err := log.partition.Post(q); err != nil {
		q.Refuse(err)
	}
	return nil
}

// findKeptID returns the offset of the first record whose message id is in the window, or end if that comes first. Unless found is set,
// the search continues in another step.
func (s *scheduler) findKeptID(log stagedLog, end int64, now time.Time) (offset int64, found bool, _ error) {
	image, state := s.all.o.Image(), log.view.State()
	topic, exists := image.TopicByID(s.id.Topic)
	if !exists {
		return end, true, nil
	}
	config := s.all.o.Configs.Topic(image, topic)
	if first := max(state.LogStart, state.HighWatermark-config.MessageIDCount); first > s.searched {
		s.searched, s.keptSince = first, time.Time{}
	}
	isRecent := func(appended time.Time) bool { return now.Sub(appended).Abs() < config.MessageIDTime }
	if s.searched >= end || !s.keptSince.IsZero() && isRecent(s.keptSince) {
		return min(s.searched, end), true, nil
	}
	from := s.searched
	s.keptSince = time.Time{}
	next, _, err := log.visit(from, readBytes, func(r *record.Record) int64 {
		if appended := time.UnixMilli(r.Timestamp); isRecent(appended) && slices.ContainsFunc(r.Headers, isMessageID) {
			s.searched, s.keptSince = r.Offset, appended
			return enough
		}
		return r.Offset + 1
	})
	if s.keptSince.IsZero() {
		s.searched = next
	}
	if found = s.searched >= end || !s.keptSince.IsZero(); !found {
		s.proceed(log, from, next, now)
	}
	return min(s.searched, end), found && err == nil, err
}

func isMessageID(h record.Header) bool { return h.Key == msg.MessageIDHeader }
