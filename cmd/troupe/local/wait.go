package local

import (
	"os"
	"sync"
	"time"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// slowStart is when local reports the nodes that are not ready.
const slowStart = 30 * time.Second

// warnOfOmittedNodes warns if the directory has nodes beyond --nodes. That is no error: the others may be a majority, or these may have
// been removed from the cluster.
func (l *local) warnOfOmittedNodes() {
	for last := maxLocal; last > l.nodes; last-- {
		if _, err := os.Stat(l.nodeDir(last)); err == nil {
			l.say(l.err, "warning: %s has a cluster of %d nodes, of which --nodes starts only %d; without a majority, it never becomes "+
				"ready: use --nodes %d, or start a new cluster in another directory with --data", l.data, last, l.nodes, last)
			return
		}
	}
}

// awaitNodes waits for ready, and names the nodes that take long.
func (l *local) awaitNodes(ready *sync.WaitGroup) {
	defer time.AfterFunc(slowStart, func() {
		for i := 1; i <= l.nodes; i++ {
			if !l.hasServed(i) {
				l.say(l.err, "%s is not ready after %s: http://%s/readyz and %s say what it waits for", l.nodeName(i), slowStart,
					l.address(i, cli.HTTPPort), l.logFile(i))
			}
		}
	}).Stop()
	ready.Wait()
}

func (l *local) hasServed(i int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pids[i] != 0
}
