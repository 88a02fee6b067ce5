package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/client"
)

var noResultMark = lazyregexp.New(` *{{no-result}} *`)

// sampler makes the records of a run from Command.Samples.
type sampler struct {
	topics []string
	// samples has those of each topic, and used how many records were made of them.
	samples map[string][]client.Message
	used    map[string]int
}

func (c *Command) topics() []string { return append([]string{c.Topic}, c.MoreTopics...) }

func newSampler(c *Command) *sampler {
	s := &sampler{topics: c.topics(), samples: map[string][]client.Message{}, used: map[string]int{}}
	for _, topic := range s.topics {
		isForOther := func(m client.Message) bool { return m.Topic != topic && slices.Contains(s.topics, m.Topic) }
		s.samples[topic] = slices.DeleteFunc(slices.Clone(c.Samples), isForOther)
	}
	return s
}

// record must be called with consecutive numbers. Ids have a fixed length, so that they can be found in results of any format.
func (s *sampler) record(n int) (id string, m client.Message) {
	pair := n / 2 // has one key, which moves to the next topic in each round of the keys
	topic := s.topics[(pair%defaultKeys+pair/defaultKeys)%len(s.topics)]
	id, m = fmt.Sprintf("rec-%05d", n), client.Message{Value: []byte(`{"id":"{{id}}","key":"{{key}}","n":{{n}}}`)}
	if samples := s.samples[topic]; len(samples) > 0 {
		m = samples[s.used[topic]%len(samples)]
		s.used[topic]++
	}
	if m.Key == nil {
		m.Key = []byte("{{key}}")
	}
	replacer := strings.NewReplacer("{{id}}", id, "{{n}}", strconv.Itoa(n), "{{key}}", defaultKey(n))
	fill := func(text []byte) []byte { return []byte(replacer.Replace(string(noResultMark.ReplaceAll(text, nil)))) }
	if noResultMark.Match(m.Key) || noResultMark.Match(m.Value) {
		id = ""
	}
	return id, client.Message{Topic: topic, Key: fill(m.Key), Value: fill(m.Value), Headers: m.Headers}
}

// checkSamples requires a result in the first backlog, which shows whether the application works at all.
func (c *Command) checkSamples() error {
	s := newSampler(c)
	for n := range backlogRecords {
		if id, _ := s.record(n); id != "" {
			return nil
		}
	}
	return errors.New("invalid --samples: the first records all have {{no-result}}; begin with one that has a result")
}

// prepareRecords sets App.Record. It follows Command.Reset, which may register schemas.
func (s *commandStage) prepareRecords() error {
	x, samples := s.trial, newSampler(&s.command)
	if s.command.NewEncoder == nil {
		x.app.Record = samples.record
		return nil
	}
	encode, err := s.command.NewEncoder(x.ctx, s.broker.registryURL())
	x.app.Record = func(n int) (string, client.Message) {
		id, m := samples.record(n)
		text := m.Value
		if err := encode(&m); err != nil {
			x.abort("encoding the sample %.200s for %s: %v", text, m.Topic, err)
		}
		return id, m
	}
	return err
}
