package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// registerNode decides RegisterNode.
func (r *round) registerNode(q *msg.RegisterNode) {
	n := &q.Node
	if err := r.checkNode(n.ID, n.Directory); err != nil {
		r.refuse(q, err)
		return
	}
	if level := r.image().Level(); n.MinLevel > level || n.MaxLevel < level {
		r.refuse(q, msg.Errorf(kerr.UnsupportedVersion,
			"registering node %d: it works at feature levels %d to %d and the cluster at %d: start a version of the program that knows "+
				"that level", n.ID, n.MinLevel, n.MaxLevel, level))
		return
	}
	r.core.leases.renew(n.ID, n.Incarnation, r.core.now)
	known, ok := r.image().Node(n.ID)
	if ok && known.Registration.Equal(n) {
		return
	}
	r.grant(q, metadata.NodeRegistered{Registration: *n})
}

// checkNode checks whether a node may join with a data directory. The directory must not belong to a decommissioned
// node, and no other live node may have the same id. Two processes can't use one directory, so a node that returns with
// its own directory need not wait for its old lease to expire.
func (r *round) checkNode(id msg.NodeID, directory string) error {
	if id < 0 || directory == "" {
		return msg.Errorf(kerr.InvalidRequest, "taking in node %d with directory %q: it needs an id that is not negative and a directory",
			id, directory)
	}
	if r.image().Removed(directory) {
		return msg.Errorf(kerr.BrokerIDNotRegistered,
			"taking in node %d: its data directory %s was decommissioned; give the node an empty one", id, directory)
	}
	if n, ok := r.image().Node(id); ok && !n.Fenced && n.Directory != directory {
		return msg.Errorf(kerr.DuplicateBrokerRegistration,
			"taking in node %d with directory %s: a node %d with directory %s is alive; if that is the same node before its directory "+
				"was lost, wait until its lease has run out, else give one of the two another id", id, directory, id, n.Directory)
	}
	return nil
}

func notRegistered(node msg.NodeID) error {
	return msg.Errorf(kerr.BrokerIDNotRegistered, "node %d is not registered: it has to register first", node)
}

func staleIncarnation(node msg.NodeID) error {
	return msg.Errorf(kerr.StaleBrokerEpoch, "node %d was started again since: this incarnation is not the one that is registered", node)
}

// joinCluster decides JoinCluster. The node gets a replica of the metadata log, which is a learner until it is chosen
// as a voter. A node that lost its directory takes its previous place, including its vote, under a new raft id.
func (r *round) joinCluster(q *msg.JoinCluster) {
	if err := r.checkNode(q.Node, q.Directory); err != nil {
		r.refuse(q, err)
		return
	}
	q.ClusterID = r.image().ClusterID()
	for _, f := range r.image().Founders() {
		q.Founders = append(q.Founders, msg.Placed{Node: f.Node, RaftID: f.RaftID})
	}
	old, ok := r.image().QuorumOf(q.Node)
	if ok && old.Directory == q.Directory {
		q.RaftID = old.RaftID
		return
	}
	q.RaftID = r.image().NextRaftID()
	member := metadata.Quorum{Node: q.Node, Directory: q.Directory, RaftID: q.RaftID, Voter: old.Voter}
	quorum := slices.Clone(r.image().Quorum())
	if at := slices.Index(quorum, old); ok {
		quorum[at] = member
	} else {
		quorum = append(quorum, member)
	}
	r.grant(q, metadata.RaftIDsIssued{Next: q.RaftID + 1}, metadata.QuorumChanged{Quorum: quorum})
}

// changeNode decides ChangeNode. It only records the request; leaders.go, moves.go and quorum.go carry it out.
func (r *round) changeNode(q *msg.ChangeNode) {
	n, ok := r.image().Node(q.Node)
	if !ok {
		if q.Change != msg.DecommissionNode || !r.core.dropMember(r, q.Node) {
			r.refuse(q, unregisteredError(r.image(), q.Node))
		}
		return
	}
	var changes []metadata.Record
	switch q.Change {
	case msg.DrainNode:
		if !n.Draining {
			changes = append(changes, metadata.NodeDraining{Node: n.ID, Draining: true})
		}
	case msg.UndrainNode:
		if n.Draining {
			changes = append(changes, metadata.NodeDraining{Node: n.ID})
			r.core.leaders.checkNextRound()
		}
		if n.Leaving {
			changes = append(changes, metadata.NodeLeaving{Node: n.ID})
		}
	case msg.DecommissionNode:
		if err := r.checkLeaving(n); err != nil {
			r.refuse(q, err)
			return
		}
		if !n.Leaving {
			changes = append(changes, metadata.NodeLeaving{Node: n.ID, Leaving: true})
		}
	default:
		r.refuse(q, msg.Errorf(kerr.InvalidRequest, "changing node %d: unknown change %d", n.ID, q.Change))
		return
	}
	r.grant(q, changes...)
}

func unregisteredError(image *metadata.Image, node msg.NodeID) error {
	remedy := ""
	if q, member := image.QuorumOf(node); member && q.Voter {
		remedy = "; it is a voter that has never finished its start, so first start a node with this id, if need be with an empty directory"
	}
	return msg.Errorf(kerr.BrokerIDNotRegistered, "changing node %d: no such node is registered%s", node, remedy)
}

// checkLeaving refuses a decommission that could never finish because fewer nodes would remain than a partition has
// replicas. A partition may be left with fewer if it does without the node already.
func (r *round) checkLeaving(leaving *metadata.Node) error {
	stay := 0
	for _, n := range r.image().Nodes() {
		if !n.Leaving && n.ID != leaving.ID {
			stay++
		}
	}
	if stay == 0 {
		return msg.Errorf(kerr.InvalidRequest, "decommissioning node %d: it is the last one", leaving.ID)
	}
	for _, t := range r.image().Topics() {
		for n, p := range t.Partitions {
			if m := p.Members(); len(m) > stay && r.needsNode(&p, leaving) {
				return msg.Errorf(kerr.InvalidReplicationFactor,
					"decommissioning node %d: partition %d of topic %q has %d replicas and %d nodes would be left to hold them; add a "+
						"node, or move the partition to fewer first", leaving.ID, n, t.Name, len(m), stay)
			}
		}
	}
	return nil
}

// needsNode reports whether a partition's replica on a node has to be replaced before the node can leave. If the node is down, that is
// not so after a recovery without it, nor if all other replicas are lost, too.
func (r *round) needsNode(p *metadata.Partition, n *metadata.Node) bool {
	here := func(at metadata.Replica) bool { return at.Node == n.ID }
	if !slices.ContainsFunc(p.Members(), here) {
		return false
	}
	survives := func(at metadata.Replica) bool { return !here(at) && !r.image().Gone(p, at) }
	return !n.Fenced || !n.Abandoned && slices.ContainsFunc(p.Replicas, here) && slices.ContainsFunc(p.Replicas, survives)
}
