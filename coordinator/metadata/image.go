package metadata

import (
	"iter"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/immutable"
	"github.com/troupe/troupe/wal/record"
)

// Image is the cluster as described by its metadata log up to an offset. It is immutable: Apply returns a new one.
// Callers must not change what its methods return.
//
// The following always holds: byName and byID list the same topics; a topic's partitions are numbered from 0
// without gaps; each replica's raft id is below nextRaftID and its node is registered; no override map is empty.
type Image struct {
	offset    int64
	clusterID string
	level     int
	secret    string

	founders []Quorum
	quorum   []Quorum
	removed  []NodeRemoved   // by directory
	verified []StoreVerified // all of one storage id

	nodes  []*Node // by id
	sorted *sortedTopics
	byName immutable.Map[string, *Topic]
	byID   immutable.Map[msg.TopicID, *Topic]
	// byMetricName maps names as they appear in metric names, where every '.' is a '_', to topics whose names contain
	// either character. These names are unique.
	byMetricName immutable.Map[string, string]
	// partitions is the number of partitions of all topics.
	partitions int

	overrides     immutable.Map[resource, map[string]string]
	overrideCount int // of all resources
	security      *Security
	links         []*msg.ClusterLink // by name
	collector     msg.CollectorState

	nextProducerID int64
	nextRaftID     uint64

	// hasGap is set if a repair has dropped records of the log.
	hasGap bool

	// snapshot is the image as described so far by the snapshot that is being read, or nil if there is none.
	snapshot *Image
	// snapshotBegin and snapshotEnd are the offsets of the first and the last record of the last complete snapshot, or
	// -1. snapshotBegun is the first offset of the snapshot that is being read.
	snapshotBegin, snapshotEnd, snapshotBegun int64

	lastRestart int64
}

// resource identifies a resource with its own configs.
type resource struct {
	Type msg.ResourceType
	Name string
}

// noOverrides is what Overrides returns if there are none.
var noOverrides = map[string]string{}

// Empty is the image of an empty log.
func Empty() *Image {
	return &Image{
		offset: -1, snapshotBegin: -1, snapshotEnd: -1, snapshotBegun: -1,
		sorted:   &sortedTopics{},
		security: noSecurity,
		// 0 is not a valid raft id.
		nextRaftID: 1,
	}
}

// Apply returns the image after a batch, and the changes. It is deterministic. An unknown kind or version of a record
// is an error: this node is too old for the cluster.
func (i *Image) Apply(b record.Batch) (*Image, Changes, error) {
	d := i.Draft()
	if err := d.ApplyBatch(b); err != nil {
		return nil, Changes{}, err
	}
	return d.Image(), d.Changes(), nil
}

// Offset is the offset of the last applied record, or -1.
func (i *Image) Offset() int64 { return i.offset }

// ClusterID is the cluster's id, or "" before the cluster is founded.
func (i *Image) ClusterID() string { return i.clusterID }

// Secret authenticates the cluster's nodes to each other on the bus. It is "" in a single-node cluster of feature level
// 1.
func (i *Image) Secret() string { return i.secret }

// Quorum lists the members of the metadata log's group, each on a different node. Once the cluster is founded at level
// 2, at least one of them is a voter.
func (i *Image) Quorum() []Quorum { return i.quorum }

// QuorumOf returns the member of the metadata log's group on a node.
func (i *Image) QuorumOf(node msg.NodeID) (Quorum, bool) {
	for _, q := range i.quorum {
		if q.Node == node {
			return q, true
		}
	}
	return Quorum{}, false
}

// Founders lists the initial voters of the metadata log. They never change.
func (i *Image) Founders() []Quorum { return i.founders }

// Removed reports whether a data directory belonged to a node that was decommissioned.
func (i *Image) Removed(directory string) bool {
	return slices.ContainsFunc(i.removed, func(r NodeRemoved) bool { return r.Directory == directory })
}

// Alive reports whether a node is registered and not fenced.
func (i *Image) Alive(id msg.NodeID) bool {
	n, ok := i.Node(id)
	return ok && !n.Fenced
}

// Level is the cluster's feature level, or 0 before it is founded.
func (i *Image) Level() int { return i.level }

// NextProducerID is the lowest producer id that has not been allocated.
func (i *Image) NextProducerID() int64 { return i.nextProducerID }

