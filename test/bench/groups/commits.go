package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"
)

const committers = 64

// commit returns the commits per second of groups without members. Each has its own connection, and sends one commit after the other.
func (c contender) commit(ctx context.Context, groups int, span time.Duration) (rate float64, _ error) {
	var topic string
	var commits []func(offset int64) error
	for i := range groups {
		cl, err := c.connect()
		if err != nil {
			return 0, err
		}
		defer cl.Close()
		if i == 0 {
			if topic, err = createTopic(ctx, cl); err != nil {
				return 0, err
			}
		}
		admin, group := kadm.NewClient(cl), fmt.Sprint(topic, "-", i)
		commits = append(commits, func(offset int64) error {
			return admin.CommitAllOffsets(ctx, group, kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: -1}}})
		})
		if err := commits[i](0); err != nil { // finds the coordinator
			return 0, fmt.Errorf("committing for group %s: %w", group, err)
		}
	}
	var all errgroup.Group
	var done atomic.Int64
	began := time.Now()
	for _, commit := range commits {
		all.Go(func() (err error) {
			for err == nil && time.Since(began) < span {
				err = commit(done.Add(1))
			}
			return err
		})
	}
	err := all.Wait()
	return float64(done.Load()) / time.Since(began).Seconds(), err
}
