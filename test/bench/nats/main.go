// Command nats compares four clients, each on a cluster of three nodes on this machine, in one run: a plain NATS client
// and the Go client over Troupe's NATS API, franz-go over its Kafka API, and NATS JetStream. Each is measured with both
// durabilities: acknowledged once a majority has synced the records to disk (JetStream's `sync_interval: always`), and
// once a majority has them in its page cache (JetStream's default, Troupe's write.caching).
//
// All get the same records with three replicas, and take turns in every round. The command leaves no process or file
// behind.
//
//	go run ./test/bench/nats [-rounds 1] [-scale 1] [-only publish] [-contenders sdk,jetstream]
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// options are the command-line flags.
type options struct {
	figures.Options
	contenders string
}

func main() {
	trio.BecomeJetStreamNode()
	var o options
	o.Flags(1, 20*time.Minute)
	flag.StringVar(&o.contenders, "contenders", "", "only contenders whose names contain one of these, with commas between")
	o.Main("nats", func(ctx context.Context, dir string) error { return run(ctx, o, dir) })
}

// wanted reports whether the flags select a contender.
func (o options) wanted(contender string) bool {
	return o.contenders == "" || slices.ContainsFunc(strings.Split(o.contenders, ","),
		func(s string) bool { return strings.Contains(contender, s) })
}

func run(ctx context.Context, o options, dir string) error {
	contenders, end, err := open(ctx, o, dir)
	defer end()
	if err != nil {
		return err
	}
	var t figures.Table
	err = figures.Each(o.Options, works(o.Scale), func(round int, w work) error {
		for _, c := range contenders {
			if err := w.do(ctx, &t, c, fmt.Sprintf("bench-%d-%s", round, w.topic)); err != nil {
				return fmt.Errorf("through %s: %w", c.name, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range contenders {
		t.Add("resident, all nodes, MiB", c.name, c.cluster.ResidentMiB())
	}
	t.Print(os.Stdout)
	return nil
}
