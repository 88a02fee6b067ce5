//go:build e2e

package streams

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

// remedy is a failure of Run for which a step has given a reason, and what the operator does then.
type remedy struct {
	name    string
	matches func(error) bool
	// follow is called when all instances have stopped, and starts new ones.
	follow func()
	// isDue is set while Run has yet to fail. times is how often it may.
	isDue bool
	times int
}

// expect permits one failure that names a remedy.
func (l *life) expect(name string, isDue bool, follow func()) *remedy {
	r := &remedy{name: name, matches: func(err error) bool { return strings.Contains(err.Error(), name) }, follow: follow, isDue: isDue,
		times: 1}
	l.expected = append(l.expected, r)
	return r
}

func (l *life) dueRemedy() *remedy {
	if n := slices.IndexFunc(l.expected, func(r *remedy) bool { return r.isDue }); n >= 0 {
		return l.expected[n]
	}
	return nil
}

// followFailures follows the remedy of the latest step that explains a failure, and reports whether there was any.
func (l *life) followFailures() bool {
	l.t.Helper()
	if len(l.failures) == 0 {
		return false
	}
	l.stopAll()
	latest := -1
	for len(l.failures) > 0 {
		err := <-l.failures
		l.tell("Run fails in %v", err)
		n := len(l.expected) - 1
		for n >= 0 && (l.expected[n].times == 0 || !l.expected[n].matches(err)) {
			n--
		}
		if n < 0 {
			l.t.Fatalf("got %v, want Run to continue, or to fail with one of %q", err, l.expectedNames())
		}
		latest = max(latest, n)
	}
	r := l.expected[latest]
	r.isDue, r.times = false, r.times-1
	l.tell("the operator follows the remedy %q", r.name)
	r.follow()
	return true
}

func (l *life) expectedNames() (names []string) {
	for _, r := range l.expected {
		if r.times > 0 {
			names = append(names, r.name)
		}
	}
	return names
}

// reset has a version process what the inputs still have, into new outputs.
func (l *life) reset(v version) {
	l.stopAll()
	l.tell("the application is reset")
	var log logtest.Buffer
	_, operator := connect(l.Scenario, l.protocol, "operator", client.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	l.Await(patience, func() error { return streams.Reset(l.t.Context(), operator, v.topology()) })
	if got := log.String(); strings.Contains(got, "compacted") != (v.partner == "cars") {
		l.t.Fatalf("got the log %q from Reset, want it to name compaction only if a table is joined", got)
	}
	if l.isCompacted {
		l.awaitCompaction("cars")
	}
	v.resets++
	l.version, l.history, l.expected = v, l.readInputs(), nil
	l.createOutputs()
	l.deploy(v)
}

// wantRejectedReset wants an error with a text, and the offsets and the state to stay.
func (l *life) wantRejectedReset(v version, text string) {
	l.t.Helper()
	before := l.committed()
	l.Await(patience, func() error {
		err := streams.Reset(l.t.Context(), l.Client(), v.topology())
		if err == nil {
			l.t.Fatalf("got a reset of %v, want an error that names %s", v, text)
		}
		if !strings.Contains(err.Error(), text) {
			return fmt.Errorf("got %w, want an error that names %s", err, text)
		}
		return nil
	})
	after := l.committed() // a killed instance's last commit may have ended meanwhile
	for tp := range before {
		if _, found := after[tp]; !found {
			l.t.Fatalf("got the offsets %v after a rejected reset, want %v", after, before)
		}
	}
	l.Await(patience, func() error {
		_, err := l.Client().Admin().Topic(l.t.Context(), stateLog)
		return err
	})
}

func (l *life) expectReset() { l.expect("reset", true, func() { l.reset(l.version) }) }

// repartition is the remedy for state whose keys are no longer in their partitions.
func (l *life) repartition() {
	v := l.version
	v.repartitions = true
	l.reset(v)
}

func (l *life) expectLostInput() {
	r := l.expect("ErrOffsetOutOfRange", true, func() { l.deploy(l.version) })
	r.matches = func(err error) bool { return errors.Is(err, client.ErrOffsetOutOfRange) }
	if l.nodes > 1 { // the commit that skips the gap may fail
		r.times = 3
	}
}

// expectRename is for an added step whose state does not fit.
func (l *life) expectRename(isDue bool) {
	l.expect("rename the step", isDue, func() { l.deploy(l.revise(l.version.addition)) })
}

// expectDraining is for a Rekey that was removed while its topic had records.
func (l *life) expectDraining(former, next version) {
	l.expect("is drained", false, func() {
		l.deploy(former)
		l.settle()
		time.Sleep(2 * time.Second) // for the group's offsets
		l.deploy(next)
	})
}
