package node

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/health"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// Serves returns the reason if clients should not be sent to this node, otherwise nil. It does not depend on any partition: one
// without a leader would make all of its nodes fail at once, although they serve the others.
func (n *Node) Serves() error {
	if reason := n.member.displaced.Load(); reason != nil {
		return *reason
	}
	if n.lifetime.stopping.Load() {
		return errors.New("the node is stopping")
	}
	if n.member.removed.Load() {
		return n.decommissionedError()
	}
	if !n.startup.isUpToDate() {
		if reason := n.startup.waitReason.Load(); reason != nil && *reason != nil {
			return *reason
		}
		return n.metadataWaitReason()
	}
	if err := n.restoreWaitReason(); err != nil {
		return err
	}
	if err := n.authority.Stale(); err != nil {
		return err
	}
	if self, ok := n.image.Load().Node(n.o.ID); ok && self.Fenced {
		return errors.New("the cluster does not hear from this node and has fenced it: clients are directed to other nodes")
	}
	if n.o.Users != nil && n.stage() < usersAdded {
		return errors.New("the node is starting, and the cluster may have no users yet")
	}
	if n.o.NATS != "" && n.o.natsLogin() != LoginOff && n.gateways.logins.Load() == nil {
		return errors.New("the node is starting, and has not opened its NATS listener yet")
	}
	return nil
}

// Ready returns the reason if the node does not serve everything that it should, otherwise nil.
func (n *Node) Ready() error {
	if err := n.Serves(); err != nil {
		return err
	}
	return n.healthAfterElections().Err()
}

// InSync returns the reason if the node is not ready, or if one of its replicas is not in sync, as far as it has heard from their
// leaders. Otherwise another node can be stopped without making a partition wait for this one.
func (n *Node) InSync() error {
	if err := n.Ready(); err != nil {
		return err
	}
	if n.fallsBehind(n.o.ID) && len(n.image.Load().Nodes()) > 1 { // its idle replicas remain in the ISR
		return fmt.Errorf("node %d is sick (%s), so its replicas can't stand in for others", n.o.ID, n.health.Status().Sick)
	}
	return n.health.CheckReplicas(nil)
}

// CaughtUp is InSync without the partitions that have found no leader since the start. These are unavailable whichever node is
// stopped next, and may stay so for as long as another node is down.
func (n *Node) CaughtUp() error {
	if err := n.Serves(); err != nil {
		return err
	}
	if n.stage() < leadersAwaited {
		return errors.New("the node is starting, and waits for its partitions to have leaders")
	}
	// The start does not wait for the leaders of replicas that are missing here, whose announcements may still be on their way.
	overdue := !n.o.Clock.Now().Before(n.startup.leadersDue)
	return n.health.CheckReplicas(func(id msg.TopicPartition, p *metadata.Partition) bool {
		return (overdue || len(p.Members()) == 1) && n.health.IsLeaderless(id)
	})
}

// Linked returns the reason if another node runs but has no link to this one, so that stopping the node that relays their traffic could
// cost partitions their majority. It returns nil from maxWait after the end of the start on, as the link may never come up.
//
// The links between other nodes don't count: the node that relays must become ready, or a cluster might start without any ready node.
func (n *Node) Linked(maxWait time.Duration) error {
	if n.stage() < leadersAwaited {
		return errors.New("the node is starting")
	}
	left := maxWait - n.o.Clock.Now().Sub(n.startup.ended)
	if left <= 0 || n.network.relay == nil {
		return nil
	}
	if err := n.health.CheckLinksReported(); err != nil {
		return err
	}
	for _, peer := range n.network.relay.Indirect() {
		if hasNode(n.image.Load(), peer) {
			return fmt.Errorf("node %d has no link to node %d, which runs: check the route and the firewall between their peer ports, "+
				"and --peer-advertise; this probe waits %s longer for the link", n.o.ID, peer, left.Round(time.Second))
		}
	}
	return nil
}

