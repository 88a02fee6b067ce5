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
		p, _ := c.nodes[c.leader()].host.Partition(clusterPartition)
		b := record.Build([]record.Record{{Value: []byte("a")}, {Value: []byte("b")}, {Value: []byte("c")}}, time.Now())
		if err := appendTo(p, b).Err; err != nil {
			t.Fatal(err)
		}
		for _, consumed := range []bool{true, false, true} {
			read, err := p.View().Read(msg.ReadRequest{MaxBytes: 1 << 20})
			if err != nil {
				t.Fatal(err)
			}
			if consumed {
				read.CountConsumed(read.Bytes)
			}
			read.Release()
		}
		for _, want := range []Traffic{{BytesIn: int64(len(b)), RecordsIn: 3, BytesOut: 2 * int64(len(b))}, {}} {
			var got Traffic
			for _, n := range c.nodes {
				one := n.host.TakeTraffic()[clusterPartition.Topic]
				got.BytesIn, got.RecordsIn, got.BytesOut = got.BytesIn+one.BytesIn, got.RecordsIn+one.RecordsIn, got.BytesOut+one.BytesOut
			}
			if got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
	})
}
