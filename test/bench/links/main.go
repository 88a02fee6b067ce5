// Command links measures cluster links beside MirrorMaker 2, with one node in each region and a proxy that delays between them. The
// links copy from Troupe and from Apache Kafka into Troupe, and MirrorMaker 2 from Kafka into Kafka. Producers and consumers are near
// their clusters. CPU is that of the target and of what copies, without the source and the proxy.
//
//	go run ./test/bench/links [-rounds 3] [-rtt 100ms] [-kafka=false] [-scale 1] [-only lag]
//
// Kafka needs Java 17 and Maven. The command leaves no process or file behind.
package main

import (
	"context"
	"flag"
	"os"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// work is one measurement.
type work struct {
	name string
	do   func(ctx context.Context, round int) error
}

func (w work) Title() string { return w.name }

func main() {
	var o figures.Options
	o.Flags(3, 30*time.Minute)
	kafka := flag.Bool("kafka", true, "run Apache Kafka and MirrorMaker 2 beside Troupe")
	rtt := flag.Duration("rtt", 100*time.Millisecond, "round trip between the regions")
	o.Main("links", func(ctx context.Context, dir string) (err error) {
		w := &world{dir: dir, rtt: *rtt, scale: o.Scale}
		defer w.end()
		defer w.table.Print(os.Stdout)
		if w.binary, err = trio.Build(ctx, dir); err != nil {
			return err
		}
		return figures.Each(o, []work{
			{"backlog", w.withAll(*kafka, w.backlog)}, {"lag", w.withAll(*kafka, w.lag)}, {"switchover", w.switchover}, {"idle", w.idle},
		}, func(round int, each work) error { return each.do(ctx, round) })
	})
}
