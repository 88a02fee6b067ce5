// Package metadatatest builds the metadata of a cluster for tests. The cluster has the feature level that this program ships with, unless
// a test is about an earlier level and names it.
package metadatatest

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// ClusterID and Secret are those of every cluster that is founded here.
const ClusterID, Secret = "c", "cluster-secret"

// Builder makes one image. A record that does not apply fails the test.
type Builder struct {
	t     testing.TB
	draft *metadata.Draft
}

// New founds a cluster. Node 1 is its only node, and the voter of its metadata log, with raft id 1.
func New(t testing.TB) Builder { return AtLevel(t, metadata.FeatureLevel) }

// AtLevel is like New, for a cluster that is held at a feature level.
func AtLevel(t testing.TB, level int) Builder {
	founder := Node(1, "")
	return From(t, metadata.Empty()).Apply(metadata.ClusterFounded{ClusterID: ClusterID, Level: level, Secret: Secret,
		Founders: []metadata.Quorum{{Node: founder.ID, Directory: founder.Directory, RaftID: 1, Voter: true}}}, founder)
}

// From begins with an image, which stays as it is.
func From(t testing.TB, image *metadata.Image) Builder { return Builder{t, image.Draft()} }

// Node returns the registration of a node that runs this program, with the data directory "d". The rack may be empty.
func Node(id msg.NodeID, rack string) metadata.NodeRegistered {
	return metadata.NodeRegistered{Registration: msg.Registration{ID: id, Directory: "d", Rack: rack,
		MinLevel: metadata.LowestLevel, MaxLevel: metadata.FeatureLevel}}
}

// Apply applies records.
func (b Builder) Apply(records ...metadata.Record) Builder {
	b.t.Helper()
	for _, r := range records {
		if err := b.draft.Apply(r); err != nil {
			b.t.Fatal(err)
		}
	}
	return b
}

// Nodes registers nodes without a rack.
func (b Builder) Nodes(ids ...msg.NodeID) Builder {
	for _, id := range ids {
		b.Apply(Node(id, ""))
	}
	return b
}

// Topic creates a topic, or lets it grow to that many partitions. Each new partition has a replica on each of the nodes, or on node 1 if
// none is given. The replicas get the next raft ids.
func (b Builder) Topic(name string, id msg.TopicID, partitions int, nodes ...msg.NodeID) Builder {
	b.t.Helper()
	if len(nodes) == 0 {
		nodes = []msg.NodeID{1}
	}
	if _, exists := b.Image().TopicByID(id); !exists {
		b.Apply(metadata.TopicCreated{ID: id, Name: name, Internal: msg.InternalTopic(name)})
	}
	topic, _ := b.Image().TopicByID(id)
	for number := len(topic.Partitions); number < partitions; number++ {
		created := metadata.PartitionCreated{Topic: id, Number: int32(number)}
		for _, node := range nodes {
			replica := metadata.Replica{Node: node, RaftID: b.Image().NextRaftID()}
			if n, registered := b.Image().Node(node); registered {
				replica.Directory = n.Directory
			}
			created.Replicas = append(created.Replicas, replica)
			b.Apply(metadata.RaftIDsIssued{Next: replica.RaftID + 1})
		}
		b.Apply(created)
	}
	return b
}

// Image returns the image. Further changes need a new builder: see From.
func (b Builder) Image() *metadata.Image { return b.draft.Image() }

// Step returns the image after some records, and what they have changed.
func Step(t testing.TB, image *metadata.Image, records ...metadata.Record) (*metadata.Image, metadata.Changes) {
	t.Helper()
	b := From(t, image).Apply(records...)
	return b.Image(), b.draft.Changes()
}
