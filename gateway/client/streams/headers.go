package streams

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
	wire "github.com/troupe/troupe/wal/record"
)

// Records pass their headers on, and a publisher takes a due time or a condition among them for a request. If it rejected one, the
// application would stop at the same record after each start.

func isRequest(h client.Header) bool { return due.StagingOnly(h.Key) }

func isDueTime(h client.Header) bool { return due.IsHeader(h.Key) }

// hiddenPrefix precedes the key of a due time in a repartition topic, which has no delayed delivery. This is a stored format.
const hiddenPrefix = "__streams."

func hideDueTimes(headers []client.Header) []client.Header {
	return rename(headers, func(key string) (string, bool) {
		if !due.IsHeader(key) {
			return "", false
		}
		return hiddenPrefix + key, true
	})
}

func revealDueTimes(headers []client.Header) []client.Header {
	return rename(headers, func(key string) (string, bool) {
		key, isHidden := strings.CutPrefix(key, hiddenPrefix)
		return key, isHidden && due.IsHeader(key)
	})
}

// rename does not change the headers, which other steps share.
func rename(headers []client.Header, newKey func(string) (_ string, changes bool)) []client.Header {
	for n := range headers {
		if key, changes := newKey(headers[n].Key); changes {
			headers = slices.Clone(headers)
			headers[n].Key = key
		}
	}
	return headers
}

// vetHeaders removes the requests that the message's topic can't fulfil. It returns false if the step has failed.
func (t *task) vetHeaders(m *client.Message) bool {
	if !slices.ContainsFunc(m.Headers, isRequest) {
		return true
	}
	var support delaySupport
	if slices.ContainsFunc(m.Headers, isDueTime) {
		var err error
		if support, err = t.findDelays(m.Topic); err != nil {
			t.stop(sendError{fmt.Errorf("writing the result of %s, which has a due time, to %s: %w", t.origin(), m.Topic, err)})
			return false
		}
	}
	var kept []client.Header
	var dueTimes []wire.Header
	for _, h := range m.Headers {
		switch {
		case !isRequest(h):
			kept = append(kept, h)
		case support.limit > 0 && due.IsHeader(h.Key):
			kept, dueTimes = append(kept, h), append(dueTimes, wire.Header(h))
		case t.isFirst(Event{"header removed", m.Topic}):
			t.lossLog.Warn("a header is removed from the output, as conditions are not passed on, and due times only to a topic with "+
				"delayed delivery; further ones are not logged", "header", shorten(h.Key), "topic", m.Topic, "record", t.origin())
		}
	}
	m.Headers = kept
	return dueTimes == nil || t.try(m.Topic, func() error {
		_, err := due.Check(dueTimes, t.now, support.limit)
		return err
	})
}

// delaySupport is what a topic does with due times.
type delaySupport struct {
	// limit is the longest delay, or 0 if the topic has no delayed delivery.
	limit time.Duration
	asOf  time.Time
}

// delaySupportLasts is how long a topic's configs are used before they are requested again.
const delaySupportLasts = 10 * time.Second

// lookUpDelays is the findDelays of a session. It fails without the permission DescribeConfigs, or the record would be due at once.
func (s *session) lookUpDelays(topic string) (delaySupport, error) {
	if known, ok := s.delays[topic]; ok && s.now.Sub(known.asOf) < delaySupportLasts {
		return known, nil
	}
	staging, err := s.app.client.Admin().TopicConfigs(s.output.lasting, topic)
	if source := strings.TrimSpace(staging[due.SourceConfig]); err == nil && source != "" {
		staging, err = s.app.client.Admin().TopicConfigs(s.output.lasting, source)
	}
	if err != nil && !errors.Is(err, client.ErrUnknownTopic) {
		return delaySupport{}, err
	}
	found := delaySupport{asOf: s.now}
	if strings.TrimSpace(staging[due.TargetConfig]) != "" {
		found.limit = due.DefaultMax
		if ms, err := strconv.ParseInt(strings.TrimSpace(staging[due.MaxConfig]), 10, 64); err == nil {
			found.limit = time.Duration(ms) * time.Millisecond
		}
	}
	s.delays[topic] = found
	return found, nil
}

// assumeDelays is the findDelays of a Driver, which knows no configs.
func assumeDelays(string) (delaySupport, error) { return delaySupport{limit: math.MaxInt64}, nil }
