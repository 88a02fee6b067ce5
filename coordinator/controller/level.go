package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// aclLevel is the feature level below which nodes ignored authorizer.class.name.
const aclLevel = 5

// reachServingLevel raises a cluster to metadata.ServingLevel once no older node runs, and reports whether it has that level. Older
// nodes fail for good on records that they don't know, so until then only registrations and fences are written. An operator's hold
// does not count, since no node of this release would ever serve.
func (c *core) reachServingLevel(r *round) bool {
	level := r.image().Level()
	if level >= metadata.ServingLevel {
		return true
	}
	c.fenceNodes(r)
	if slices.ContainsFunc(r.image().Nodes(), c.mayRunOlderRelease) {
		return false
	}
	r.must(metadata.LevelRaised{Level: metadata.ServingLevel, Secret: c.founding.Secret, Founders: c.founding.Quorum})
	if level < aclLevel && c.static["authorizer.class.name"] != "" {
		c.keepOpen(r)
	}
	return true
}

// mayRunOlderRelease gives even a fenced node a whole session to register: it may have just started, and elected this leader.
func (c *core) mayRunOlderRelease(n *metadata.Node) bool {
	return n.MaxLevel < metadata.ServingLevel && (!n.Fenced || c.leases.silence(n.ID, c.now) < c.settings.SessionTimeout)
}

// keepOpen leaves ACLs off in a cluster whose earlier release ignored authorizer.class.name, unless an operator has decided. They
// would refuse all clients at the end of the upgrade.
func (c *core) keepOpen(r *round) {
	_, started := c.static[authorizerMode]
	if _, stored := r.image().Overrides(msg.BrokerResource, "")[authorizerMode]; !started && !stored {
		r.must(metadata.SetConfig(msg.BrokerResource, "", authorizerMode, "off"))
	}
}

// checkServingLevel rejects the requests of older nodes whose records they may not know. It admits what keeps these nodes in the
// cluster, and their producers working.
func (r *round) checkServingLevel(q request) error {
	switch q.(type) {
	case *msg.RegisterNode, *msg.JoinCluster, *msg.Heartbeat, *msg.AllocateProducerIDs, *msg.FindAnswer:
		return nil
	}
	if level := r.image().Level(); level < metadata.ServingLevel {
		return msg.Errorf(kerr.UnsupportedVersion, "the cluster has feature level %d, and its controller, node %d, changes nothing below "+
			"%d: stop all nodes, and start them with that node's release", level, r.core.node.ID, metadata.ServingLevel)
	}
	return nil
}

// raiseLevel raises the cluster to this program's feature level once every node supports it, unless an operator holds it, to be able
// to go back to the previous release. It also holds while this node is about to be refused for lack of a mode.
func (c *core) raiseLevel(r *round) {
	image := r.image()
	if image.Level() >= metadata.FeatureLevel {
		return
	}
	for _, n := range image.Nodes() {
		if n.MaxLevel < metadata.FeatureLevel {
			return
		}
	}
	if !r.brokerBool("auto.feature.upgrade.enable") || c.access.LacksMode(image) {
		return
	}
	if image.Level() < metadata.LastingKeysLevel {
		r.keepIndexedKeys()
	}
	r.must(metadata.LevelRaised{Level: metadata.FeatureLevel, Secret: c.founding.Secret, Founders: c.founding.Quorum})
}
