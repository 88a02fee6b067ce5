package controller

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// newSmallCluster has nodes with room for 32 replicas of replicated partitions.
func newSmallCluster(t *testing.T) boundedCluster {
	c := newBoundedCluster(t)
	c.core.memory = 2 * 32 * configs.ReplicaMemory(3)
	return c
}

func checkingMemory() request { return altering(msg.BrokerResource, "", configs.MemoryCheck+"=true") }

func TestReplicasBeyondMemoryCauseAWarningUnlessTheCheckIsOn(t *testing.T) {
	c := newSmallCluster(t)
	fits, exceeds := creating("a", 32, 3), creating("b", 1, 3)
	c.core.enqueue(fits)
	c.core.enqueue(exceeds)
	c.core.decide()
	const want = "with topic b, the replicas of node 1 need about 2 MiB, and it has 1 of its 2 MiB for them"
	if logged := c.core.out.overcommitted; fits.Warning != "" || !strings.HasPrefix(exceeds.Warning, want) || logged != exceeds.Warning {
		t.Errorf("got the warnings %q and %q, and %q in the log, want none, and twice %q", fits.Warning, exceeds.Warning, logged, want)
	}
	c.commitRound()
	c.expect("", checkingMemory())
	c.expect(configs.MemoryCheck, creating("c", 1, 1))
	c.expect(configs.MemoryCheck, widening("b", 2))
	c.expect("", altering(msg.TopicResource, "a", "retention.ms=5"))
	c.expect("", moving("b", 1, 2))
	c.expect("", moving("b", 2, 3))
	c.expect(configs.MemoryCheck, moving("b", 1, 2, 3))
	c.expect("", deleting("a"))
	c.expect("", widening("b", 32))
}

func TestRaisedReplicationFactorCountsBeforeItsReplicasExist(t *testing.T) {
	c := newSmallCluster(t)
	c.decide(checkingMemory(), creating("a", 18, 1), creating("b", 18, 1))
	raise := func(topic string) request { return &msg.SetReplicationFactor{Topic: topic, Factor: 3} }
	if errs := c.decide(raise("a"), raise("b")); errs[0] != nil || !errors.Is(errs[1], kerr.PolicyViolation) {
		t.Errorf("raising two factors at once: got %v, want only the first accepted", errs)
	}
	c.expect("with topic b", raise("b"))
	c.expect("", &msg.SetReplicationFactor{Topic: "a", Factor: 1})
	c.expect("", raise("b"))
}

func TestEachNodeIsJudgedByTheMemoryThatItReports(t *testing.T) {
	c := newSmallCluster(t)
	c.expect("", checkingMemory())
	c.core.heartbeat(&msg.Heartbeat{Node: 3, Memory: c.core.memory / 2})
	c.expect("node 3", creating("a", 17, 3))
	c.expect("", creating("a", 16, 3))
	elsewhere := creating("b", -1, -1)
	elsewhere.Topics[0].Assignment = [][]msg.NodeID{{1, 2}}
	c.expect("", elsewhere)
}
