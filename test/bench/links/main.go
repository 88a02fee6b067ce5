// Command links compares a cluster link between two nodes of Troupe with MirrorMaker 2 between two of Apache Kafka. A proxy delays the
// traffic between the regions, and producers and consumers are near their clusters. CPU time is that of the target and of what copies,
// without the source and the proxy.
//
//	go run ./test/bench/links [-rounds 3] [-scale 1]
//
// Kafka needs Java 17 and Maven.
package main

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const (
	roundTrip = 100 * time.Millisecond
	// warmUp is how long the JVMs copy backlogs before the first round.
	warmUp = 25 * time.Second
)

func main() {
	var o figures.Options
	o.Flags(3, 15*time.Minute)
	withKafka := flag.Bool("kafka", true, "compare with MirrorMaker 2")
	o.Main("links", func(ctx context.Context, dir string) (err error) {
		w := &world{dir: dir}
		defer w.end()
		if w.binary, err = trio.Build(ctx, dir); err != nil {
			return err
		}
		ours, theirs := &copier{name: "Troupe", scale: o.Scale}, &copier{name: "MirrorMaker 2", scale: o.Scale}
		if err := w.follow(ctx, ours, w.troupeNode, w.createLink); err != nil {
			return err
		}
		if !*withKafka {
			return o.Compare(ctx, "links", ours)
		}
		if err := w.follow(ctx, theirs, kafkaNode, w.mirror); err != nil {
			return err
		}
		for began := time.Now(); time.Since(began) < o.Scaled(warmUp); {
			if _, _, err := theirs.copyBacklog(ctx); err != nil {
				return fmt.Errorf("warming up: %w", err)
			}
		}
		return o.Compare(ctx, "links", ours, theirs)
	})
}