// NextRaftID is the lowest raft id that has not been issued.
func (i *Image) NextRaftID() uint64 { return i.nextRaftID }

// Nodes lists the registered nodes by id.
func (i *Image) Nodes() []*Node { return i.nodes }

// Node finds a registered node.
func (i *Image) Node(id msg.NodeID) (*Node, bool) {
	at, ok := i.nodeAt(id)
	if !ok {
		return nil, false
	}
	return i.nodes[at], true
}

func (i *Image) nodeAt(id msg.NodeID) (int, bool) {
	return slices.BinarySearchFunc(i.nodes, id, func(n *Node, id msg.NodeID) int { return int(n.ID) - int(id) })
}

// Holds reports whether a node has a replica of a partition, or is to get one.
func (i *Image) Holds(node msg.NodeID) bool { return i.partitionOn(node) != "" }

// sortedTopics is filled when it is first needed, so that a change doesn't pay for it. Images with the same topics share it.
type sortedTopics = immutable.Lazy[[]*Topic]

// Topics lists the topics by name. The first call after a change of a topic sorts them, so code that runs for every image uses
// ChangedTopics.
func (i *Image) Topics() []*Topic {
	return i.sorted.Get(func() []*Topic { return slices.SortedFunc(i.byName.Values(), compareTopics) })
}

func compareTopics(a, b *Topic) int { return strings.Compare(a.Name, b.Name) }

// TopicCount is the number of topics.
func (i *Image) TopicCount() int { return i.byName.Len() }

// ChangedTopics iterates, by name, over the topics that may differ from those of another image, at a cost that follows their number.
// It yields the topic of each image that has the name, or nil. The other image may be nil. Configs are not compared.
func (i *Image) ChangedTopics(since *Image) iter.Seq2[*Topic, *Topic] {
	if since == nil {
		since = Empty()
	}
	return func(yield func(before, after *Topic) bool) {
		for _, name := range slices.Sorted(i.byName.ChangedSince(since.byName)) {
			if !yield(since.byName.At(name), i.byName.At(name)) {
				return
			}
		}
	}
}

// Topic finds a topic by its name.
func (i *Image) Topic(name string) (*Topic, bool) {
	return i.byName.Get(name)
}

// TopicByID finds a topic by its id.
func (i *Image) TopicByID(id msg.TopicID) (*Topic, bool) {
	return i.byID.Get(id)
}

// Partitions is the number of partitions of all topics.
func (i *Image) Partitions() int { return i.partitions }

// Colliding returns the topic whose name equals name if '.' and '_' count as the same character. Metrics can't
// distinguish such names, so an image never has two of them.
func (i *Image) Colliding(name string) (string, bool) {
	u := metricName(name)
	if u == "" {
		return "", false
	}
	return i.byMetricName.Get(u)
}

// Overrides returns the dynamic configs of a resource. The map is never nil. Name is the name of a topic or group, a
// node's id in decimal, or "" for all brokers.
func (i *Image) Overrides(t msg.ResourceType, name string) map[string]string {
	if o, ok := i.overrides.Get(resource{t, name}); ok {
		return o
	}
	return noOverrides
}

// Resources lists the names of the resources of a type that have overrides, sorted.
func (i *Image) Resources(t msg.ResourceType) []string { return i.ChangedResources(t, &Image{}) }

// ChangedResources lists the names of the resources of a type whose overrides may differ from those in an earlier image, sorted.
func (i *Image) ChangedResources(t msg.ResourceType, since *Image) []string {
	var names []string
	for r := range i.overrides.ChangedSince(since.overrides) {
		if r.Type == t {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return names
}

// maxDefaultReplicas is the maximum number of replicas of a topic that was created without a replication factor.
const maxDefaultReplicas = 3

// DefaultReplicas is the replication factor if neither the client nor default.replication.factor sets one: three if at
// least three nodes are registered and a majority of three is alive, else one.
func (i *Image) DefaultReplicas() int {
	registered, alive := 0, 0
	for _, n := range i.Nodes() {
		if !n.Leaving {
			registered++
			if !n.Fenced {
				alive++
			}
		}
	}
	if registered < maxDefaultReplicas || 2*alive <= maxDefaultReplicas {
		return 1
	}
	return maxDefaultReplicas
}
