package bootstrap

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Request is a request between two nodes that need no link to each other.
type Request struct {
	What RequestKind `json:"what"`
}

// RequestKind names what a Request asks for.
type RequestKind string

const (
	// ClusterRequest asks a seed which cluster it belongs to.
	ClusterRequest RequestKind = "cluster"
	// JoinRequest asks to join the cluster of the receiving node.
	JoinRequest RequestKind = "join"
	// AddressReport reports the sender's address, so that the receiving node connects to it. That node may not know the
	// sender, or have an old address.
	AddressReport RequestKind = "here"
)

// Answer is the answer to a Request.
type Answer struct {
	Node      msg.NodeID `json:"node"`
	Directory string     `json:"directory"`
	// Seeds holds the answering node's own seeds, sorted, and FoundingSecret its part of the secret of a new cluster.
	// Both are only set while it belongs to no cluster.
	Seeds          []string `json:"seeds,omitempty"`
	FoundingSecret string   `json:"foundingSecret,omitempty"`
	// StandsFor holds the seeds for which an empty node stands although some of their addresses may be silent (Search.StandsFor).
	StandsFor []string `json:"standsFor,omitempty"`
	// Advertised is the answering node's peer address. The receiver takes it from the handshake.
	Advertised string `json:"-"`
	// Cluster, Secret and Founders describe the cluster that the answering node belongs to.
	Cluster  string             `json:"cluster,omitempty"`
	Secret   string             `json:"secret,omitempty"`
	Founders []metadata.Replica `json:"founders,omitempty"`
	// Peers holds the link addresses of the nodes of its cluster.
	Peers map[msg.NodeID]msg.Endpoint `json:"peers,omitempty"`
	// RaftID answers JoinRequest with the raft id that the node was given, and AddressReport with the one that the
	// cluster has for the node's data directory.
	RaftID uint64 `json:"raftId,omitempty"`
	// Removed means that the asking node's data directory was decommissioned.
	Removed bool `json:"removed,omitempty"`
	// Replaced means that the cluster has another data directory for the asking node's id.
	Replaced bool `json:"replaced,omitempty"`
	// Error is the reason if the request has failed.
	Error string `json:"error,omitempty"`
}

// Answer returns what a node with this identity and these seeds answers to every request.
func (id Identity) Answer(seeds []string) Answer {
	answer := Answer{Node: id.Node, Directory: id.Directory}
	if id.IsMember() {
		answer.Cluster, answer.Secret, answer.Founders = id.Cluster, id.Secret, id.Founders
	} else {
		answer.Seeds, answer.FoundingSecret = seeds, id.FoundingSecret
	}
	return answer
}

// Joined returns the identity after a seed has answered a JoinRequest.
func (id Identity) Joined(seed string, answer Answer) (Identity, error) {
	if answer.RaftID == 0 || answer.Cluster == "" {
		return Identity{}, fmt.Errorf("seed %s sent an incomplete response to the request to join its cluster", seed)
	}
	return id.asMember(answer.Cluster, answer.Secret, answer.RaftID, answer.Founders), nil
}
