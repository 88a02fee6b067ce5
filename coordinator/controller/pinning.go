package controller

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// pinning is what the controller remembers about topics whose leaders are pinned to racks. Raft elects whichever replica it can, so
// the controller moves a leader afterwards.
type pinning struct {
	checkedAt time.Time
	// topics are the pinned ones of image.
	image  *metadata.Image
	topics []pinnedTopic
	// misplaced holds since when each partition could have had its leader in a better rack.
	misplaced map[msg.TopicPartition]time.Time
}

// pinRequest is the last transfer to a better or the preferred leader of a partition. A node can be in sync and yet not keep a
// leadership: it drops out, its leaders resign, or as a standby it gives it away. So the delay doubles with each relapse.
type pinRequest struct {
	// A restart of the node ends the doubling.
	to          msg.NodeID
	incarnation string
	// at is when the partition has last waited for that node.
	at    time.Time
	delay time.Duration
}

// expired also leaves time for the delays of other controllers that the metadata log may pass through.
func (q pinRequest) expired(now time.Time) bool {
	return now.Sub(q.at) > max(6*q.delay, msg.RelapseWithin)
}

type pinnedTopic struct {
	*metadata.Topic
	racks configs.Racks
}

const (
	// pinInterval is the interval between checks of pinned leaders.
	pinInterval = time.Second
	// pinDelay is how long a leader stays misplaced. A stopping node must not get its leaderships back. Leaders reject that transfer once
	// it has reported its stop. One whose report is lost is fenced within two seconds.
	pinDelay    = 3 * time.Second
	maxPinDelay = 5 * time.Minute
)

// leaderRacks returns the racks to which a topic's leaders are pinned.
func (r *round) leaderRacks(t *metadata.Topic) configs.Racks {
	return r.node.Topic(r.image(), t.Name).LeaderRacks()
}

// followPinned updates the pinned topics, if they are those of the previous image, without looking at the others.
func (c *core) followPinned(before *metadata.Image, changes metadata.Changes) {
	p, node := &c.leaders.pinning, configs.Node{ID: c.node.ID, Static: c.static}
	if p.image != before || len(changes.Reconfigured) > 1 {
		return
	}
	p.image = c.image
	for _, changed := range slices.Concat(changes.Deleted, changes.Created, changes.Moved, changes.Reconfigured) {
		at, found := slices.BinarySearchFunc(p.topics, changed.Name, func(t pinnedTopic, name string) int {
			return strings.Compare(t.Name, name)
		})
		if found {
			p.topics = slices.Delete(p.topics, at, at+1)
		}
		t, exists := c.image.Topic(changed.Name)
		if racks := node.Topic(c.image, changed.Name).LeaderRacks(); exists && len(racks) > 0 {
			p.topics = slices.Insert(p.topics, at, pinnedTopic{t, racks})
		}
	}
}

// pinLeaders requests transfers for partitions that a replica in a better rack could lead.
func (c *core) pinLeaders(r *round) {
	p, image := &c.leaders.pinning, r.image()
	if c.now.Sub(p.checkedAt) < pinInterval {
		return
	}
	if p.checkedAt = c.now; p.image != c.image {
		p.image, p.topics = c.image, nil
		for _, t := range c.image.Topics() {
			if racks := r.leaderRacks(t); len(racks) > 0 {
				p.topics = append(p.topics, pinnedTopic{t, racks})
			}
		}
	}
	maps.DeleteFunc(c.pinRequests, func(_ msg.TopicPartition, q pinRequest) bool { return q.expired(c.now) })
	before := p.misplaced
	p.misplaced = map[msg.TopicPartition]time.Time{}
	check := func(tp msg.TopicPartition, l msg.Leadership, replicas []metadata.Replica, racks configs.Racks) {
		if better := c.betterLeaders(image, tp, l, replicas, racks); len(better) > 0 {
			since, known := before[tp]
			if !known || c.pinLeader(image, tp, l, better[0], since, pinDelay) {
				since = c.now
			}
			p.misplaced[tp] = since
		}
	}
	for _, t := range p.topics {
		for i := range t.Partitions {
			tp := msg.TopicPartition{Topic: t.ID, Partition: int32(i)}
			if l, ok := c.leadership(tp); ok && l.Leader != msg.NoNode {
				check(tp, l, t.Partitions[i].Replicas, t.racks)
			}
		}
	}
	// A static default does not count here. While nodes disagree about it, they would pass the metadata log back and forth.
	l, voters := c.logLeadership(image)
	check(metadataLog, l, voters, configs.Layers{Cluster: image.Overrides(msg.BrokerResource, "")}.LeaderRacks())
}

