package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// terms checks that a replica that reaches none of the other voters begins no term. It could not win the election, and
// its higher term would depose the others' leader when it reconnects.
type terms struct{ cluster *Cluster }

// aloneFor is how long a node must have received nothing before it can have no reason left to campaign.
const aloneFor = 2 * deadAfter

// saw compares the state that a replica has published with its previous one.
func (k terms) saw(n *node, id msg.TopicPartition, before, now msg.View) {
	if before == nil || before.State().Err != nil || now.State().Err != nil || now.State().Epoch <= before.State().Epoch ||
		k.cluster.network.silence(n) < aloneFor {
		return
	}
	if max(n.disk.blockedUntil, n.resumedAt)+aloneFor > k.cluster.Now() { // an actor that was stuck or paused handles old messages
		return
	}
	others := func(m msg.Member) bool { return !m.Learner && m.Node != n.id }
	if slices.ContainsFunc(now.Members(), others) {
		k.cluster.violated("terms", "node %d has heard nobody for %v, and has begun term %d of partition %s", n.id,
			k.cluster.network.silence(n).Round(time.Millisecond), now.State().Epoch, id)
	}
}

// silence returns for how long a node has received nothing from any other.
func (n *network) silence(of *node) time.Duration {
	heard := time.Duration(0)
	for _, p := range n.pairs {
		for _, e := range p.ends {
			if e.node == of {
				heard = max(heard, e.heard)
			}
		}
	}
	return n.cluster.Now() - heard
}
