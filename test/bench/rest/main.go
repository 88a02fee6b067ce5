// Command rest measures publishing and fetching over the REST API of three nodes, at the partition's leader and at another node:
// requests per second, and the CPU time of all nodes per request.
//
//	go run ./test/bench/rest [-rounds 3] [-scale 1] [-only publish] [-troupe BINARY] [-beside ANOTHER_TROUPE]
//
// Without -troupe it builds this checkout. With -beside, each round also measures another build.
package main

import (
	"context"
	"flag"
	"os"
	"slices"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// build is a binary, and its column in the table.
type build struct{ column, binary string }

func main() {
	var o figures.Options
	o.Flags(3, 20*time.Minute)
	beside := flag.String("beside", "", "also measure this binary of troupe")
	o.Main("rest", func(ctx context.Context, dir string) (err error) {
		binary, err := trio.Build(ctx, dir)
		if err != nil {
			return err
		}
		var t figures.Table
		builds := []build{{"Troupe", binary}}
		if *beside != "" {
			builds, t.Ratio = append(builds, build{"other build", *beside}), [2]string{"Troupe", "other build"}
		}
		defer o.Report("rest", &t) // also what was measured before an error
		return figures.Each(o, works, func(_ int, w work) error {
			defer slices.Reverse(builds) // the first one is often slower
			for _, b := range builds {
				if err := w.measure(ctx, &t, b, dir, time.Duration(4*o.Scale*float64(time.Second))); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// measure starts a cluster, and sends requests for span to the leader, and as long to another node.
func (w work) measure(ctx context.Context, t *figures.Table, b build, dir string, span time.Duration) error {
	dir, err := os.MkdirTemp(dir, "nodes")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	cluster, err := trio.Launch(dir, b.binary, trio.Nodes)
	defer cluster.Kill()
	if err == nil {
		err = cluster.AwaitNodes(ctx)
	}
	if err != nil {
		return err
	}
	leader, err := createTopic(ctx, cluster)
	if err != nil {
		return err
	}
	for i, where := range []string{"at the leader", "at another node"} {
		node := cluster.HTTP[(leader+i)%trio.Nodes]
		if _, err := w.send(ctx, node, span/4); err != nil { // opens connections, and fills pools and buffers
			return err
		}
		began, cpu := time.Now(), cluster.CPUSeconds()
		requests, err := w.send(ctx, node, span)
		if err != nil {
			return err
		}
		row := w.name + " " + where
		t.Add(row+", requests/s", b.column, requests/time.Since(began).Seconds())
		t.Add(row+", CPU µs/request", b.column, (cluster.CPUSeconds()-cpu)*1e6/requests)
	}
	return nil
}
