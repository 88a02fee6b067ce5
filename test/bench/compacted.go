package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
)

// compacted measures a producer of a compacted topic at a fixed rate, while the broker compacts: segments are as small as Kafka
// allows, and the cleaner looks for work every second.
func compacted(rate int, span time.Duration) measurement {
	const keys = 10_000
	configs := map[string]string{"cleanup.policy": "compact", "segment.bytes": "1048576", "min.cleanable.dirty.ratio": "0.1"}
	return eachAlone(func(ctx context.Context, t *figures.Table, c *contender, round int) error {
		l := load{contender: c, topic: fmt.Sprint("compacted-", round), size: 1024}
		if err := l.cleanEverySecond(ctx); err != nil {
			return err
		}
		if err := l.create(ctx, partitions, configs); err != nil {
			return err
		}
		_, u, err := l.atRate(ctx, rate, span, func(work *perf.Latency) {
			work.Consumers, work.WarmUp, work.Linger = 0, span/5, 5*time.Millisecond
			work.Key = func() []byte { return binary.BigEndian.AppendUint32(nil, rand.Uint32N(keys)) }
		})
		if err != nil {
			return err
		}
		left, err := l.settledMiB(ctx)
		if err != nil {
			return err
		}
		label := fmt.Sprintf("compacted topic at %d/s, ", rate)
		gib := float64(rate) * u.wall.Seconds() * float64(l.size) / (1 << 30)
		t.Add(label+"broker CPU s/GiB", c.name, u.cpu/gib)
		t.Add(label+"GiB written for each GiB produced", c.name, u.written/1024/gib)
		t.Add(label+"MiB stored afterwards", c.name, left)
		return l.remove(ctx)
	})
}

// cleanEverySecond makes the broker look for logs to compact every second, instead of every 15 seconds.
func (l load) cleanEverySecond(ctx context.Context) error {
	pause := "1000"
	return l.admin(func(adm *kadm.Client) error {
		answers, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.cleaner.backoff.ms", Value: &pause}})
		if err != nil {
			return err
		}
		return answers[0].Err
	})
}

// settledMiB returns the size of the topic's logs when the broker has compacted them. While there are new records, the size
// depends on when the last pass was.
func (l load) settledMiB(ctx context.Context) (float64, error) {
	const quiet = 4 // seconds without a change: passes begin every second, and a busy one takes longer
	last, same := 0.0, 0
	for range 60 {
		mib, err := l.storedMiB(ctx)
		if err != nil {
			return 0, err
		}
		if same++; mib != last {
			last, same = mib, 0
		}
		if same == quiet {
			return mib, nil
		}
		time.Sleep(time.Second)
	}
	return 0, fmt.Errorf("the logs of topic %s still change after a minute without new records", l.topic)
}

// storedMiB returns the size of the topic's logs.
func (l load) storedMiB(ctx context.Context) (mib float64, err error) {
	err = l.admin(func(adm *kadm.Client) error {
		dirs, err := adm.DescribeAllLogDirs(ctx, nil)
		if err != nil {
			return err
		}
		dirs.Each(func(dir kadm.DescribedLogDir) {
			dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
				if p.Topic == l.topic {
					mib += float64(p.Size) / (1 << 20)
				}
			})
		})
		return nil
	})
	return mib, err
}
