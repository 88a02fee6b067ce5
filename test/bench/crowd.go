package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/perf"
)

const (
	// A crowd has crowdProducers, which write records of heavyRecord bytes to heavyPartitions.
	crowdProducers  = 8
	heavyRecord     = 16 << 10
	heavyPartitions = 24
	// crowdVariable is set in the environment of a crowd's process. Its arguments are the broker's address and the topic.
	crowdVariable = "TROUPE_BENCH_CROWD"
)

// crowd is a process of producers that send as fast as the broker accepts. In the benchmark's own process, a light client would wait
// behind their goroutines, and that delay would count as the broker's.
type crowd struct {
	process   *exec.Cmd
	requests  io.WriteCloser
	responses io.Reader
}

// startCrowd starts a crowd that writes to the load's topic, without TLS or SASL.
func (l load) startCrowd(ctx context.Context) (*crowd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := &crowd{process: exec.CommandContext(ctx, self, l.contender.bootstrap, l.topic)}
	c.process.Env, c.process.Stderr = append(os.Environ(), crowdVariable+"=1"), os.Stderr
	if c.requests, err = c.process.StdinPipe(); err != nil {
		return nil, err
	}
	if c.responses, err = c.process.StdoutPipe(); err != nil {
		return nil, err
	}
	return c, c.process.Start()
}

// acknowledgedMiB returns how much the broker has acknowledged so far.
func (c *crowd) acknowledgedMiB() (float64, error) {
	var records int64
	_, err := fmt.Fprintln(c.requests)
	if err == nil {
		_, err = fmt.Fscanln(c.responses, &records)
	}
	if err != nil {
		return 0, fmt.Errorf("reading the crowd's progress: %w", err)
	}
	return float64(records) * heavyRecord / (1 << 20), nil
}

// stop returns an error if a producer has failed.
func (c *crowd) stop() error {
	if err := errors.Join(c.requests.Close(), c.process.Wait()); err != nil {
		return fmt.Errorf("running the crowd: %w", err)
	}
	return nil
}

// actAsCrowd does not return if this process was started as a crowd. It responds to each line of its input with the number of
// acknowledged records, and exits at the end of that input.
func actAsCrowd() {
	if os.Getenv(crowdVariable) == "" {
		return
	}
	l := load{contender: &contender{bootstrap: os.Args[1]}, topic: os.Args[2], size: heavyRecord}
	ctx, stop := context.WithCancel(context.Background())
	g, ctx := errgroup.WithContext(ctx)
	var acknowledged atomic.Int64
	for range crowdProducers {
		g.Go(func() error { return l.flood(ctx, &acknowledged) })
	}
	go func() {
		defer stop()
		for requests := bufio.NewScanner(os.Stdin); requests.Scan(); {
			fmt.Println(acknowledged.Load())
		}
	}()
	if err := g.Wait(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// flood produces until ctx ends, and counts the records that are acknowledged.
func (l load) flood(ctx context.Context, acknowledged *atomic.Int64) error {
	cl, err := l.client(kgo.DefaultProduceTopic(l.topic), kgo.MaxBufferedBytes(8<<20), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	failed := make(chan error, 1)
	for value := perf.Noise(l.size); ctx.Err() == nil && len(failed) == 0; {
		cl.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			if err == nil {
				acknowledged.Add(1)
			} else if ctx.Err() == nil && len(failed) == 0 { // the client calls these functions one at a time
				failed <- err
			}
		})
	}
	if len(failed) > 0 {
		return fmt.Errorf("producing in bulk: %w", <-failed)
	}
	return nil
}
