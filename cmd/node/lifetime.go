package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/logqueue"
)

// lifetime ends the node's background work when the node stops, or the process when it can't go on.
type lifetime struct {
	// running is cancelled when the node is stopped.
	running       context.Context
	cancelRunning context.CancelFunc

	served    sync.WaitGroup // goroutines that serve listeners, or end with running
	stopping  atomic.Bool
	fatalOnce sync.Once

	// stopOnce sets shutdown. That comes before the call of Stop if the node has stood down (displaced.go).
	stopOnce   sync.Once
	shutdown   *shutdown
	stopCalled atomic.Bool
}

func newLifetime() lifetime {
	running, cancel := context.WithCancel(context.Background())
	return lifetime{running: running, cancelRunning: cancel}
}

// sleep waits for d, or returns an error when ctx ends.
func (n *Node) sleep(ctx context.Context, d time.Duration) error {
	clock.Sleep(ctx, n.o.Clock, d)
	return context.Cause(ctx)
}

// restartNeeded is a reason to end the process that a restart resolves.
type restartNeeded struct{ error }

// endProcess ends the process so that it is restarted, for a reason that has been logged.
func (n *Node) endProcess(err error) {
	n.lifetime.fatalOnce.Do(func() { n.exit(restartNeeded{err}) })
}

// exit ends the process once the log has the reason. A store whose sync has failed acknowledges nothing meanwhile.
func (n *Node) exit(err error) {
	n.o.LogQueue.Flush(logqueue.Patience)
	n.o.Fatal(err)
}

// exitCode returns the exit code for an error of Options.Fatal. Supervisors don't restart a node after ExitStorage.
func exitCode(err error) int {
	if errors.As(err, new(restartNeeded)) {
		return 1
	}
	return ExitStorage
}

// fatal ends the process after a failed sync: data that was written may be lost, so no further request may be
// acknowledged.
func (n *Node) fatal(err error) {
	n.lifetime.fatalOnce.Do(func() {
		n.log.WithLevel(zerolog.FatalLevel).Err(err).Str("data", n.o.Dir).
			Msg("syncing data to disk failed: exiting at once; check the disk, then start the node again, and it recovers what the " +
				"disk holds")
		n.exit(err)
	})
}
