package controller

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
)

// Balancing starts when the difference between the fullest and the emptiest node exceeds the first pair of limits, and
// ends when it is within the second pair. Each pair is a divisor of the average number of replicas per node, and a
// minimum in replicas. The gap between the pairs keeps small changes from moving data back and forth.
const (
	unbalancedDivisor, unbalancedMin = 5, 2 // more than a fifth of the average, and more than two
	balancedDivisor, balancedMin     = 50, 1
	// maxLeaderChanges limits the partitions that get a new preferred leader in one check.
	maxLeaderChanges = 100
)

// balanceReplicas moves replicas from full nodes to empty ones while there is room for moves. It reports whether
// balancing has to continue.
func (p *plan) balanceReplicas(balancing bool) bool {
	if len(p.receivers) < 2 {
		return false
	}
	maxDifference := max(unbalancedMin, p.average()/unbalancedDivisor)
	for {
		if balancing {
			maxDifference = max(balancedMin, p.average()/balancedDivisor)
		}
		if !p.hasRoom() {
			return balancing
		}
		if !p.moveOneReplica(maxDifference) {
			return false
		}
		balancing = true
	}
}

// moveOneReplica moves one replica between two nodes whose replica counts differ by more than maxDifference. It takes
// the fullest node that can give one, and the emptiest that can take it; racks may prevent the fullest node from giving
// any. Nodes are compared by their number of replicas, then by bytes.
func (p *plan) moveOneReplica(maxDifference int) bool {
	emptiest := slices.SortedStableFunc(slices.Values(p.receivers), p.byLoad)
	fullest := slices.SortedStableFunc(slices.Values(p.receivers), func(a, b *metadata.Node) int { return p.byLoad(b, a) })
	for _, from := range fullest {
		for _, to := range emptiest {
			if p.replicas[from.ID]-p.replicas[to.ID] <= maxDifference {
				break
			}
			if p.moveReplica(from, to) {
				return true
			}
		}
	}
	return false
}

// average is the average number of replicas on the receivers.
func (p *plan) average() int {
	sum := 0
	for _, n := range p.receivers {
		sum += p.replicas[n.ID]
	}
	return sum / len(p.receivers)
}

func (p *plan) byLoad(a, b *metadata.Node) int {
	return cmp.Or(cmp.Compare(p.replicas[a.ID], p.replicas[b.ID]), cmp.Compare(p.bytes[a.ID], p.bytes[b.ID]))
}

// moveReplica moves one replica from one node to another. It picks the topic that is most uneven between the two, and a
// replica that is the preferred leader if the first node is preferred more often than the second. It returns false if
// no replica may be moved.
func (p *plan) moveReplica(from, to *metadata.Node) bool {
	wantFirst := p.preferred[from.ID] > p.preferred[to.ID]
	var best struct {
		topic  *metadata.Topic
		number int
		at     int
		worth  int
	}
	for _, t := range p.image.Topics() {
		worth := 2 * (replicasOn(t, from.ID) - replicasOn(t, to.ID))
		if best.topic != nil && worth+1 <= best.worth {
			continue // none of its partitions can be a better choice
		}
		racks := p.leaderRacks(t)
		for n := range t.Partitions {
			at, ok := p.canMoveReplica(t, n, from, to, racks)
			own := worth
			if (at == 0) == wantFirst {
				own++
			}
			if ok && (best.topic == nil || own > best.worth) {
				best.topic, best.number, best.at, best.worth = t, n, at, own
			}
		}
	}
	if best.topic == nil {
		return false
	}
	target := slices.Clone(best.topic.Partitions[best.number].Replicas)
	target[best.at] = p.replicaOf(&best.topic.Partitions[best.number], to)
	p.addMove(best.topic, best.number, target)
	return true
}

func replicasOn(t *metadata.Topic, node msg.NodeID) int {
	count := 0
	for i := range t.Partitions {
		if replicaOn(t.Partitions[i].Members(), node) >= 0 {
			count++
		}
	}
	return count
}

func replicaOn(replicas []metadata.Replica, node msg.NodeID) int {
	return slices.IndexFunc(replicas, func(r metadata.Replica) bool { return r.Node == node })
}

// canMoveReplica reports whether a partition can move a replica from one node to another, and returns that replica's
// index. The partition must not be moving or due to grow, all of its replicas must be alive, and it must not end up in
// fewer racks, or without a replica in its best rack for leaders.
func (p *plan) canMoveReplica(t *metadata.Topic, number int, from, to *metadata.Node, racks configs.Racks) (at int, ok bool) {
	part := &t.Partitions[number]
	at = replicaOn(part.Replicas, from.ID)
	if at < 0 || part.Moving() || replicaOn(part.Replicas, to.ID) >= 0 ||
		p.taken[msg.TopicPartition{Topic: t.ID, Partition: int32(number)}] {
		return at, false
	}
	if len(part.Replicas) < p.wanted(t) || slices.ContainsFunc(part.Replicas, func(r metadata.Replica) bool { return !p.isAlive(r) }) {
		return at, false
	}
	after := slices.Clone(part.Replicas)
	after[at].Node = to.ID
	return at, p.countRacks(after) >= p.countRacks(part.Replicas) &&
		bestRank(p.image, after, racks) <= bestRank(p.image, part.Replicas, racks)
}

// spreadLeaders changes the preferred leader of partitions where one replica's node is preferred much more often than
// another's. It does so only for topics without an explicit replication factor or pinned leaders, so that an
// operator's layout stays as it is.
func (p *plan) spreadLeaders() {
	average := 0
	for _, n := range p.receivers {
		average += p.preferred[n.ID]
	}
	slack := max(1, average/max(1, len(p.receivers))/10)
	for _, t := range p.image.Topics() {
		if len(p.leaderRacks(t)) > 0 {
			continue
		}
		for n := range t.Partitions {
			if !t.AutoFactor || len(p.moved) >= maxLeaderChanges {
				break
			}
			p.spreadLeader(t, n, slack)
		}
	}
}

func (p *plan) spreadLeader(t *metadata.Topic, number, slack int) {
	part := &t.Partitions[number]
	if part.Moving() || p.taken[msg.TopicPartition{Topic: t.ID, Partition: int32(number)}] {
		return
	}
	fewest := 0
	for i, r := range part.Replicas {
		isReceiver := slices.ContainsFunc(p.receivers, func(n *metadata.Node) bool { return n.ID == r.Node })
		if isReceiver && p.preferred[r.Node] < p.preferred[part.Replicas[fewest].Node] {
			fewest = i
		}
	}
	if p.preferred[part.Replicas[0].Node]-p.preferred[part.Replicas[fewest].Node] <= slack {
		return
	}
	order := slices.Clone(part.Replicas)
	order[0], order[fewest] = order[fewest], order[0]
	p.count(part.Replicas, -1)
	p.count(order, 1)
	p.moved = append(p.moved, metadata.PartitionMoved{Topic: t.ID, Number: int32(number), Replicas: order})
}

// balanceCluster decides BalanceCluster.
func (c *core) balanceCluster(r *round, q *msg.BalanceCluster) {
	c.moves.balancing, c.moves.checkedImage, c.moves.checkedAt = true, nil, c.now.Add(-minCheckInterval)
	c.planMoves(r)
	c.leaders.checkNextRound(c.now)
	q.Leaders = c.balanceLeaders(r)
	q.Moves = newLayout(r.image(), &c.leases).moving
}
