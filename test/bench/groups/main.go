// Command groups compares consumer groups on Troupe and on Apache Kafka, three nodes each on this machine, in one run.
// It measures how long a rebalance interrupts consumption when a member joins, leaves or dies, in the classic protocol
// (cooperative-sticky) and in the new one (KIP-848), and how fast offsets are committed. The members use franz-go. Joining and
// leaving with KIP-848 is also measured with Kafka's Java client and with librdkafka (foreign.go).
//
// Both get the same clients, the same timeouts (a session of 6 s, a heartbeat every 2 s) and three replicas of
// everything, and each round measures them in turn. Their commits differ: Troupe answers once a majority has synced the
// commit to disk, Kafka once it is in its replicas' page caches. The command leaves no process or file behind.
//
//	go run ./test/bench/groups [-rounds 3] [-kafka=false] [-scale 1] [-only commits]
//
// A round takes about five minutes. Six nodes, twenty members and a producer need more than two cores. With fewer,
// Kafka's members see gaps of seconds without any rebalance too (the table shows them), which says more about the
// machine than about the protocol. Use -scale 0.2 on such a machine.
//
// Kafka needs Java 17 and Maven, which downloads its jars once into the user's cache directory. The members with librdkafka
// need Python with confluent-kafka.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

func main() {
	var o figures.Options
	o.Flags(3, 30*time.Minute)
	kafka := flag.Bool("kafka", true, "run Apache Kafka beside Troupe")
	o.Main("groups", func(ctx context.Context, dir string) error { return run(ctx, o, *kafka, dir) })
}

func run(ctx context.Context, o figures.Options, kafka bool, dir string) error {
	contenders, err := start(ctx, kafka, dir)
	defer func() {
		for _, c := range contenders {
			c.Kill()
		}
	}()
	if err != nil {
		return err
	}
	var t figures.Table
	defer t.Print(os.Stdout) // also print what was measured before an error
	return figures.Each(o, works(o.Scale), func(round int, w work) error {
		for _, c := range contenders {
			if err := w.do(ctx, &t, c, fmt.Sprintf("bench-%d-%s", round, w.topic)); err != nil {
				return fmt.Errorf("on %s: %w", c.Name, err)
			}
		}
		return nil
	})
}

// work is one measurement, which each contender does in each round.
type work struct {
	name, topic string
	do          measurement
}

type measurement func(ctx context.Context, t *figures.Table, c *trio.Cluster, topic string) error

func (w work) Title() string { return w.name }

func works(scale float64) []work {
	count := func(n int) int { return max(2, int(float64(n)*scale)) }
	span := time.Duration(float64(5*time.Second) * scale)
	crew := func(name string, opts ...option) work {
		p := pause{name: name, members: count(20), partitions: 10 * count(20), opts: opts}
		return work{"pause, " + name, "pause-" + name, p.whileFed(p.kill)}
	}
	foreign := func(name string, l library) work {
		p := pause{name: "KIP-848, " + name, members: count(20), partitions: 10 * count(20)}
		return work{"pause, " + p.name, "pause-" + name, p.whileFed(p.visitWith(l))}
	}
	return []work{
		crew("cooperative", cooperative...),
		crew("KIP-848", serverSide...),
		foreign("Java", java),
		foreign("librdkafka", librdkafka),
		{"commits, many groups", "commits-many", commits{span: span}.many},
		{"commits, one group at a steady rate", "commits-one", commits{span: span}.steady},
	}
}
