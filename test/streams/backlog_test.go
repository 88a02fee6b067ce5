//go:build e2e

//troupe:simulated

package streams

import (
	"context"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

const backlogRecords, backlogPartitions = 1200, 5

func checksum(text string) uint32    { return crc32.ChecksumIEEE([]byte(text)) }
func userOf(_, click string) string  { return fmt.Sprint("user", checksum(click)%50) }
func regionOf(user, _ string) string { return fmt.Sprint("region", checksum(user)%7) }

// chain depends on each value, and on their order.
func chain(a, b string) string { return fmt.Sprint(checksum(a + " " + b)) }

// regions has two re-keys, and windows without a grace period. Each click takes a while.
func regions(pace time.Duration) *streams.Topology {
	t := streams.NewTopology("regions")
	clicks := streams.From(t, text("clicks"))
	clicks.ForEach(func(ctx context.Context, _ streams.Record[string, string]) error { return sim.Work(ctx, pace) })
	byRegion := streams.Rekey(streams.Rekey(clicks, "by-user", serde.String(), userOf), "by-region", serde.String(), regionOf)
	finals := streams.ReduceWindows(byRegion, "minutes", streams.Tumbling(time.Minute).Grace(0).Final(), chain).Updates()
	streams.MapKey(finals, func(w streams.Windowed[string], _ string) string { return windowName(w.Key, w.Start) }).To(text("minutes"))
	return t
}

// backlog returns a click for each second, of which the last closes all earlier windows, and their results.
func backlog() (clicks []client.Message, want results) {
	start, windows := time.Now().Add(-time.Hour).Truncate(time.Minute), map[string]string{}
	for n := range backlogRecords + 1 {
		click, at := fmt.Sprint(n), start.Add(time.Duration(n)*time.Second)
		clicks = append(clicks, client.Message{Topic: "clicks", Key: []byte(click), Value: []byte(click), Time: at})
		if name := windowName(regionOf(userOf("", click), ""), at.Truncate(time.Minute)); windows[name] != "" {
			windows[name] = chain(windows[name], click)
		} else if n < backlogRecords {
			windows[name] = click
		}
	}
	want = results{}
	for name, value := range windows {
		want.add("minutes", name, value)
	}
	return clicks, want
}

func TestBacklogHasEqualResultsOnOneThreeAndFiveInstances(t *testing.T) {
	long.Test(t)
	for _, protocol := range simulated {
		for _, instances := range []int{1, 3, 5} {
			for _, kills := range []int{0, 3} {
				t.Run(fmt.Sprintf("%s, %d instances, %d kills", protocol, instances, kills), func(t *testing.T) {
					sim.Test(t, max(*seeds/4, 1), func(t *testing.T, s *sim.Scenario) { reprocess(t, s, protocol, instances, kills) },
						sim.Nodes(1), sim.Seed(*firstSeed))
				})
			}
		}
	}
}

func starter(s *sim.Scenario, protocol string) func(string, func(context.Context, client.Client) error, ...client.Option) *sim.Instance {
	if protocol == "kafka" {
		return s.StartKafka
	}
	return s.Start
}

func reprocess(t *testing.T, s *sim.Scenario, protocol string, instances, kills int) {
	s.CreateTopic("clicks", backlogPartitions)
	s.CreateTopic("minutes", 1)
	clicks, want := backlog()
	s.Publish(clicks...)
	running := make([]*sim.Instance, instances)
	start := func(n int) {
		name, pace := fmt.Sprint("instance", n), s.Between(3*time.Millisecond, 15*time.Millisecond)*time.Duration(instances)
		running[n] = starter(s, protocol)(name, func(ctx context.Context, c client.Client) error {
			return streams.New(c, regions(pace), streams.Watermarks(2*time.Second), streams.SessionTimeout(sessionTimeout),
				streams.CommitEvery(500*time.Millisecond)).Run(ctx)
		}, logOf(name))
	}
	for n := range running {
		start(n)
	}
	for kill := range kills {
		s.Await(2*time.Minute, func() error { return hasCommitted(t.Context(), s.Client(), (kill+1)*backlogRecords/(kills+1)) })
		time.Sleep(s.Between(0, 500*time.Millisecond))
		n := s.Rand().IntN(instances)
		running[n].Kill()
		start(n)
	}
	must(t, want.await(t.Context(), s.Client(), "minutes"))
	t.Logf("all %d final results are those of the model", len(want))
}

func hasCommitted(ctx context.Context, c client.Client, want int) error {
	group, err := c.Admin().Group(ctx, "regions")
	got := 0
	for partition := range int32(backlogPartitions) {
		got += int(group.Committed[client.TopicPartition{Topic: "clicks", Partition: partition}])
	}
	if err == nil && got < want {
		return fmt.Errorf("got %d committed clicks, want %d", got, want)
	}
	return err
}
