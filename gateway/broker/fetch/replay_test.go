package fetch

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

func TestReplayStaysWithinTheLogAndNeedsNoBudget(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		check := func(from int64, want string) {
			t.Helper()
			result, _ := begin(r, nil, NewReplay("t", topicID, from))
			if got := describe(<-result); got != want {
				t.Errorf("from offset %d: got %s, want %s", from, got, want)
			}
		}
		for _, attributes := range []byte{0, 0, 0x10, 0x30} {
			c.append(1, attributes)
		}
		c.change(func() {
			c.start, c.aborted = 1, []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 2, LastOffset: 3}}
		})
		check(0, "1 [1] 4")
		check(9, "4 [] 4")

		all := c.nodes[1].o.Memory.For(ann.Principal)
		defer all.Release()
		if !all.GrowAtOnce(2 << 20) {
			t.Fatal("a client can't take all memory")
		}
		c.change(func() { c.frame = 2 << 20 })
		check(1, "1 [1] 4")

		c.change(func() { c.lostEnd = msg.Errorf(kerr.KafkaStorageError, "the end is lost") })
		check(1, "KAFKA_STORAGE_ERROR")
	})
}

func TestReplaySkipsDeletedRecordsButNotUnreadableOnes(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		c.append(1, 0)
		for empty, want := range map[*emptyRead]string{
			{}: "KAFKA_STORAGE_ERROR", {err: msg.ErrNotReadable}: "KAFKA_STORAGE_ERROR", {gapEnd: 1}: "0 [] 1", nil: "0 [0] 1",
		} {
			c.change(func() { c.empty = empty })
			result, _ := begin(r, nil, NewReplay("t", topicID, 0))
			if got := describe(<-result); got != want {
				t.Errorf("after the read %+v: got %s, want %s", empty, got, want)
			}
		}
	})
}
