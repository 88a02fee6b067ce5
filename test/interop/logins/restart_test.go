//go:build e2e

package logins

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/secured"
	"github.com/troupe/troupe/test/long"
)

// TestClientsStayLoggedInWhileNodesAreRestarted logs in with each client library, in each way that it has, over TLS. Each
// login publishes to a topic of its own and consumes it, while three nodes are restarted one by one. All are the same user.
func TestClientsStayLoggedInWhileNodesAreRestarted(t *testing.T) {
	long.Test(t)
	c := &logins{t, secured.Start(t)}
	l := &ledger{t: t, acked: map[string]map[string]bool{}, read: map[string]map[string]bool{}, done: map[string]bool{},
		errors: map[string]error{}, describe: c.describe}
	end := c.startClients(l)
	l.awaitProgress("before the first restart")
	for i, n := range c.Nodes {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
		n.Restart()
		l.awaitProgress(fmt.Sprintf("after the restart of node %d", i+1))
	}
	end()
	l.await("to end", func(login string) bool { return l.done[login] })
	l.await("to consume everything that was acknowledged", func(login string) bool {
		for number := range l.acked[login] {
			if !l.read[login][number] {
				return false
			}
		}
		return true
	})
	for _, login := range l.logins() {
		t.Logf("%s: %d records acknowledged", login, len(l.acked[login]))
	}
}

// ledger records what happens to the records of each login. A login is named LIBRARY-MECHANISM, as its topic, and its
// records have numbers from 0 on. Programs in other languages report these by lines on standard output:
//
//	acked LOGIN NUMBER     the record was acknowledged by a majority
//	read LOGIN NUMBER      the record was consumed
//	done LOGIN             no more records are published, since standard input has ended
type ledger struct {
	t *testing.T
	// describe returns what the cluster knows of a login.
	describe func(login string) string

	mu          sync.Mutex
	acked, read map[string]map[string]bool
	done        map[string]bool
	errors      map[string]error // the last one of each login
}

// expect adds a login.
func (l *ledger) expect(login string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[login], l.read[login] = map[string]bool{}, map[string]bool{}
}

// note records one line.
func (l *ledger) note(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	what, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	login, number, _ := strings.Cut(rest, " ")
	switch {
	case l.acked[login] == nil:
		l.t.Errorf("a client reports %q, which is no login of this test", line)
	case what == "acked":
		l.acked[login][number] = true
	case what == "read":
		l.read[login][number] = true
	case what == "done":
		l.done[login] = true
	}
}

// failed records an error of a client, which tries again.
func (l *ledger) failed(login string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.errors[login] = err
}

func (l *ledger) logins() []string { return slices.Sorted(maps.Keys(l.acked)) }

// awaitProgress waits until each login has published and consumed some more records.
func (l *ledger) awaitProgress(when string) {
	l.t.Helper()
	const enough = 5
	l.mu.Lock()
	acked, read := map[string]int{}, map[string]int{}
	for login := range l.acked {
		acked[login], read[login] = len(l.acked[login]), len(l.read[login])
	}
	l.mu.Unlock()
	l.await("to publish and consume "+when, func(login string) bool {
		return len(l.acked[login]) >= acked[login]+enough && len(l.read[login]) >= read[login]+enough
	})
}

// await waits until all logins have done something. It fails if three minutes pass in which no further login has.
func (l *ledger) await(what string, has func(login string) bool) {
	l.t.Helper()
	const patience = 3 * time.Minute
	began := time.Now()
	var slowest []string
	for until := began.Add(patience); ; time.Sleep(50 * time.Millisecond) {
		l.mu.Lock()
		var stuck, missing []string
		for _, login := range l.logins() {
			if !has(login) {
				stuck = append(stuck, login)
				missing = append(missing, fmt.Sprintf("%s: %d acknowledged, %d consumed, last error: %v", login, len(l.acked[login]),
					len(l.read[login]), l.errors[login]))
			}
		}
		l.mu.Unlock()
		if len(missing) == 0 {
			l.t.Logf("%s took all logins %s; the last were %v", what, time.Since(began).Round(time.Millisecond), slowest)
			return
		}
		if slowest == nil || len(stuck) < len(slowest) {
			slowest, until = stuck, time.Now().Add(patience)
		}
		if time.Now().After(until) {
			for _, login := range stuck[:min(len(stuck), 3)] {
				missing = append(missing, l.describe(login))
			}
			l.t.Fatalf("these logins fail %s:\n%s", what, strings.Join(missing, "\n"))
		}
	}
}
