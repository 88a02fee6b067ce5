package brokersim

import (
	"testing"
	"time"
)

func TestOtherNodesKnowOfCorruptionThatCannotBeRepaired(t *testing.T) {
	k := drawKnobs(1, Stream(1, streamCluster))
	k.files, k.skew = true, 0
	c := New(t, Nodes(3), func(o *options) { o.knobs = &k })
	c.CreateTopic(gapTopic, 1, 1)
	awaitLeaders(c, 1)
	post(c, 0, 1000, func(error) {})
	c.Run(time.Second)
	sick := c.Leader(gapTopic, 0)
	c.rotOld(sick)
	c.Run(10 * time.Second)
	for _, n := range c.nodes {
		if got, _ := c.node(1 + sick%3).inside.Monitor().Status(n.id); got.Corrupt != (int(n.id) == sick) || got.Sick != 0 {
			t.Errorf("node %d: got %+v, want only node %d corrupt, and none sick", n.id, got, sick)
		}
	}
}
