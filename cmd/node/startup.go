package node

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// startup is the progress of a node's start.
type startup struct {
	// upToDate is closed when the image holds this start's registration.
	upToDate chan struct{}
	// failed receives the first error that ends the start, such as an image that can't be applied.
	failed chan error
	// waitReason is the reason why the node does not serve yet, nil if there is no particular one.
	waitReason atomic.Pointer[error]
	// loggedReasons has the texts of those that were logged, and reasonCount their number.
	loggedReasons sync.Map
	reasonCount   atomic.Int32
	// reachedStage is the last stage of the start that is complete. Other goroutines may only use what a stage has
	// created after it is reached.
	reachedStage atomic.Int32
	// leadersDue is when LeaderTimeout is over, and ended when the wait for leaders was. They are set in the stage leadersAwaited.
	leadersDue, ended time.Time
}

func newStartup() startup { return startup{upToDate: make(chan struct{}), failed: make(chan error, 1)} }

// stage is a step of the start.
type stage int32

const (
	// actorsStarted means that the store, the actor system and the host of partitions exist.
	actorsStarted stage = iota + 1
	// usersAdded means that the cluster has its first users, if it needs them.
	usersAdded
	// leadersAwaited means that the node's partitions had their time to elect leaders.
	leadersAwaited
)

// stage returns the last stage that is complete.
func (n *Node) stage() stage { return stage(n.startup.reachedStage.Load()) }

// isUpToDate reports whether the image holds this start's registration.
func (s *startup) isUpToDate() bool {
	select {
	case <-s.upToDate:
		return true
	default:
		return false
	}
}

// fail makes Start return an error.
func (s *startup) fail(err error) {
	select {
	case s.failed <- err:
	default: // the first error is enough
	}
}

// maxWaitReasons is how many different reasons for waiting a start logs.
const maxWaitReasons = 100

// setWaitReason sets the reason why the node does not serve yet, which /readyz returns. Nil clears it. Each reason is logged once, since
// reasons can alternate for ever. The limiter would take those about two seeds for one, and log its count after the wait has ended.
func (n *Node) setWaitReason(reason error) {
	if !n.swapWaitReason(reason) || n.startup.reasonCount.Load() >= maxWaitReasons {
		return
	}
	if _, logged := n.startup.loggedReasons.LoadOrStore(reason.Error(), true); !logged {
		n.startup.reasonCount.Add(1)
		n.log.Info().Err(reason).Msg("waiting")
	}
}

// swapWaitReason is setWaitReason without the log. It reports whether there is a new reason.
func (n *Node) swapWaitReason(reason error) bool {
	old := n.startup.waitReason.Swap(&reason)
	return reason != nil && (old == nil || *old == nil || (*old).Error() != reason.Error())
}

// awaitImage waits until the registration of this start has been applied from the metadata log.
func (n *Node) awaitImage(ctx context.Context) error {
	select {
	case <-n.startup.upToDate:
		return nil
	case err := <-n.startup.failed:
		return err
	case <-ctx.Done():
		return fmt.Errorf("waiting for the cluster's metadata: %w", context.Cause(ctx))
	}
}

// awaitLeaders waits until all partitions of this node have a leader or have failed, or until LeaderTimeout is over.
func (n *Node) awaitLeaders(ctx context.Context) error {
	settled := make(chan struct{})
	deadline := n.o.Clock.Now().Add(n.o.LeaderTimeout)
	n.network.announcer.Watch.Await(n.health.Established(), deadline, n.health.IsSettled, func() { close(settled) })
	select {
	case <-settled:
	case <-ctx.Done():
		return fmt.Errorf("waiting for partitions to have leaders: %w", context.Cause(ctx))
	}
	if err := n.health.Partitions().StartError(!n.o.Clock.Now().Before(deadline)); err != nil {
		n.log.Error().Err(err).Msg("serving without some partitions")
	}
	n.startup.leadersDue, n.startup.ended = deadline, n.o.Clock.Now()
	n.startup.reachedStage.Store(int32(leadersAwaited))
	return nil
}