// pinLeader requests a transfer if the leader has been misplaced for long enough, and reports whether it has.
func (c *core) pinLeader(image *metadata.Image, tp msg.TopicPartition, l msg.Leadership, to metadata.Replica, since time.Time,
	delay time.Duration) bool {
	requested := len(c.out.transfers)
	node, _ := image.Node(to.Node)
	if last, ok := c.pinRequests[tp]; ok && last.to == node.ID && last.incarnation == node.Incarnation {
		last.at, delay = c.now, min(2*last.delay, maxPinDelay)
		c.pinRequests[tp] = last
	}
	if c.now.Sub(since) >= delay {
		c.transfer(image, tp, l, []metadata.Replica{to})
	}
	if len(c.out.transfers) == requested {
		return false
	}
	if c.pinRequests == nil {
		c.pinRequests = map[msg.TopicPartition]pinRequest{}
	}
	c.pinRequests[tp] = pinRequest{node.ID, node.Incarnation, c.now, delay}
	return true
}

// betterLeaders returns the replicas that may lead and are in a better rack than the leader, the best first.
func (c *core) betterLeaders(image *metadata.Image, tp msg.TopicPartition, l msg.Leadership, replicas []metadata.Replica,
	racks configs.Racks) (better []metadata.Replica) {
	own := image.RackRank(l.Leader, racks)
	for _, r := range replicas {
		if image.RackRank(r.Node, racks) < own && c.mayLead(image, tp, l, r.Node) {
			better = append(better, r)
		}
	}
	return image.LeaderOrder(better, racks)
}

// pinPlacement has the nodes of the best rack that can lead take turns at being the first replica of new partitions. Each takes the place
// of a replica in its rack if there is one, so the partition stays in as many racks.
func (r *round) pinPlacement(placed [][]msg.NodeID, nodes []*metadata.Node, start int, racks configs.Racks) {
	var best []msg.NodeID
	for _, rack := range racks {
		for _, n := range nodes {
			if n.Rack == rack && r.rank(n.ID) == 0 {
				best = append(best, n.ID)
			}
		}
		if len(best) > 0 {
			break
		}
	}
	if len(best) == 0 {
		return
	}
	for i, on := range placed {
		leader := best[(start+i)%len(best)]
		at := slices.Index(on, leader)
		if at < 0 {
			at = max(0, slices.IndexFunc(on, func(id msg.NodeID) bool { return slices.Contains(best, id) }))
		}
		on[at] = on[0]
		on[0] = leader
	}
}

// checkRacks rejects a value of the configs that pin leaders if it names a rack without a node, which is probably misspelt, or
// a rack twice. So no list is longer than the cluster has racks, and a long one can't slow the controller down.
func (r *round) checkRacks(t msg.ResourceType, key, value string) error {
	if key != configs.LeaderRacks && key != configs.DefaultLeaderRacks {
		return nil
	}
	var known []string
	for _, n := range r.image().Nodes() {
		if n.Rack != "" && !slices.Contains(known, n.Rack) {
			known = append(known, n.Rack)
		}
	}
	racks := configs.ParseRacks(value)
	for i, rack := range racks {
		if racks.Rank(rack) < i {
			return msg.Errorf(configError(t), "Invalid value for configuration %s: rack %q is listed twice.", key, rack)
		}
		if !slices.Contains(known, rack) {
			return msg.Errorf(configError(t), "Invalid value for configuration %s: no node is in rack %.100q. The racks (--rack) are %q.",
				key, rack, known)
		}
	}
	return nil
}
