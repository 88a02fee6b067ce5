package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const (
	committers = 128 // groups that commit at the same time, each one commit after the other
	sharing    = 16  // of these groups share a client's connections
	steadyRate = 100 // commits per second of the single group
)

// commits measures OffsetCommit with simple consumers, that is groups without members.
type commits struct {
	span time.Duration
}

// many measures how many commits per second are answered when many groups commit at the same time.
func (m commits) many(ctx context.Context, t *figures.Table, c *trio.Cluster, topic string) error {
	if err := create(ctx, c, topic, 1); err != nil {
		return err
	}
	var done atomic.Int64
	var counting atomic.Bool
	var all errands
	ending, end := context.WithCancel(ctx)
	defer end()
	for range committers / sharing {
		cl, err := client(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		adm := kadm.NewClient(cl)
		for range sharing {
			group := fmt.Sprintf("%s-%p-%d", topic, cl, done.Add(1))
			all.run(func() error {
				for at := int64(1); ending.Err() == nil; at++ {
					if err := commit(ctx, adm, group, topic, at); err != nil {
						return err
					}
					if counting.Load() {
						done.Add(1)
					}
				}
				return nil
			})
		}
	}
	time.Sleep(m.span / 2) // so that every group has found its coordinator
	done.Store(0)
	cpu, begun := c.CPUSeconds(), time.Now()
	counting.Store(true)
	time.Sleep(m.span)
	n, took, used := float64(done.Load()), time.Since(begun).Seconds(), c.CPUSeconds()-cpu
	end()
	if err := all.wait(); err != nil {
		return err
	}
	t.Add(fmt.Sprintf("commits of %d groups at once, thousand/s", committers), c.Name, n/took/1000)
	t.Add("CPU of the nodes, µs a commit", c.Name, used/n*1e6)
	return nil
}

// steady measures the latency of commits that are sent at a fixed rate, whether the previous one was answered or not.
func (m commits) steady(ctx context.Context, t *figures.Table, c *trio.Cluster, topic string) error {
	if err := create(ctx, c, topic, 1); err != nil {
		return err
	}
	cl, err := client(c)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	if err := commit(ctx, adm, topic, topic, 0); err != nil {
		return err
	}
	var took perf.Histogram
	var offset int64
	for _, span := range []time.Duration{time.Second, m.span} { // the first second warms up
		took.Reset()
		var all errands
		err := perf.Pace(ctx, steadyRate, span, func(time.Time) error {
			offset++
			at, sent := offset, time.Now()
			all.run(func() error {
				defer func() { took.Add(time.Since(sent)) }()
				return commit(ctx, adm, topic, topic, at)
			})
			return nil
		})
		if err := errors.Join(err, all.wait()); err != nil {
			return err
		}
	}
	t.Add(fmt.Sprintf("commit of one group at %d/s, p50 ms", steadyRate), c.Name, took.Summary().P50)
	t.Add(fmt.Sprintf("commit of one group at %d/s, p99 ms", steadyRate), c.Name, took.Summary().P99)
	return nil
}

func commit(ctx context.Context, adm *kadm.Client, group, topic string, at int64) error {
	err := adm.CommitAllOffsets(ctx, group, kadm.Offsets{topic: {0: {Topic: topic, At: at, LeaderEpoch: -1}}})
	if err != nil {
		return fmt.Errorf("committing offset %d of group %s: %w", at, group, err)
	}
	return nil
}

// errands runs functions concurrently and keeps the last error.
type errands struct {
	open   sync.WaitGroup
	failed atomic.Pointer[error]
}

func (e *errands) run(do func() error) {
	e.open.Go(func() {
		if err := do(); err != nil {
			e.failed.Store(&err)
		}
	})
}

func (e *errands) wait() error {
	e.open.Wait()
	if err := e.failed.Load(); err != nil {
		return *err
	}
	return nil
}
