// Command delays measures delayed delivery with many pending records: the leader's memory and CPU time, how late records arrive at a
// read_committed consumer, and how long the deliveries pause when the leader is killed.
//
//	go run ./test/bench/delays [-scale 1] [-nodes 3] [-scattered] [-load 30s]
//
// One staging partition gets a million records of 100 bytes (times -scale), of which 10,000 become due per second. Their due times
// ascend with their offsets, or with -scattered are in random order. After 15 s of deliveries the staging partition's leader is killed with
// SIGKILL. A single node is started again at once.
package main

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const (
	target, staging = "orders", "orders.delayed"
	// interval is the time between two due times.
	interval = 100 * time.Microsecond
	// steadyPercent of the records are delivered before the kill.
	steadyPercent = 15
)

var (
	nodes     = flag.Int("nodes", trio.Nodes, "how many nodes the cluster has")
	scattered = flag.Bool("scattered", false, "publish the records in random order")
	loading   = flag.Duration("load", 30*time.Second, "the time for publishing, after which the first record is due")
)

func main() {
	var o figures.Options
	o.Flags(1, 10*time.Minute)
	o.Main("delays", func(ctx context.Context, dir string) (err error) {
		binary, err := trio.Build(ctx, dir)
		if err != nil {
			return err
		}
		r := run{dir: dir, records: int(1_000_000 * o.Scale)}
		r.cluster, err = trio.Launch(dir, binary, *nodes)
		defer r.cluster.Kill()
		if err == nil {
			err = r.prepare(ctx)
		}
		if err != nil {
			return err
		}
		defer r.client.Close()
		return r.measure(ctx)
	})
}

type run struct {
	dir     string
	records int
	cluster *trio.Cluster
	client  client.Client
	// leader is the index of the staging partition's leader, and first the earliest due time.
	leader int
	first  time.Time
}

// prepare creates the topics, and delivers one record so that the coordinators exist.
func (r *run) prepare(ctx context.Context) error {
	err := trio.Await(ctx, "all nodes", func(ctx context.Context) (err error) {
		if r.client == nil {
			if r.client, err = client.Connect(ctx, "kafka://"+strings.Join(r.cluster.Kafka, ",")); err != nil {
				return err
			}
		}
		return r.client.Admin().CreateTopic(ctx, target, client.TopicConfig{Partitions: 1, Replicas: int16(*nodes),
			Configs: map[string]string{due.SourceConfig: staging}})
	})
	if err == nil {
		err = r.client.Admin().CreateTopic(ctx, staging, client.TopicConfig{Partitions: 1, Replicas: int16(*nodes),
			Configs: map[string]string{due.TargetConfig: target}})
	}
	if err != nil {
		return err
	}
	return trio.Await(ctx, "the first delivery", func(ctx context.Context) error {
		if _, err := r.client.Publisher().Publish(ctx, client.Message{Topic: target, Delay: time.Millisecond}); err != nil {
			return err
		}
		for _, err := range r.client.Consumer(target, client.From(client.Earliest())).Messages(ctx) {
			return err
		}
		return ctx.Err()
	})
}

// load publishes the records, and waits until the leader has scheduled all.
func (r *run) load(ctx context.Context) error {
	r.first = time.Now().Add(*loading)
	order := rand.Perm(r.records)
	if !*scattered {
		slices.Sort(order)
	}
	p := r.client.Publisher()
	for _, n := range order {
		value := make([]byte, 100)
		binary.BigEndian.PutUint64(value, uint64(n))
		p.PublishAsync(ctx, client.Message{Topic: target, Value: value, DeliverAt: r.first.Add(time.Duration(n) * interval)})
	}
	if err := p.Flush(ctx); err != nil {
		return err
	}
	fmt.Printf("published in %v\n", *loading-time.Until(r.first))
	if time.Now().After(r.first) {
		return fmt.Errorf("publishing took longer than -load %v: raise that", *loading)
	}
	ctx, cancel := context.WithDeadline(ctx, r.first)
	defer cancel()
	return trio.Await(ctx, "all records to be pending within -load", func(context.Context) error {
		for i, address := range r.cluster.HTTP {
			metrics, _ := figures.Scrape(address)
			if int(metrics[`troupe_delay_pending_records{topic="`+staging+`"}`]) == r.records {
				fmt.Printf("%d records pending: the leader has %.0f MiB resident\n", r.records, figures.ResidentMiB(r.cluster.Processes[i]))
				r.leader = i
				return nil
			}
		}
		return fmt.Errorf("no node has %d", r.records)
	})
}

func (r *run) kill() error {
	if *nodes > 1 {
		return r.cluster.Processes[r.leader].Process.Kill()
	}
	r.cluster.Kill()
	return r.cluster.Restart(r.dir)
}

func (r *run) measure(ctx context.Context) error {
	fmt.Printf("none pending: a node has %.0f MiB resident\n", r.cluster.ResidentMiB()/float64(*nodes))
	if err := r.load(ctx); err != nil {
		return err
	}
	var late []time.Duration
	var killed, last time.Time
	var pause time.Duration
	seen, leader := make([]bool, r.records), r.cluster.Processes[r.leader]
	time.Sleep(time.Until(r.first) - time.Second) // the consumer needs the rest to start
	cpuBefore := figures.CPUSeconds(leader)
	for m, err := range r.client.Consumer(target, client.From(client.Earliest()), client.ReadCommitted()).Messages(ctx) {
		if err != nil || m.Value == nil {
			continue
		}
		now, n := time.Now(), binary.BigEndian.Uint64(m.Value)
		by := now.Sub(r.first.Add(time.Duration(n) * interval))
		if by < 0 || seen[n] {
			return fmt.Errorf("record %d is early or doubled: %v late, seen before: %t", n, by, seen[n])
		}
		switch seen[n] = true; {
		case killed.IsZero() && len(late) <= r.records*steadyPercent/100:
			late = append(late, by)
		case killed.IsZero():
			slices.Sort(late)
			fmt.Printf("lateness of %d records: p50 %v, p99 %v, max %v\n", len(late), late[len(late)/2], late[len(late)*99/100],
				slices.Max(late))
			fmt.Printf("meanwhile the leader used %.2f CPU s, and has %.0f MiB resident\n", figures.CPUSeconds(leader)-cpuBefore,
				figures.ResidentMiB(leader))
			killed, last = now, now
			if err := r.kill(); err != nil {
				return err
			}
		case now.Sub(killed) > time.Second && by < 100*time.Millisecond:
			fmt.Printf("after the kill: longest pause %v, less than 100 ms late again within %v\n", pause, now.Sub(killed))
			return nil
		case int(n) == r.records-1:
			fmt.Printf("after the kill: the last record was %v late; raise -scale to see the node catch up\n", by)
			return nil
		default:
			pause, last = max(pause, now.Sub(last)), now
		}
	}
	return ctx.Err()
}
