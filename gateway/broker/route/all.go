package route

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// ListGroups asks all group coordinators for their groups, like list. detailed is that of msg.ListGroups.
func (r Router) ListGroups(detailed bool, timeout time.Duration, done func(all []msg.ListedGroup, failures []error)) {
	r.ListGroupsWithCoverage(detailed, timeout, func(all []msg.ListedGroup, _ []byte, failures []error) { done(all, failures) })
}

// ListGroupsWithCoverage is like ListGroups. covered has a byte for each coordinator: 1 if all has its groups, otherwise 0.
func (r Router) ListGroupsWithCoverage(detailed bool, timeout time.Duration,
	done func(all []msg.ListedGroup, covered []byte, failures []error),
) {
	list(r, Groups, timeout, func() (Request, *[]msg.ListedGroup) {
		q := &msg.ListGroups{Detailed: detailed}
		return q, &q.Groups
	}, func(all []msg.ListedGroup, covered []byte, failures []error) {
		slices.SortFunc(all, func(a, b msg.ListedGroup) int { return strings.Compare(a.ID, b.ID) })
		done(all, covered, failures)
	})
}

// ListTransactions asks all transaction coordinators for their transactional ids, like list.
func (r Router) ListTransactions(timeout time.Duration, done func(all []msg.DescribedTransaction, failures []error)) {
	r.ListTransactionsWithCoverage(timeout, func(all []msg.DescribedTransaction, _ []byte, failures []error) { done(all, failures) })
}

// ListTransactionsWithCoverage is like ListTransactions. covered is as for ListGroupsWithCoverage.
func (r Router) ListTransactionsWithCoverage(timeout time.Duration,
	done func(all []msg.DescribedTransaction, covered []byte, failures []error),
) {
	list(r, Transactions, timeout, func() (Request, *[]msg.DescribedTransaction) {
		q := &msg.ListTransactions{}
		return q, &q.Transactions
	}, done)
}

// list sends a request to each coordinator of a kind. build returns a new request, and where its response will be. done gets all
// responses joined, and an error for each coordinator that has failed or not responded within the timeout. For a local router it is no
// failure that a coordinator is on another node.
func list[T any](r Router, kind *Kind, timeout time.Duration, build func() (Request, *[]T),
	done func(all []T, covered []byte, failures []error),
) {
	topic, exists := r.Image().Topic(kind.Topic)
	if !exists {
		done(nil, nil, nil)
		return
	}
	var all []T
	var failures []error
	covered := make([]byte, len(topic.Partitions))
	g := NewGather(r.Clock, timeout, func(missing int) {
		for range missing {
			failures = append(failures, msg.Errorf(kerr.RequestTimedOut, "not all coordinators of %s have responded within %v; try again",
				kind.keys, timeout))
		}
		done(all, covered, failures)
	})
	for p := range int32(len(topic.Partitions)) {
		id := msg.TopicPartition{Topic: topic.ID, Partition: p}
		if r.hosted != nil {
			if _, here := r.hosted.Partition(id); !here {
				continue
			}
		}
		q, listed := build()
		deliver := g.Expect()
		r.SendToPartition(kind, id, q, func(err error) {
			deliver(func() {
				if err == nil {
					all, covered[p] = append(all, *listed...), 1
				} else if r.hosted == nil || !errors.Is(err, kerr.NotCoordinator) {
					failures = append(failures, err)
				} else if r.isInTransit(id) {
					failures = append(failures, msg.Errorf(kerr.CoordinatorNotAvailable, "%s is changing: try again", target{kind: kind}))
				}
			})
		})
	}
	g.Seal()
}

// isInTransit reports whether a coordinator's leadership is being transferred from or to this node, or its lease here has lapsed. No node
// lists what it coordinates meanwhile.
func (r Router) isInTransit(id msg.TopicPartition) bool {
	p, here := r.hosted.Partition(id)
	if !here {
		return false
	}
	s := p.View().State()
	return s.Err == nil && (s.LeadershipMoves() || s.Leads(r.node) && s.Expired(r.Clock.Now()))
}
