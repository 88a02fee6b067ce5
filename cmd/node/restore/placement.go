package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// placement places the topics of one restore by their sizes. It is safe for concurrent use.
type placement struct {
	// topics are in the order in which they are restored, the largest first.
	topics []*topicRestore

	mu sync.Mutex
	// layout was made for these nodes.
	nodes  []disk
	layout *layout
}

// placeTogether sorts the topics, and gives them one placement.
func placeTogether(topics ...*topicRestore) {
	p, sizes := &placement{topics: topics}, map[*topicRestore]int64{}
	for _, t := range topics {
		t.placement, sizes[t] = p, t.bytes()/int64(len(t.source.Partitions))
	}
	slices.SortStableFunc(topics, func(a, b *topicRestore) int { return cmp.Compare(sizes[b], sizes[a]) })
}

// place returns the nodes for a topic's partitions. proposed are the controller's, which knows no sizes.
func (p *placement) place(ctx context.Context, t *topicRestore, proposed [][]msg.NodeID) ([][]msg.NodeID, error) {
	if t.bytes() == 0 {
		return proposed, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	image := t.o.Admin.Image()
	var nodes []disk
	for _, n := range image.Nodes() {
		goes := n.Fenced || n.Draining || n.Leaving || t.o.Admin.IsStopping(n.ID)
		if !goes && (n.Sick == 0 || t.ofCluster) { // the downloads themselves may slow a disk down
			nodes = append(nodes, disk{node: n.ID, rack: n.Rack})
		}
	}
	if len(nodes) == 0 {
		return proposed, nil
	}
	if !slices.Equal(nodes, p.nodes) {
		disks, err := t.measure(ctx, nodes)
		if err != nil {
			return nil, err
		}
		p.nodes, p.layout = nodes, chooseLayout(disks, p.demands(image))
	}
	if had, peak := len(t.point.image.Nodes()), p.layout.peak(); t.ofCluster && len(nodes) < had && peak > 1 {
		p.nodes = nil // a disk may grow
		return nil, fmt.Errorf("the topics would fill a node's disks to %.0f%%, with %d of the original's %d nodes: start more nodes, "+
			"enlarge the disks, or leave topics out with --restore-skip", 100*peak, len(nodes), had)
	}
	if placed := p.layout.placed[t.id]; placed != nil && len(proposed[0]) < len(nodes) {
		return placed, nil
	}
	return proposed, nil
}

// measure returns the disks with their sizes. All nodes that restore a cluster must get the same, so the free space can't count there.
func (t *topicRestore) measure(ctx context.Context, nodes []disk) (disks []disk, _ error) {
	for _, d := range nodes {
		q := &msg.ReadLoad{}
		if err := call(ctx, t.o.Admin.At(d.node, msg.LoadName), q); err != nil {
			return nil, fmt.Errorf("reading the disk space of node %d: %w", d.node, err)
		}
		d.size = q.Load.Disk.Free
		if t.ofCluster {
			d.size = q.Load.Disk.Total
		}
		disks = append(disks, d)
	}
	return disks, nil
}

func (p *placement) demands(image *metadata.Image) (all []demand) {
	for _, t := range p.topics {
		d := demand{topic: t.id, factor: int(t.factor())}
		hosted, created := image.TopicByID(t.id)
		if !created {
			hosted = t.source
		}
		for number := range t.source.Partitions {
			var nodes []msg.NodeID
			for _, r := range hosted.Partitions[number].Members() {
				nodes = append(nodes, r.Node)
			}
			d.bytes, d.nodes = append(d.bytes, t.bytesOf(number)), append(d.nodes, nodes)
		}
		d.created = created
		all = append(all, d)
	}
	return all
}
