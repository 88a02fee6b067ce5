package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// offlineDirs are the data directories that a node reports as failed.
func (o operator) offlineDirs(t testing.TB, n *Node) (failed []string) {
	t.Helper()
	dirs, err := o.DescribeBrokerLogDirs(t.Context(), n.ID, nil)
	if err != nil {
		t.Fatal(err)
	}
	dirs.EachError(func(d kadm.DescribedLogDir) { failed = append(failed, d.Dir) })
	return failed
}

// on are the partitions of a topic that a node has in one of its data directories.
func (o operator) on(t testing.TB, n *Node, dir, topic string) (partitions []int32) {
	t.Helper()
	dirs, err := o.DescribeBrokerLogDirs(t.Context(), n.ID, nil)
	if err != nil {
		t.Fatal(err)
	}
	dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
		if p.Dir == dir && p.Topic == topic {
			partitions = append(partitions, p.Partition)
		}
	})
	return partitions
}

// producer writes numbered records to the partitions of a topic in turn, until it is stopped.
type producer struct {
	acked []string
	stop  func()
}

func produce(t *testing.T, c *Cluster, topic string, partitions int) *producer {
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithCancel(t.Context())
	p := &producer{}
	var done sync.WaitGroup
	done.Go(func() {
		defer cl.Close()
		for i := 0; ctx.Err() == nil; i++ {
			r := &kgo.Record{Partition: int32(i % partitions), Value: fmt.Append(nil, i)}
			if err := cl.ProduceSync(context.Background(), r).FirstErr(); err != nil {
				t.Errorf("record %d: %v", i, err)
				return
			}
			p.acked = append(p.acked, string(r.Value))
		}
	})
	p.stop = func() { end(); done.Wait() }
	return p
}

// One of a node's two disks fails under load, and is then replaced by an empty one.
func TestFailedDiskIsReplaced(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const partitions = 4
	c := Start(t, Nodes(3), Room(0), Disks(2))
	adm := admin(t, c)
	if _, err := adm.CreateTopic(t.Context(), partitions, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, "orders", 3) })
	p := produce(t, c, "orders", partitions)
	n := c.Node(1)
	lost := adm.on(t, n, n.Disks[1], "orders")
	if len(lost) != partitions/2 {
		t.Fatalf("the partitions %v are on the second disk, want half of %d", lost, partitions)
	}
	n.BreakOneDisk(n.Disks[1])
	poll.Until(t, "the disk has failed", func() bool { return slices.Equal(adm.offlineDirs(t, n), n.Disks[1:]) })
	poll.Until(t, "other nodes lead its partitions", func() bool {
		led := 0
		for number, p := range adm.partitions(t, "orders") {
			if slices.Contains(lost, number) && p.Leader > 0 && p.Leader != n.ID {
				led++
			}
		}
		return led == len(lost)
	})
	n.Kill()
	n.ReplaceDisks(n.Disks[1])
	n.Start()
	poll.Until(t, "the empty disk holds it all", func() bool { return adm.isReplicated(t, "orders", 3) })
	c.Node(2).Kill() // now the replicas on the replaced disk count
	p.stop()
	got := consume(t, c, "orders", len(p.acked))
	for _, value := range p.acked {
		if !slices.Contains(got, value) {
			t.Errorf("record %s was acknowledged, and is lost", value)
		}
	}
	if failed := adm.offlineDirs(t, n); len(failed) > 0 {
		t.Errorf("the data directories %s are still reported as failed", strings.Join(failed, ", "))
	}
}

// A node is started without one of its disks, as when that is not mounted. The only replica of a partition is there: it is not replaced by
// an empty one, and is back with the disk.
func TestOnlyReplicaWaitsForItsDisk(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(1), Room(0), Disks(2))
	adm := admin(t, c)
	n := c.Node(1)
	adm.create(t, "orders", 1, nil)
	if err := produceOne(t, c, "orders", "one"); err != nil { // a partition has no disk before its first record
		t.Fatal(err)
	}
	adm.create(t, "other", 1, nil)
	if at := adm.on(t, n, n.Disks[1], "orders"); len(at) != 1 {
		t.Fatal("the first topic is not on the second disk")
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	n.spec.OtherDirs = nil
	n.Start()
	if err := produceOne(t, c, "other", "still here"); err != nil {
		t.Errorf("a partition on the disk that is there: %v", err)
	}
	if p := adm.partitions(t, "orders")[0]; p.Leader >= 0 {
		t.Errorf("the partition on the missing disk is led by node %d", p.Leader)
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	n.spec.OtherDirs = n.Disks[1:]
	n.Start()
	if got := consume(t, c, "orders", 1); !slices.Equal(got, []string{"one"}) {
		t.Errorf("with the disk, the topic holds %v", got)
	}
}

// The disk with the only replica of a partition is lost for good. An operator lets the partition begin again.
func TestPartitionBeginsAgainWithoutItsDisk(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(1), Room(0), Disks(2))
	adm := admin(t, c)
	n := c.Node(1)
	adm.create(t, "orders", 1, nil)
	if err := produceOne(t, c, "orders", "lost"); err != nil {
		t.Fatal(err)
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	n.ReplaceDisks(n.Disks[1])
	n.Start()
	if err := adm.recover(t, n, "orders", n.ID); err != nil {
		t.Fatal(err)
	}
	if err := produceOne(t, c, "orders", "again"); err != nil {
		t.Fatal(err)
	}
	n.Kill()
	n.Start()
	if got := consume(t, c, "orders", 1); !slices.Equal(got, []string{"again"}) {
		t.Errorf("the topic holds %v, want what was written since the recovery", got)
	}
}
