package joining

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/metadata"
)

const (
	// SeedTimeout is the deadline of a request to a seed.
	SeedTimeout = time.Second
	// JoinTimeout is the deadline for joining a cluster through a seed.
	JoinTimeout = 10 * time.Second
)

// Options configure an Exchange. All but Seeds are required.
type Options struct {
	// Seeds are the addresses of this node's seeds, sorted and without duplicates.
	Seeds []string
	// Identity and Image return the current ones of this node.
	Identity func() *bootstrap.Identity
	Image    func() *metadata.Image
	// Peers gets the addresses that requests and responses reveal.
	Peers *datadir.PeerAddresses
	Log   zerolog.Logger
	// Resolve returns the addresses to dial for a seed, sorted. Confirm checks that the seed still leads to one of them.
	Resolve func(ctx context.Context, seed string) ([]string, error)
	Confirm func(ctx context.Context, seed, address string) error
	// Send sends a request to the node at an address, as peerlink.Ask does.
	Send func(ctx context.Context, address string, request []byte) (peerlink.Identity, []byte, error)
	// Admit has the controller add a node to the cluster, and sets its raft id in the answer.
	Admit func(from peerlink.Identity, answer *bootstrap.Answer) error
	// Foreign gets each node that reports its address, and has a cluster that this node does not belong to. It must not block.
	Foreign func(from peerlink.Identity)
}

// Exchange sends a node's requests, and responds to those of others. It is safe for concurrent use.
type Exchange struct {
	o       Options
	limited *loglimit.Limiter
	// sharedNames has the seeds that were seen to lead to several nodes.
	sharedNames sync.Map
	// standsFor is from the last Survey.
	standsFor atomic.Pointer[[]string]
}

// New returns an Exchange.
func New(o Options) *Exchange { return &Exchange{o: o, limited: loglimit.New(o.Log, nil)} }

// Join asks a seed to add this node to its cluster, and returns the resulting identity.
func (e *Exchange) Join(ctx context.Context, seed string) (bootstrap.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, JoinTimeout)
	defer cancel()
	answer, err := e.Ask(ctx, seed, bootstrap.JoinRequest)
	if err != nil {
		return bootstrap.Identity{}, fmt.Errorf("joining the cluster: %w", err)
	}
	return e.o.Identity().Joined(seed, answer)
}

// Ask sends a request to the node at address. If that node may belong to this node's cluster, Ask records its address,
// and suggests those of the other nodes that it returns.
func (e *Exchange) Ask(ctx context.Context, address string, kind bootstrap.RequestKind) (bootstrap.Answer, error) {
	peer, answer, err := e.send(ctx, address, kind)
	if err == nil {
		e.learn(peer, answer)
	}
	return answer, err
}

func (e *Exchange) send(ctx context.Context, address string, kind bootstrap.RequestKind) (peerlink.Identity, bootstrap.Answer, error) {
	request, err := json.Marshal(bootstrap.Request{What: kind})
	if err != nil {
		return peerlink.Identity{}, bootstrap.Answer{}, err
	}
	peer, reply, err := e.o.Send(ctx, address, request)
	if err != nil {
		return peer, bootstrap.Answer{}, err
	}
	var answer bootstrap.Answer
	if err := json.Unmarshal(reply, &answer); err != nil {
		return peer, bootstrap.Answer{}, fmt.Errorf("parsing the response: %w", err)
	}
	if answer.Error != "" {
		return peer, bootstrap.Answer{}, errors.New(answer.Error)
	}
	return peer, answer, nil
}

func (e *Exchange) learn(peer peerlink.Identity, answer bootstrap.Answer) {
	if e.mayBeMember(answer.Cluster, peer) {
		e.o.Peers.Record(peer.Node, peer.Peer)
		e.o.Peers.Suggest(peer.Node, answer.Peers)
	}
}

// Record records the address that a node has stated in a handshake, if it may be a member of this node's cluster.
func (e *Exchange) Record(peer peerlink.Identity) {
	if e.mayBeMember(peer.Cluster, peer) {
		e.o.Peers.Record(peer.Node, peer.Peer)
	}
}

// mayBeMember reports whether a peer may be another member of this node's cluster. A node is often among its own seeds, and one that
// was decommissioned runs until somebody stops it. A member ignores an empty node, which may have a member's id and found a cluster of
// its own. If it joins instead, it reports its address.
func (e *Exchange) mayBeMember(cluster string, peer peerlink.Identity) bool {
	self := e.o.Identity()
	return peer.Node != self.Node && (!self.IsMember() || cluster == self.Cluster) && !e.o.Image().Removed(peer.Directory)
}

// Answer answers a request of another node (bootstrap.Request).
func (e *Exchange) Answer(from peerlink.Identity, request []byte) []byte {
	answer := e.o.Identity().Answer(e.o.Seeds)
	if answer.Cluster != "" {
		answer.Peers = e.o.Peers.All()
	} else if seeds := e.standsFor.Load(); seeds != nil {
		answer.StandsFor = *seeds
	}
	var r bootstrap.Request
	err := json.Unmarshal(request, &r)
	if r.What == bootstrap.AddressReport && from.Cluster != answer.Cluster {
		e.o.Foreign(from)
	}
	switch {
	case err != nil:
	case r.What == bootstrap.JoinRequest:
		err = e.o.Admit(from, &answer)
	case r.What == bootstrap.AddressReport && e.o.Identity().MayShareCluster(from.Cluster):
		e.Record(from)
		answer.ReportStanding(e.o.Image(), from.Node, from.Directory)
	case r.What == bootstrap.AddressReport:
	case r.What != bootstrap.ClusterRequest:
		err = fmt.Errorf("node %d does not support the request %q", e.o.Identity().Node, r.What)
	}
	if err != nil {
		answer = bootstrap.Answer{Error: err.Error()}
	}
	reply, err := json.Marshal(answer)
	if err != nil {
		return nil
	}
	return reply
}
