package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/figures"
)

// contender is an application. Its process does the jobs of all rounds, so that a JVM stays warm.
type contender struct {
	name, address string
	admin         *kadm.Client
	records       int64
	span          time.Duration

	cmd    *exec.Cmd
	orders io.Writer
	// idle gets a value for each such line. It is closed when the process has ended.
	idle       chan struct{}
	complaints *strings.Builder
}

func (c *contender) Title() string { return c.name }

func (c *contender) start(ctx context.Context, command ...string) (err error) {
	c.cmd = exec.CommandContext(ctx, command[0], append(command[1:], c.address)...)
	c.idle, c.complaints = make(chan struct{}), &strings.Builder{}
	c.cmd.Stderr = c.complaints
	if c.orders, err = c.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := c.cmd.StdoutPipe()
	if err := errors.Join(err, c.cmd.Start()); err != nil {
		return err
	}
	go func() {
		defer close(c.idle)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if lines.Text() == "idle" {
				c.idle <- struct{}{}
			}
		}
		_ = c.cmd.Wait() // failure has its state
	}()
	return c.awaitIdle()
}

func (c *contender) kill() {
	_ = c.cmd.Process.Kill() // fails if it has ended
	for range c.idle {
	}
}

func (c *contender) awaitIdle() error {
	if _, runs := <-c.idle; !runs {
		return c.failure()
	}
	return nil
}

// failure may be called once the process has ended.
func (c *contender) failure() error {
	return fmt.Errorf("%s has ended with %v:\n%s", c.name, c.cmd.ProcessState, c.complaints)
}

func (c *contender) Measure(ctx context.Context, add func(string, float64)) error {
	for _, kind := range []string{"count", "join"} {
		name := fmt.Sprint(kind, time.Now().UnixNano())
		output := name + "-output"
		if _, err := c.admin.CreateTopic(ctx, partitions, 1, nil, output); err != nil {
			return err
		}
		fmt.Fprintln(c.orders, kind, name, output)
		first, last, err := c.follow(ctx, name)
		if err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
		fmt.Fprintln(c.orders, "stop")
		if err := errors.Join(c.awaitIdle(), c.check(ctx, name, output)); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
		records := float64(last.records - first.records)
		add(kind+": records/s", records/last.at.Sub(first.at).Seconds())
		add(kind+": CPU µs per record", (last.cpuSeconds-first.cpuSeconds)*1e6/records)
	}
	return nil
}

// progress is how many records of the stream a job has committed at a moment.
type progress struct {
	records    int64
	at         time.Time
	cpuSeconds float64
}

func (c *contender) progressOf(ctx context.Context, job string) (progress, error) {
	offsets, err := c.admin.FetchOffsets(ctx, job)
	now := progress{at: time.Now(), cpuSeconds: figures.CPUSeconds(c.cmd)}
	for _, o := range offsets[stream] {
		now.records += max(o.At, 0)
	}
	return now, err
}

// follow returns a job's progress at its first commit of a result, and at the one that ends the backlog or the span.
func (c *contender) follow(ctx context.Context, job string) (first, last progress, _ error) {
	for last.records < c.records && last.at.Sub(first.at) < c.span {
		select {
		case <-c.idle:
			return first, last, c.failure()
		case <-time.After(20 * time.Millisecond):
		}
		now, err := c.progressOf(ctx, job)
		if errors.Is(err, kerr.CoordinatorNotAvailable) { // the first job's request has just created the topic of offsets
			continue
		} else if err != nil {
			return first, last, err
		}
		if now.records > last.records {
			if last = now; first.records == 0 {
				first = now
			}
		}
	}
	if first.records == last.records {
		return first, last, errors.New("one commit has had the whole backlog: raise -scale")
	}
	return first, last, nil
}

// check requires one committed result for each record of the stream whose offset is committed.
func (c *contender) check(ctx context.Context, job, output string) error {
	want, err := c.progressOf(ctx, job)
	ends, endsErr := c.admin.ListEndOffsets(ctx, output)
	if err := errors.Join(err, endsErr, ends.Error()); err != nil {
		return err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.address), kgo.ConsumeTopics(output), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer cl.Close()
	var got int64
	left := map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})
	for len(left) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				got++
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		}
	}
	if got != want.records {
		return fmt.Errorf("got %d results, want %d", got, want.records)
	}
	return nil
}
