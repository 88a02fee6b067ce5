package auth

import (
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// A restore writes a backup to a topic of its own, the staging topic, and forks the restored topic from it. The right to create
// the restored topic has to be enough for that. So it includes the operations on the staging topic that a restore needs, as
// long as that topic takes the batches of a backup or doesn't exist. A rule that denies them has precedence, as always.

// RestoringSuffix follows the name of the restored topic in that of the staging topic.
const RestoringSuffix = "-restoring"

// neededToRestore has no Read: the right to create a topic shows nobody what another client restores.
var neededToRestore = setOf(msg.CreateOperation, msg.WriteOperation, msg.DeleteOperation, msg.DescribeOperation)

// restoring returns what a client may do to a topic because a restore needs it.
func (a *Authority) restoring(p *policy, c *Client, t msg.ACLResource, name string) operations {
	if t != msg.TopicACLResource || !strings.HasSuffix(name, RestoringSuffix) || !a.stages(name) {
		return 0
	}
	return p.rules.restoring(c, name)
}

// Restores reports whether a fork is the last step of a restore: its source is the staging topic of its target.
func (a *Authority) Restores(source, target string) bool {
	return source == target+RestoringSuffix && a != nil && a.stages(source)
}

// stages reports whether a topic is a staging topic, or could become one.
func (a *Authority) stages(topic string) bool {
	image := a.o.Image()
	_, exists := image.Topic(topic)
	return !exists || image.Overrides(msg.TopicResource, topic)["accept.stored.batches"] == "true"
}

func (r *Rules) restoring(c *Client, staging string) operations {
	const topic, cluster = msg.TopicACLResource, msg.ClusterACLResource
	restored := strings.TrimSuffix(staging, RestoringSuffix)
	if !r.operations(c, topic, restored).has(msg.CreateOperation) &&
		!r.operations(c, cluster, msg.ClusterACLName).has(msg.CreateOperation) {
		return 0
	}
	return neededToRestore &^ grantOf(c, staging, r.subjects[subject{c.Principal, topic}], r.subjects[subject{everybody, topic}]).denied
}

// ExplainStaging is Explain for a staging topic, or for a topic that could become one.
func (r *Rules) ExplainStaging(c *Client, op msg.ACLOperation, staging string) Decision {
	d := r.Explain(c, op, msg.TopicACLResource, staging)
	if d.Allowed || d.ACL != nil || !r.restoring(c, staging).has(op) {
		return d
	}
	if create := r.Explain(c, msg.CreateOperation, msg.TopicACLResource, strings.TrimSuffix(staging, RestoringSuffix)); create.Allowed {
		return create
	}
	return r.Explain(c, msg.CreateOperation, msg.ClusterACLResource, msg.ClusterACLName)
}
