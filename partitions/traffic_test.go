package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

func TestTrafficOfAllNodesAddsUpToThatOfClients(t *testing.T) {
	inVirtualTime(t, 2, func(t *testing.T, c *cluster) {
		c.up(1, 2)
		host := c.nodes[c.leader()].host
		p, _ := host.Partition(clusterPartition)
		b := record.Build([]record.Record{{Key: []byte("a")}, {Key: []byte("b")}, {Key: []byte("c")}}, time.Now())
		if err := appendTo(p, b).Err; err != nil {
			t.Fatal(err)
		}
		if got := host.TakePartitionTraffic(); len(got) != 1 || got[0].ID != clusterPartition || got[0].Keyed != 3 {
			t.Errorf("got %+v, want 3 records with keys in %v", got, clusterPartition)
		}
		for _, consumed := range []bool{true, false, true} {
			read, err := p.View().Read(msg.ReadRequest{MaxBytes: 1 << 20})
			if err != nil {
				t.Fatal(err)
			}
			if consumed {
				read.CountConsumed(read.Bytes, read.Records())
			}
			read.Release()
		}
		for _, want := range []Traffic{{BytesIn: int64(len(b)), RecordsIn: 3, BytesOut: 2 * int64(len(b)), RecordsOut: 6}, {}} {
			var got Traffic
			for _, n := range c.nodes {
				one := n.host.TakeTraffic()[clusterPartition.Topic]
				got.BytesIn, got.RecordsIn, got.BytesOut = got.BytesIn+one.BytesIn, got.RecordsIn+one.RecordsIn, got.BytesOut+one.BytesOut
				got.RecordsOut += one.RecordsOut
			}
			if got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
		if got := host.TakePartitionTraffic(); len(got) != 1 || got[0].RecordsIn != 0 || got[0].RecordsOut != 6 {
			t.Errorf("after the topics' traffic was taken: got %+v, want the partition's 6 records out", got)
		}
	})
}
