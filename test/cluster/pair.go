package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/test/internal/franz"
)

// Pair is two clusters with a network between them, for cluster links. Call its methods only on the test's goroutine.
type Pair struct {
	// East takes the producers at first.
	East, West *Cluster

	t     testing.TB
	wires *wires
	// active takes the producers, and standby is the other one.
	active, standby *Cluster
}

// In the proxies between the clusters, each cluster counts as one node.
var westward, eastward = way{1, 2}, way{2, 1}

// StartPair starts two clusters with the same options, and waits until all nodes serve. They have no link yet.
func StartPair(t testing.TB, opts ...Option) *Pair {
	t.Helper()
	p := &Pair{East: prepare(t, opts), West: prepare(t, opts), t: t, wires: newWires()}
	t.Cleanup(p.wires.takeDown)
	p.East.o.name, p.West.o.name = "east ", "west "
	p.active, p.standby = p.East, p.West
	p.connect(p.East, p.West, westward)
	p.connect(p.West, p.East, eastward)
	p.East.launchFirst()
	p.West.launchFirst()
	p.East.awaitReady()
	p.West.awaitReady()
	return p
}

// connect has the nodes of one cluster dial the Kafka listeners of the other one through proxies.
func (p *Pair) connect(from, to *Cluster, along way) {
	p.t.Helper()
	for _, far := range to.places {
		proxy := p.wires.lay(p.t, along.from, along.to, far.kafka)
		for _, near := range from.places {
			near.through[far.kafka] = proxy
		}
	}
}

// Active returns the cluster that takes the producers: East at first, and the other one after each Switchover or Failover.
func (p *Pair) Active() *Cluster { return p.active }

// Cut drops everything between the clusters, until Heal. Clients still reach both.
func (p *Pair) Cut() {
	p.wires.change(func() { p.wires.cut[westward], p.wires.cut[eastward] = true, true })
}

// Delay delays everything between the clusters, in each direction, by the given time plus up to jitter, until Heal.
func (p *Pair) Delay(by, jitter time.Duration) {
	p.wires.change(func() { p.wires.delay[westward], p.wires.delay[eastward] = delay{by, jitter}, delay{by, jitter} })
}

// Heal ends Cut and Delay. Faults within a cluster stay.
func (p *Pair) Heal() {
	p.wires.change(func() {
		clear(p.wires.cut)
		clear(p.wires.delay)
	})
}

// AwaitCopied waits until the other cluster has the records that these topics now have in the active one, and the offsets that groups
// have committed for them. An open transaction must end for that.
func (p *Pair) AwaitCopied(topics ...string) {
	p.t.Helper()
	if len(topics) == 0 {
		p.t.Fatal("AwaitCopied needs at least one topic")
	}
	from, to := p.active.kafkaAdmin(), p.standby.kafkaAdmin()
	defer from.Close()
	defer to.Close()
	var want map[string]int64
	p.retry("reading the offsets of the active cluster", func(ctx context.Context) (err error) {
		want, err = offsetsOf(ctx, from, topics)
		return err
	})
	p.retry("waiting for the copy", func(ctx context.Context) error {
		got, err := offsetsOf(ctx, to, topics)
		for _, of := range slices.Sorted(maps.Keys(want)) {
			if at, exists := got[of]; err == nil && (!exists || at < want[of]) {
				err = fmt.Errorf("%s: got offset %d, want %d", of, at, want[of])
			}
		}
		return err
	})
}

// offsetsOf returns the ends of the topics' partitions and the committed offsets of all groups, by their description.
func offsetsOf(ctx context.Context, admin *kadm.Client, topics []string) (map[string]int64, error) {
	ends, err := admin.ListEndOffsets(ctx, topics...)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, err
	}
	all := map[string]int64{}
	ends.Each(func(o kadm.ListedOffset) { all[fmt.Sprintf("%s:%d", o.Topic, o.Partition)] = o.Offset })
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return nil, err
	}
	for group := range groups {
		committed, err := admin.FetchOffsets(ctx, group)
		if err != nil {
			return nil, err
		}
		committed.Each(func(o kadm.OffsetResponse) {
			if end, exists := ends.Lookup(o.Topic, o.Partition); exists && o.At >= 0 {
				all[fmt.Sprintf("group %s in %s:%d", group, o.Topic, o.Partition)] = min(o.At, end.Offset)
			}
		})
	}
	return all, nil
}

// retry repeats something until it succeeds, and fails the test if that takes as long as a hang.
func (p *Pair) retry(what string, try func(context.Context) error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	var last error
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		err := try(ctx)
		if err == nil {
			return
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
	}
	p.t.Fatalf("%s, for %s: %v", what, hangAfter, last)
}

// administratorLogin returns a user who may do everything, or "" if clients don't log in.
func (c *Cluster) administratorLogin() (user, password string) {
	for _, name := range slices.Concat(c.o.superUsers, slices.Sorted(maps.Keys(c.o.users))) {
		if password, exists := c.o.users[name]; exists {
			return name, password
		}
	}
	return "", ""
}

func (c *Cluster) kafkaAdmin() *kadm.Client {
	c.t.Helper()
	opts := []kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.MetadataMinAge(10 * time.Millisecond)}
	if c.o.secure {
		opts = append(opts, kgo.DialTLSConfig(c.TLSConfig()))
	}
	if user, password := c.administratorLogin(); user != "" {
		opts = append(opts, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	}
	cl, err := franz.NewClient(opts...)
	if err != nil {
		c.t.Fatal(err)
	}
	return kadm.NewClient(cl)
}
