package cluster

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestOverviewNamesTheRackThatHasTheMajority(t *testing.T) {
	long.Test(t)
	t.Parallel()
	adm := admin(t, Start(t, Racks("a", "a", "b")))
	if _, err := adm.CreateTopic(t.Context(), 1, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the topic and the metadata log depend on rack a alone", func() bool {
		seen, err := overview.Collect(t.Context(), adm.raw, 10*time.Second)
		return err == nil && fmt.Sprint(seen.RackRisks) == "[{a [orders] true}]"
	})
}

func TestMetricsShowTheBytesThatCrossRacks(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const size = 500_000
	c := Start(t, Racks("a", "a", "b"))
	adm := admin(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
	if _, err := adm.CreateTopic(t.Context(), 1, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := adm.raw.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	adm.awaitCopies(t, "orders", 3)
	sent := func(from, to msg.NodeID, rack string, crosses bool) int64 {
		return Figure(t, c.Node(from).HTTP, fmt.Sprintf(`troupe_link_sent_bytes_total{cross_rack="%v",peer="%d",peer_rack=%q}`, crosses, to, rack))
	}
	within := sent(1, 2, "a", false) + sent(2, 1, "a", false)
	across := sent(1, 3, "b", true) + sent(2, 3, "b", true) + sent(3, 1, "a", true) + sent(3, 2, "a", true)
	if across < size || within+across < 2*size {
		t.Errorf("got %d bytes across racks and %d within one, want at least %d across and %d in all", across, within, size, 2*size)
	}
}

func TestPinnedLeadersFollowTheirRacks(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Racks("a", "b", "c"))
	adm := admin(t, c)
	if _, err := adm.CreateTopic(t.Context(), 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	ledBy := func(id msg.NodeID) func() bool {
		return func() bool {
			return adm.leaderOf(t, "orders", 0) == id && adm.leaderOf(t, "orders", 1) == id && adm.leaderOf(t, "orders", 2) == id
		}
	}
	poll.Until(t, "the topic is pinned", func() bool {
		altered, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "leader.racks", Value: new("b,c")}}, "orders")
		return err == nil && altered[0].Err == nil
	})
	poll.Until(t, "the first rack leads", ledBy(2))
	poll.Until(t, "a preferred leader election finds nothing to do", func() bool {
		elected, err := adm.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"orders": {0: {}, 1: {}, 2: {}}})
		for _, p := range elected["orders"] {
			if !errors.Is(p.Err, kerr.ElectionNotNeeded) {
				return false
			}
		}
		return err == nil && len(elected["orders"]) == 3
	})
	c.Node(2).Kill()
	poll.Until(t, "the second rack leads", ledBy(3))
	c.Node(2).Start()
	poll.Until(t, "the first rack leads again", ledBy(2))
}
