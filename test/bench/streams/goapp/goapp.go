// Package goapp is the contender with the Go library. It has two programs, so that the one with state in memory does not link Pebble.
package goapp

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime/pprof"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

type job struct{ kind, name, stream, table, output, dir string }

// Opener returns the storage for a job. It is not closed, as the directory is removed.
type Opener func(dir string, cacheBytes int64) (streams.Storage, error)

// Main does one job, as the benchmark describes it at contender.
func Main(open Opener) {
	if err := serve(open); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(open Opener) error {
	url, cache := flag.String("url", "", "the cluster"), flag.Int64("cache", 0, "the bytes of the cache for state on disk")
	profiles := flag.String("profiles", "", "a directory for profiles of CPU time and allocations")
	flag.Parse()
	fmt.Println("idle")
	orders := bufio.NewReader(os.Stdin)
	var j job
	if _, err := fmt.Fscanln(orders, &j.kind, &j.name, &j.stream, &j.table, &j.output, &j.dir); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		_, _ = orders.ReadString('\n')
		stop()
	}()
	endProfiles, err := startProfiles(*profiles, j.name)
	if err != nil {
		return err
	}
	storage, err := open(j.dir, *cache)
	if err != nil {
		return err
	}
	if err := run(ctx, j, *url, storage); err != nil {
		return err
	}
	if err := endProfiles(); err != nil {
		return err
	}
	fmt.Println("idle")
	return nil
}

// startProfiles profiles the process until end is called, unless dir is "".
func startProfiles(dir, name string) (end func() error, _ error) {
	if dir == "" {
		return func() error { return nil }, nil
	}
	cpu, cpuErr := os.CreateTemp(dir, name+"-*.cpu.pprof")
	allocations, err := os.CreateTemp(dir, name+"-*.allocs.pprof")
	if err := errors.Join(cpuErr, err); err != nil {
		return nil, err
	}
	return func() error {
		pprof.StopCPUProfile()
		return errors.Join(cpu.Close(), pprof.Lookup("allocs").WriteTo(allocations, 0), allocations.Close())
	}, pprof.StartCPUProfile(cpu)
}

func run(ctx context.Context, j job, url string, storage streams.Storage) error {
	c, err := client.Connect(ctx, url, client.WithLogger(slog.Default()))
	if err != nil {
		return err
	}
	defer c.Close()
	return streams.New(c, topology(j), streams.WithStorage(storage), streams.CommitEvery(100*time.Millisecond)).Run(ctx)
}

func topology(j job) *streams.Topology {
	text := func(name string) serde.Topic[string, string] {
		return serde.Topic[string, string]{Name: name, Key: serde.String(), Value: serde.String()}
	}
	t := streams.NewTopology(j.name)
	events := streams.From(t, text(j.stream))
	if j.kind == "count" {
		streams.CountWindows(events, "state", streams.Tumbling(time.Minute)).To(
			serde.Topic[streams.Windowed[string], int64]{Name: j.output, Key: streams.WindowKeys(serde.String()), Value: serde.Int64()})
		return t
	}
	streams.Join(events, streams.TableFrom(t, "state", text(j.table)), func(_ context.Context, _, event, row string) (string, error) {
		return event + row, nil
	}).To(text(j.output))
	return t
}
