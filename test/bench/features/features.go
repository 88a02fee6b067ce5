// Command features is the SDK program with which `make compare` measures lookups, queues, transactions and streams. It works like
// ../handler, and is apart from it so that the streams library does not count towards that program's memory. DIR is for state on disk.
//
//	features URL TOPIC COUNT WAY DIR
//
// This file is also built against the last release, so it may use only the API of that.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/gateway/client/streams/disk"
)

// job is the work of one run. Each of its ways calls handled for each record.
type job struct {
	client  client.Client
	topic   string
	count   int
	handled func()
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: features URL TOPIC COUNT WAY DIR")
	}
	count, err := strconv.Atoi(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	c, err := client.Connect(ctx, os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	var handled atomic.Int64
	begun := time.Now()
	j := job{c, os.Args[2], count, func() {
		if handled.Add(1) == int64(count) {
			fmt.Println(time.Since(begun).Seconds())
		}
	}}
	if err := j.run(ctx, os.Args[4], os.Args[5]); err != nil || handled.Load() < int64(count) {
		log.Fatalf("%s has ended after %d of %d records: %v", os.Args[4], handled.Load(), count, err)
	}
	time.Sleep(time.Hour) // its peak memory can be read only while it runs
}

func (j job) run(ctx context.Context, way, dir string) error {
	switch way {
	case "Lookup":
		return j.lookUp(ctx)
	case "Consumer":
		return j.read(ctx)
	case "RunWorker":
		return client.RunWorker(ctx, j.client, j.topic, []string{j.topic},
			func(context.Context, client.Job) error { j.handled(); return nil })
	case "Transact":
		return j.copy(ctx)
	case "count in memory":
		return j.aggregate(ctx, streams.InMemory(), countKeys)
	case "count on disk", "sessions on disk":
		storage, err := disk.Open(dir)
		if err != nil {
			return err
		}
		if way == "count on disk" {
			return j.aggregate(ctx, storage, countKeys)
		}
		return j.aggregate(ctx, storage, countSessions)
	}
	return fmt.Errorf("unknown way %q", way)
}

// lookUp reads the keys from 0 up to the count, in an order that jumps between batches.
func (j job) lookUp(ctx context.Context) error {
	var all errgroup.Group
	all.SetLimit(8)
	for i := range j.count {
		all.Go(func() error {
			_, err := client.Lookup(ctx, j.client, j.topic, fmt.Append(nil, i*1009%j.count))
			if err == nil {
				j.handled()
			}
			return err
		})
	}
	return all.Wait()
}

func (j job) read(ctx context.Context) error {
	for _, err := range j.client.Consumer(j.topic, client.UntilEnd()).Messages(ctx) {
		if err != nil {
			return err
		}
		j.handled()
	}
	return nil
}

func (j job) copy(ctx context.Context) error {
	group := j.client.Group("copier", []string{j.topic})
	return client.Transact(ctx, group, func(ctx context.Context, tx *client.Transaction, all []client.Message) error {
		for _, m := range all {
			tx.PublishAsync(ctx, client.Message{Topic: j.topic + "-results", Key: m.Key, Value: m.Value})
			j.handled()
		}
		return nil
	})
}

func (j job) aggregate(ctx context.Context, storage streams.Storage, build func(in streams.Stream[string, string], to string)) error {
	topology := streams.NewTopology("features")
	in := streams.From(topology, serde.Topic[string, string]{Name: j.topic, Key: serde.String(), Value: serde.String()})
	build(in.Filter(func(string, string) bool { j.handled(); return true }), j.topic+"-results")
	return streams.New(j.client, topology, streams.WithStorage(storage)).Run(ctx)
}

func countKeys(in streams.Stream[string, string], to string) {
	streams.Count(in, "counts").To(serde.Topic[string, int64]{Name: to, Key: serde.String(), Value: serde.Int64()})
}

func countSessions(in streams.Stream[string, string], to string) {
	streams.CountWindows(in, "sessions", streams.Sessions(time.Minute).Grace(time.Minute)).Updates().To(
		serde.Topic[streams.Windowed[string], int64]{Name: to, Key: streams.WindowKeys(serde.String()), Value: serde.Int64()})
}
