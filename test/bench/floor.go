package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/perf"
)

// diskFloor measures the latency of the disk alone at this rate: until a majority of the replicas have synced a record. No network
// or protocol is involved.
func diskFloor(ctx context.Context, dir string, replicas, rate int, span time.Duration) (perf.Summary, error) {
	due := make([]chan time.Time, replicas) // records that wait for the disk
	waits := make([][]time.Duration, replicas)
	var g errgroup.Group
	for i := range due {
		due[i] = make(chan time.Time, rate*int(span/time.Second+1))
		g.Go(func() (err error) {
			waits[i], err = syncRecords(dir, due[i])
			return err
		})
	}
	err := perf.Pace(ctx, rate, span, func(time.Time) error {
		for _, replica := range due {
			replica <- time.Now()
		}
		return nil
	})
	for _, replica := range due {
		close(replica)
	}
	if err := errors.Join(err, g.Wait()); err != nil {
		return perf.Summary{}, err
	}
	var majority perf.Histogram
	each := make([]time.Duration, replicas)
	for n := range waits[0] {
		for i := range each {
			each[i] = waits[i][n]
		}
		slices.Sort(each)
		majority.Add(each[replicas/2])
	}
	return majority.Summary(), nil
}

// syncRecords is one replica. It writes records in turn to as many files as there are partitions, and each sync covers all records
// that wait for it, as a broker's group commit does. It returns how long each record has waited.
func syncRecords(dir string, due <-chan time.Time) (waits []time.Duration, err error) {
	files := make([]*os.File, partitions)
	for i := range files {
		if files[i], err = os.CreateTemp(dir, "floor"); err != nil {
			return nil, err
		}
		defer os.Remove(files[i].Name())
		defer files[i].Close()
	}
	buf := make([]byte, 200)
	for first := range due {
		waiting := append([]time.Time{first}, drain(due)...)
		for i := range waiting {
			if _, err := files[(len(waits)+i)%partitions].Write(buf); err != nil {
				return nil, err
			}
		}
		for i := range min(len(waiting), partitions) {
			if err := syncData(files[(len(waits)+i)%partitions]); err != nil {
				return nil, err
			}
		}
		for _, at := range waiting {
			waits = append(waits, time.Since(at))
		}
	}
	return waits, nil
}

// writeRate measures how many bytes per second the disk alone takes from a single writer that syncs every 4 MiB.
func writeRate(dir string) (float64, error) {
	const chunks, perSync = 1024, 4
	f, err := os.CreateTemp(dir, "rate")
	if err != nil {
		return 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	chunk := perf.Noise(1 << 20)
	syncAll()
	at := time.Now()
	for i := range chunks {
		if _, err := f.Write(chunk); err != nil {
			return 0, err
		}
		if i%perSync == perSync-1 {
			if err := syncData(f); err != nil {
				return 0, err
			}
		}
	}
	return float64(chunks*len(chunk)) / time.Since(at).Seconds(), nil
}

func drain(c <-chan time.Time) (all []time.Time) {
	for {
		select {
		case t, ok := <-c:
			if !ok {
				return all
			}
			all = append(all, t)
		default:
			return all
		}
	}
}
