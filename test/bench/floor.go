package main

import (
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/test/bench/figures"
)

// diskFloor measures the latency of the disk alone at this rate: until a majority of the replicas have synced a record. No network
// or protocol is involved.
func diskFloor(dir string, replicas, rate int, span time.Duration) (percentiles, error) {
	due := make([]chan time.Time, replicas) // records that wait for the disk
	waits := make([][]float64, replicas)
	var g errgroup.Group
	for i := range due {
		due[i] = make(chan time.Time, rate*int(span/time.Second+1))
		g.Go(func() (err error) {
			waits[i], err = syncRecords(dir, due[i])
			return err
		})
	}
	for at, n := time.Now(), 0; time.Since(at) < span; time.Sleep(100 * time.Microsecond) {
		for ; n < min(int(time.Since(at).Seconds()*float64(rate)), cap(due[0])); n++ {
			for _, replica := range due {
				replica <- time.Now()
			}
		}
	}
	for _, replica := range due {
		close(replica)
	}
	if err := g.Wait(); err != nil {
		return percentiles{}, err
	}
	ms, each := make([]float64, len(waits[0])), make([]float64, replicas)
	for n := range ms {
		for i := range each {
			each[i] = waits[i][n]
		}
		ms[n] = figures.Quantile(each, 0.5)
	}
	return percentilesOf(ms), nil
}

// syncRecords is one replica. It writes records in turn to as many files as there are partitions, and each sync covers all records
// that wait for it, as a broker's group commit does. It returns how many milliseconds each record has waited.
func syncRecords(dir string, due <-chan time.Time) (ms []float64, err error) {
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
			if _, err := files[(len(ms)+i)%partitions].Write(buf); err != nil {
				return nil, err
			}
		}
		for i := range min(len(waiting), partitions) {
			if err := syncData(files[(len(ms)+i)%partitions]); err != nil {
				return nil, err
			}
		}
		for _, at := range waiting {
			ms = append(ms, float64(time.Since(at))/1e6)
		}
	}
	return ms, nil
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
	chunk := noise(1 << 20)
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
