package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

func TestLoadListsAReplicaOnlyOnceItIsLarge(t *testing.T) {
	inVirtualTime(t, 2, func(t *testing.T, c *cluster) {
		c.up(1, 2)
		host := c.nodes[c.leader()].host
		if load, bytes := host.ReplicaLoads(); len(load.Replicas) > 0 || load.OthersSize != bytes {
			t.Errorf("got %+v, want no replica, and the size %d for others", load, bytes)
		}
		p, _ := host.Partition(clusterPartition)
		b := record.Build([]record.Record{{Value: make([]byte, listedBytes)}}, time.Now())
		if err := appendTo(p, b).Err; err != nil {
			t.Fatal(err)
		}
		host.TakeTraffic()
		load, _ := host.ReplicaLoads()
		if r := load.Replicas; len(r) != 1 || r[0].In != int64(len(b)) || r[0].Size < r[0].In || load.OthersSize != 0 {
			t.Errorf("got %+v, want one replica that has got and holds %d bytes", load, len(b))
		}
	})
}
