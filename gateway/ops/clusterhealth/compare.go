package clusterhealth

import (
	"slices"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Compare judges every node and replica of the metadata. A healthy partition costs no allocation.
func (o *Observer) Compare() *Judgement {
	j := &Judgement{}
	var pairs []pair
	for _, n := range o.Image.Nodes() {
		o.compareNode(j, n)
		pairs = slices.Concat(pairs, o.compareDefects(j, n.ID), o.compareLinks(n.ID))
	}
	j.addPairs(pairs)
	for at, e := range j.entries {
		if at.cause == FaultyLink { // two nodes survive no restart anyway
			e.blocks = len(o.Image.Nodes()) > 2
		}
	}
	o.compareMetadataLog(j)
	for _, t := range o.Image.Topics() {
		known := 0
		minISR := func() int { // resolving configs is slow, and only a partition that lacks replicas needs it
			if known == 0 {
				known = o.MinISR(t.Name)
			}
			return known
		}
		for i := range t.Partitions {
			o.comparePartition(j, t, int32(i), minISR)
		}
	}
	return j
}

func (o *Observer) compareNode(j *Judgement, n *metadata.Node) {
	status, heard := o.Status(n.ID)
	switch {
	case n.Fenced || !o.reaches(n.ID):
		j.entry(NodeDown, n.ID).tooOld = n.MaxLevel < o.Image.Level()
	case status.Stopping: // it may serve clients for seconds more, but can't stand in for another node
		j.entry(NodeDown, n.ID).stopping = true
	case !heard:
		j.AddNode(NodeUnheard, n.ID)
	}
	j.AddHealth(n.ID, status.Sick.Causes(), status.ClockUnconfirmed, status.Corrupt)
	if len(o.Image.Nodes()) == 1 { // it stands in for no other node, and a restart may be what gives it a larger disk
		for _, cause := range status.Sick.Causes() {
			j.entry(Cause(cause), n.ID).blocks = false
		}
	}
}

// compareDefects adds the defects of a node, except that it returns those with other nodes.
func (o *Observer) compareDefects(j *Judgement, node msg.NodeID) (pairs []pair) {
	status, _ := o.Status(node)
	named := status.NamedDefects.Names()
	for _, name := range named {
		if cause := Cause(name); cause.rank() < 0 {
			j.entry(cause, node).kind = laterDefect(cause)
		}
	}
	for _, k := range kinds {
		reported := status.Defects&k.bit != 0 || slices.Contains(named, string(k.cause))
		if !reported || k.onlyIf != nil && !k.onlyIf(o, node) {
			continue
		}
		peers := status.DefectPeers.Of(k.bit)
		if len(peers) == 0 {
			j.AddNode(k.cause, node)
		}
		for _, peer := range peers {
			pairs = append(pairs, pair{k.cause, node, peer})
		}
	}
	return pairs
}

// compareLinks returns a node's links whose ends are no majority without a third node. The faulty links of a node whose whole network is
// broken are left out, as its sickness names them.
func (o *Observer) compareLinks(node msg.NodeID) (pairs []pair) {
	broken := func(id msg.NodeID) bool {
		s, _ := o.Status(id)
		return s.Sick&msg.BrokenNetwork != 0
	}
	for _, to := range o.Image.Nodes() {
		if o.Path(node, to.ID) == msg.PathFaulty && !broken(node) && !broken(to.ID) {
			pairs = append(pairs, pair{FaultyLink, node, to.ID})
		}
		if to.ID > node && o.reaches(node) && o.reaches(to.ID) && (o.Unlinked(node, to.ID) || o.Unlinked(to.ID, node)) {
			pairs = append(pairs, pair{RelayedLink, node, to.ID})
		}
	}
	return pairs
}

func (o *Observer) hasTieredReplica(node msg.NodeID) bool {
	there := func(p metadata.Partition) bool {
		return slices.ContainsFunc(p.Members(), func(r metadata.Replica) bool { return r.Node == node })
	}
	return slices.ContainsFunc(o.Image.Topics(), func(t *metadata.Topic) bool {
		return configs.Tiered(o.Image.Overrides(msg.TopicResource, t.Name)) && slices.ContainsFunc(t.Partitions, there)
	})
}

func (o *Observer) compareMetadataLog(j *Judgement) {
	s := o.look(msg.TopicPartition{Topic: msg.MetadataTopicID})
	leader, short := o.leader(s), false
	if leader == msg.NoNode {
		j.AddNode(NoController, msg.NoNode)
	}
	for _, m := range o.MetadataMembers {
		if _, registered := o.Image.Node(m.Node); !registered && !m.Learner { // a founder that has never finished its start
			j.AddNode(NodeDown, m.Node)
		}
		lost := o.LostVote(m.Node)
		behind := leader != msg.NoNode && m.Node != leader && !(o.reaches(m.Node) && slices.Contains(s.announced.InSync, m.Node))
		if !m.Learner && (lost || behind) {
			j.entry(MetadataOutOfSync, m.Node).blocks, short = lost, true
		}
	}
	if short && leader == o.Node {
		j.LedUnderReplicated++
	}
}

func (o *Observer) comparePartition(j *Judgement, t *metadata.Topic, number int32, minISR func() int) {
	p, s := &t.Partitions[number], o.look(msg.TopicPartition{Topic: t.ID, Partition: number})
	required, leader := o.required(p), o.leader(s)
	if o.Image.GoneFrom(p, leader) { // its announcement is from before the loss
		leader = msg.NoNode
	}
	// A partition with one replica is unavailable during the restart of its node anyway, and no other restart affects it.
	replicated := len(required) > 1
	switch {
	case leader == msg.NoNode && o.Image.Lost(p): // a replica that an unfinished move has added may still lead
		j.AddPartition(LostPartitions, msg.NoNode, t.Name, number, replicated)
		return
	case leader == msg.NoNode:
		j.AddPartition(NoLeader, msg.NoNode, t.Name, number, replicated)
		return
	}
	short := false
	for _, r := range required {
		if !replicated || o.inSync(s, p, r) || o.movedAway(s, p, r) {
			continue
		}
		j.AddPartition(OutOfSync, r.Node, t.Name, number, true)
		short = short || slices.Contains(p.Replicas, r)
	}
	if short && leader == o.Node {
		j.LedUnderReplicated++
	}
	inSync := max(len(s.announced.InSync), 1) // it includes the replicas that a move has added so far
	if inSync < len(p.Members()) && inSync < minISR() {
		j.AddPartition(UnderMinISR, msg.NoNode, t.Name, number, false)
		if leader == o.Node {
			j.LedUnderMinISR++
		}
	}
}