// ClusterInSync returns the reason if restarting a node could make a partition wait for another one: the first of the
// cluster's faults that blocks a restart. Unless nodeLimit is 0, more nodes than that are a reason, too.
func (n *Node) ClusterInSync(nodeLimit int) error {
	if err := n.Serves(); err != nil {
		return err
	}
	if nodes := len(n.image.Load().Nodes()); nodeLimit > 0 && nodes > nodeLimit {
		return fmt.Errorf("the cluster has %d nodes, want at most %d: decommission the others first", nodes, nodeLimit)
	}
	unreported, fault := n.health.CheckLinksReported(), n.health.BlockingFault()
	electing := fault != nil && (fault.Cause == clusterhealth.NoLeader || fault.Cause == clusterhealth.NoController)
	if electing && n.sleep(n.lifetime.running, readyGracePeriod) == nil {
		unreported, fault = n.health.CheckLinksReported(), n.health.BlockingFault()
	}
	if fault != nil {
		return errors.New(fault.Text)
	}
	return unreported
}

// stopWarnings returns nil while the node does not know what should exist.
func (n *Node) stopWarnings(node msg.NodeID, sees func(topic string) bool) []string {
	if n.stage() < actorsStarted || !n.startup.isUpToDate() {
		return nil
	}
	o := n.health.Observe()
	if node == msg.NoNode { // the check of the whole cluster
		return append(o.StopWarnings(node, sees), o.AddressWarnings()...)
	}
	return o.StopWarnings(node, sees)
}

// Short elections and leadership transfers don't make the node unready: Ready waits for readyGracePeriod and checks
// every readyPollInterval.
const (
	readyGracePeriod  = 500 * time.Millisecond
	readyPollInterval = 20 * time.Millisecond
)

// healthAfterElections returns the node's health after current elections have ended, if they end soon.
func (n *Node) healthAfterElections() health.Summary {
	for until := n.o.Clock.Now().Add(readyGracePeriod); ; {
		h := n.health.Partitions()
		if h.Leaderless == 0 || n.o.Clock.Now().After(until) || n.sleep(n.lifetime.running, readyPollInterval) != nil {
			return h
		}
	}
}

// metadataWaitReason returns the reason why the image is not up to date yet.
func (n *Node) metadataWaitReason() error {
	if n.stage() < actorsStarted || n.network.links == nil { // a simulation has links of its own
		return errors.New("the node is starting")
	}
	leader, known := n.actors.host.Leadership(metadataPartition)
	if known && leader.Leader != msg.NoNode {
		return fmt.Errorf("the cluster's metadata is not applied yet; node %d leads its log", leader.Leader)
	}
	up := 0
	peers := n.network.links.Peers()
	for _, p := range peers {
		if p.Up {
			up++
		}
	}
	return fmt.Errorf("the cluster's metadata log has no leader yet, as that needs a majority of its voters; %d of %d other nodes "+
		"are linked", up, len(peers))
}

// faults returns those of the whole cluster, or nil while the node does not know what should exist.
func (n *Node) faults(sees func(topic string) bool) []clusterhealth.Fault {
	if n.stage() < actorsStarted || !n.startup.isUpToDate() {
		return nil
	}
	return n.health.Observe().Compare().Faults(sees)
}

// Limitations lists what operators should know of a node that is ready: data directories that have failed, the partitions
// that were there, and listeners that are open to everyone.
func (n *Node) Limitations() []string {
	if n.stage() < actorsStarted {
		return nil
	}
	var all []string
	for _, d := range n.directories.Status() {
		if d.Err != nil {
			all = append(all, fmt.Sprintf("data directory %s is offline: %v", d.Path, d.Err))
		}
	}
	if h := n.health.Partitions(); h.Offline > 0 {
		all = append(all, fmt.Sprintf("%d of %d partitions are offline on this node, as their data directory has failed or is missing",
			h.Offline, h.Hosted))
	}
	if sick := n.health.Status().Sick; sick != 0 {
		all = append(all, "the node is sick: "+sick.String())
	}
	if n.authority.UnsecuredTokens() {
		all = append(all, "anybody can authenticate as any user: unsigned tokens are accepted (sasl.oauthbearer.unsecured.tokens)")
	}
	return append(all, n.openListeners()...)
}
