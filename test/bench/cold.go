package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/test/bench/figures"
)

// coldWork measures starts and cold reads of one contender. Each runs alone, so that the disk and the page cache are its own.
type coldWork struct {
	name  string
	start func(ctx context.Context, dir string) (*contender, error)
}

// Title implements figures.Work.
func (w coldWork) Title() string { return w.name }

func runCold(ctx context.Context, o figures.Options, kafka bool, dir string) error {
	all := []coldWork{{"troupe", startTroupe}}
	if kafka {
		all = append(all, coldWork{"kafka", startKafka})
	}
	t := &figures.Table{Quotients: figures.Dividing("troupe", "kafka")}
	defer t.Print(os.Stdout) // also what was measured before an error
	return figures.Each(o, all, func(_ int, w coldWork) error { return w.measure(ctx, t, o.Scale, dir) })
}

func (w coldWork) measure(ctx context.Context, t *figures.Table, scale float64, dir string) error {
	dir, err := os.MkdirTemp(dir, w.name)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c, err := w.start(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { c.kill() }()
	old := &oldData{load: load{contender: c, topic: "old", size: 1024}, table: t, dir: dir, records: int(10 * (1 << 20) * scale)}
	if err := old.create(ctx, oldPartitions, nil); err != nil {
		return err
	}
	if _, err := old.produce(ctx, old.records); err != nil {
		return err
	}
	if err := old.restart(ctx, syscall.SIGKILL, "kill -9"); err != nil {
		return err
	}
	if err := old.restart(ctx, syscall.SIGTERM, "a clean stop"); err != nil {
		return err
	}
	syncAll()
	if err := old.dropCached(); err != nil {
		return err
	}
	all := old.all() // each is read by one of these works, as a broker may trust what it has verified lately
	if err := old.consumers(ctx, "one consumer of old data", 1, all[:10]); err != nil {
		return err
	}
	if err := old.consumers(ctx, "ten consumers of the same old data", 10, all[10:20]); err != nil {
		return err
	}
	return old.besideProducers(ctx, time.Duration(float64(10*time.Second)*min(scale, 1)), all[20:])
}

// consumers measures n consumers that each read the same partitions at full speed.
func (o *oldData) consumers(ctx context.Context, who string, n int, partitions []int32) error {
	var received float64
	u, err := o.meter(func() (err error) {
		received, err = o.read(ctx, slices.Repeat([][]int32{partitions}, n))
		return err
	})
	if err != nil {
		return err
	}
	t, name, stored := o.table, o.contender.name, received/float64(n)
	if u.read < 0.9*stored {
		return fmt.Errorf("%.0f of %.0f MiB were read from the disk: the page cache was not empty", u.read, stored)
	}
	t.Add(who+", MiB/s", name, received/u.wall.Seconds())
	t.Add(who+", broker CPU s/GiB", name, u.cpu/received*1024)
	t.Add(who+", MiB read from the disk per MiB of data", name, u.read/stored)
	return nil
}

// besideProducers measures 1,000 single records per second, from producer to consumer, first alone and then while two consumers read
// old data at full speed, each half of the partitions.
func (o *oldData) besideProducers(ctx context.Context, span time.Duration, old []int32) error {
	t, name := o.table, o.contender.name
	for i, label := range []string{"1000/s", "1000/s beside two consumers of old data"} {
		l := load{contender: o.contender, topic: fmt.Sprint("new-", i), size: 100}
		if err := l.create(ctx, partitions, nil); err != nil {
			return err
		}
		reading, stop := context.WithCancel(ctx)
		defer stop()
		var g errgroup.Group
		if i > 0 {
			g.Go(func() error {
				time.Sleep(warmUp) // so that the old data lasts for span
				return o.readUntil(reading, [][]int32{old[:len(old)/2], old[len(old)/2:]})
			})
		}
		res, u, err := l.atRate(ctx, 1000, span, nil)
		stop()
		if other := g.Wait(); err == nil {
			err = other
		}
		if err != nil {
			return err
		}
		t.Add(label+", p50 ms until the answer", name, res.AcknowledgementFromSend.P50)
		t.Add(label+", p99 ms until the answer", name, res.AcknowledgementFromSend.P99)
		t.Add(label+", p99 ms until receipt", name, res.EndToEndFromSend.P99)
		t.Add(label+", stolen s", name, u.stolen)
	}
	t.Add("resident at most, MiB", name, figures.PeakMiB(o.contender.nodes...))
	return nil
}
