package bootstrap

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Identity is the content of node.json in the data directory, which records whose directory it is. It is written
// durably when the directory is created, before anything else in it is used, and again when the node becomes a member
// of a cluster. After that only its raft id ever changes (IsLeftBehind).
//
//	{"version": 2, "node_id": 1, "directory_id": "…", "founding_secret": "…",
//	 "cluster_id": "…", "secret": "…", "raft_id": 1, "founders": [{"node": 1, "directory": "…", "raftId": 1}]}
//
// Version 1, for single nodes, only had cluster_id, node_id and directory_id.
type Identity struct {
	// Version is the format version of the whole directory.
	Version int `json:"version"`
	// Node is the node that the directory belongs to.
	Node msg.NodeID `json:"node_id"`
	// Directory is a random id of the directory. It shows whether a node's directory has been wiped and created again.
	Directory string `json:"directory_id"`
	// FoundingSecret is this node's part of the secret of a cluster that it founds together with others.
	FoundingSecret string `json:"founding_secret,omitempty"`

	// The remaining fields are empty until the directory belongs to a cluster.

	Cluster string `json:"cluster_id,omitempty"`
	// Secret authenticates the nodes of a cluster to each other's bus.
	Secret string `json:"secret,omitempty"`
	// RaftID identifies this directory's replica in the metadata log's group. Founders holds that group's first voters.
	RaftID   uint64             `json:"raft_id,omitempty"`
	Founders []metadata.Replica `json:"founders,omitempty"`
}

// IdentityVersion is the format version of data directories that this version writes.
const IdentityVersion = 2

// ParseIdentity parses the identity stored at path and checks that the directory belongs to this node.
func ParseIdentity(text []byte, path string, node msg.NodeID) (Identity, error) {
	var id Identity
	if err := json.Unmarshal(text, &id); err != nil {
		return Identity{}, fmt.Errorf("%s is corrupt (%w); restore the file from a backup, the data beside it is not touched", path, err)
	}
	if err := id.check(path, node); err != nil {
		return Identity{}, err
	}
	return id.upgraded(), nil
}

func (id Identity) check(path string, node msg.NodeID) error {
	switch {
	case id.Version == OtherDirectoryVersion:
		return fmt.Errorf("%s shows that this is not the first data directory of node %d: name the first one first with --data", path,
			id.Node)
	case id.Version > IdentityVersion:
		return fmt.Errorf("%s has version %d, but this program supports versions up to %d; use a newer version of troupe", path, id.Version,
			IdentityVersion)
	case id.Version < 1 || id.Directory == "" || id.Version == 1 && id.Cluster == "":
		return fmt.Errorf("%s is corrupt: version, directory_id or cluster_id is missing; restore the file from a backup", path)
	case id.Version > 1 && id.Cluster != "" && (id.RaftID == 0 || len(id.Founders) == 0):
		return fmt.Errorf("%s is corrupt: raft_id or founders are missing; restore the file from a backup", path)
	case id.Node != node:
		return fmt.Errorf("%s shows that this directory belongs to node %d, and this is node %d; start it with --node-id %d, or give this "+
			"node a directory of its own with --data", path, id.Node, node, id.Node)
	}
	return nil
}

// upgraded converts an identity of version 1: a single node was its cluster's only founder.
func (id Identity) upgraded() Identity {
	if id.Version == 1 {
		sum := sha256.Sum256([]byte(id.Cluster + id.Directory)) // version 1 had no secret
		id.Secret = digest(sum[:])
		id.RaftID, id.Founders = firstRaftID, []metadata.Replica{{Node: id.Node, Directory: id.Directory, RaftID: firstRaftID}}
	}
	return id
}

// IsMember reports whether the directory belongs to a cluster.
func (id Identity) IsMember() bool { return id.Cluster != "" }

// NewIdentity returns the identity of an empty directory, which belongs to no cluster yet.
func NewIdentity(node msg.NodeID, random io.Reader) (Identity, error) {
	id := Identity{Version: IdentityVersion, Node: node}
	var err error
	if id.Directory, err = NewID(random); err != nil {
		return Identity{}, err
	}
	id.FoundingSecret, err = NewID(random)
	return id, err
}

// AsOnlyFounder returns the identity as the only founder of a new cluster.
func (id Identity) AsOnlyFounder() Identity {
	return id.asFounder(map[string]*Answer{id.Directory: {Node: id.Node, FoundingSecret: id.FoundingSecret}})
}

// asMember returns the identity as a member of a cluster.
func (id Identity) asMember(cluster, secret string, raftID uint64, founders []metadata.Replica) Identity {
	id.Version = IdentityVersion
	id.Cluster, id.Secret, id.RaftID, id.Founders = cluster, secret, raftID, founders
	return id
}

// NewID returns a random id in the format of Kafka's tools: 16 bytes in URL-safe base64. It never begins with a dash,
// as it would look like a command-line flag.
func NewID(random io.Reader) (string, error) {
	for {
		var raw [16]byte
		if _, err := io.ReadFull(random, raw[:]); err != nil {
			return "", fmt.Errorf("generating a new id: %w", err)
		}
		if id := base64.RawURLEncoding.EncodeToString(raw[:]); id[0] != '-' {
			return id, nil
		}
	}
}

// digest shortens a hash to an id in the format of NewID.
func digest(sum []byte) string {
	sum[0] &= 0x7f // prevents a leading dash
	return base64.RawURLEncoding.EncodeToString(sum[:16])
}
