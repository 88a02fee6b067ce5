package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// Elections, failover and replication work with clocks that are hours apart. Retention goes by the timestamp of the
// record and not by the clock of a node that is ahead.
func TestClusterWorksWithClocksHoursApart(t *testing.T) {
	long.Test(t)
	t.Parallel()
	// By default, as in Kafka, a leader refuses records that are more than an hour ahead of its own clock.
	c := Start(t, Clocks(0, 5*time.Hour, -7*time.Hour), Set("log.message.timestamp.after.max.ms", "86400000"))
	adm := admin(t, c)
	work := underLoad(t, c, 6, traffic.Light)
	poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	day := "86400000"
	if _, err := adm.CreateTopic(t.Context(), 3, 3, map[string]*string{"retention.ms": &day}, "kept"); err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		r := &kgo.Record{Topic: "kept", Value: fmt.Append(nil, i)}
		if err := adm.raw.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range []msg.NodeID{1, 2, 3} {
		c.Node(id).Kill()
		work.mustContinue(fmt.Sprintf("node %d has left", id))
		c.Node(id).Start()
		poll.Until(t, "all replicas are in sync", func() bool {
			return adm.isReplicated(t, traffic.Topic, 3) && adm.isReplicated(t, "kept", 3)
		})
	}
	var starts kadm.ListedOffsets
	poll.Until(t, "all partitions have leaders", func() bool {
		var err error
		starts, err = adm.ListStartOffsets(t.Context(), "kept")
		return err == nil && starts.Error() == nil
	})
	for p, o := range starts["kept"] {
		if o.Offset != 0 {
			t.Errorf("partition %d begins at %d: records of today are gone that were to be kept for a day", p, o.Offset)
		}
	}
	work.stopAndVerify()
}
