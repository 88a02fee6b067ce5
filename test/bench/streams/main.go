// Command streams compares the Go library for stream processing with Kafka Streams and Quix Streams, on one node of Troupe. Each works
// through the same backlog in a process of its own, on one thread, exactly once, with a commit every 100 ms and a result for each record.
// It also measures the Go library with state that is ten times its cache, and how it restores that state.
//
//	go run ./test/bench/streams [-rounds 3] [-scale 1] [-only count] [-contenders 'Go|Quix'] [-python VENV/bin/python]
//
// Rates count from the first commit to the last, and CPU and memory are those of the application. A contender is stopped after 10 s if it
// has not finished. The JVM does each work twice, and the second time counts. The time to the first result is without the start of the
// process.
//
// Kafka Streams needs a JDK and Maven. Quix Streams is left out unless -python can import quixstreams. The command leaves no process or
// file behind.
package main

import (
	"context"
	"flag"
	"os"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
)

// work is one measurement.
type work struct {
	name string
	do   func(ctx context.Context) error
}

func (w work) Title() string { return w.name }

func main() {
	var o figures.Options
	o.Flags(3, 30*time.Minute)
	w := &world{}
	flag.StringVar(&w.selected, "contenders", "", "a regular expression for the names of the contenders of count and join")
	flag.StringVar(&w.python, "python", "python3", "the Python that has quixstreams")
	flag.StringVar(&w.jvm, "jvm", "-Xmx256m -XX:+UseSerialGC", "the options of the JVM")
	flag.StringVar(&w.profiles, "profiles", "", "a directory for profiles of the Go library's CPU time and allocations")
	o.Main("streams", func(ctx context.Context, dir string) error {
		w.dir, w.scale = dir, o.Scale
		defer w.end()
		defer w.table.Print(os.Stdout)
		if err := w.start(ctx); err != nil {
			return err
		}
		return figures.Each(o, []work{{"count", w.count}, {"join", w.join}, {"large state", w.largeState}},
			func(_ int, each work) error { return each.do(ctx) })
	})
}
