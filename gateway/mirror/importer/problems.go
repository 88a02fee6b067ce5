package importer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// problem is something that fails, and is tried again.
type problem struct {
	text  string
	since time.Time
	of    *partition // that it concerns, or nil
}

// problem remembers what goes wrong with something, or that it works again.
func (i *Importer) problem(with string, err error) {
	if err != nil {
		err = fmt.Errorf("%s: %w", with, err)
	}
	i.setProblem(with, nil, err)
}

// urgentProblem is like problem, for an error that counts before problemAge.
func (i *Importer) urgentProblem(with string, err error) {
	i.problem(with, err)
	i.mu.Lock()
	defer i.mu.Unlock()
	if p, exists := i.problems[with]; exists {
		p.since = time.Time{}
		i.problems[with] = p
	}
}

// problemOf is like problem, for a partition. A missing permission has the same text for all partitions of a topic.
func (i *Importer) problemOf(p *partition, with string, err error) {
	if denied, ok := errors.AsType[*denial](err); ok {
		err = denied
	} else if err != nil {
		err = fmt.Errorf("%s: %w", with, err)
	}
	i.setProblem(with, p, err)
}

// problemOfLane is like problem, for one of the lanes of a node.
func (i *Importer) problemOfLane(l *lane, with string, err error) {
	if err != nil {
		err = fmt.Errorf("%s: %w", with, err)
	}
	i.setProblem(fmt.Sprint("lane ", l.key), nil, err)
}

func (i *Importer) setProblem(key string, of *partition, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if err == nil {
		delete(i.problems, key)
		return
	}
	since := i.Clock.Now()
	if known, ok := i.problems[key]; ok {
		since = known.since
	}
	i.problems[key] = problem{err.Error(), since, of}
}

// problemAge is how long something must fail before it counts as a problem. Changes of leaders take a moment.
const problemAge = 5 * time.Second

// lastingProblems describes what keeps the import from advancing.
func (i *Importer) lastingProblems() (all []string) {
	for _, c := range []*cluster{i.from, i.to} {
		if text := c.quotaProblem(); text != "" {
			all = append(all, text)
		}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, p := range i.problems {
		if i.Clock.Now().Sub(p.since) >= problemAge && (p.of == nil || !p.of.topic.over.Load() && p.of.lane.Load() != nil) {
			all = append(all, p.text)
		}
	}
	return all
}

// why replaces the general text of an error code by the message that came with it.
func why(err error, message string) error {
	if message == "" || err == nil {
		return err
	}
	return fmt.Errorf("%s (%w)", message, err)
}

// errorOf returns the error of a response, or nil.
func errorOf(code int16, message *string) error {
	if message == nil {
		return kerr.ErrorForCode(code)
	}
	return why(kerr.ErrorForCode(code), *message)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
