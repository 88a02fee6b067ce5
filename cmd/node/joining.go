package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// Timing of requests to seeds: seedTimeout is the deadline of a request to a seed. The pause between two rounds grows
// from minSeedPause to maxSeedPause. joinTimeout is the deadline for joining a cluster through a seed.
const (
	seedTimeout  = time.Second
	minSeedPause = 20 * time.Millisecond
	maxSeedPause = 200 * time.Millisecond
	joinTimeout  = 10 * time.Second
)

// joinCluster makes the node a member of a cluster: the one recorded in its data directory, a new one if it has no
// seeds, or the one that its seeds belong to or found together. It waits until that has succeeded or ctx ends. In the
// meantime /readyz and the log show the reason.
func (n *Node) joinCluster(ctx context.Context) error {
	id := *n.member.identity.Load()
	if id.IsMember() {
		return nil
	}
	if len(n.o.Seeds) == 0 {
		n.log.Info().Str("data", n.o.Dir).Msg("no seeds are given: founding a cluster of this node")
		return n.becomeFounder(id.AsOnlyFounder())
	}
	f := bootstrap.Search{Self: id, Seeds: n.seeds()}
	for pause := minSeedPause; ; pause = min(2*pause, maxSeedPause) {
		f.Answers = n.askSeeds(ctx)
		v := f.Decide()
		if v.Identity.IsMember() {
			return n.becomeFounder(v.Identity)
		}
		if v.Join != "" {
			v.Identity, v.Wait = n.join(ctx, v.Join)
			f.FailedJoins++
		}
		if v.Identity.IsMember() {
			return n.saveMembership(v.Identity)
		}
		n.setWaitReason(fmt.Errorf("looking for a cluster: %w", v.Wait))
		if err := n.sleep(ctx, pause); err != nil {
			return fmt.Errorf("looking for a cluster: %w; the last reason for waiting: %w", err, v.Wait)
		}
	}
}

// becomeFounder records that this node is a founder. Any founder may be the one that writes the first users, so each needs them.
func (n *Node) becomeFounder(id bootstrap.Identity) error {
	if err := n.member.usersErr; err != nil {
		return fmt.Errorf("reading the first users of a new cluster: %w", err)
	}
	return n.saveMembership(id)
}

// saveMembership records the membership durably in the data directory.
func (n *Node) saveMembership(id bootstrap.Identity) error {
	if err := writeIdentity(n.o.Dir, id); err != nil {
		return err
	}
	n.member.identity.Store(&id)
	n.setWaitReason(nil)
	n.log.Info().Str("cluster", id.Cluster).Int("founders", len(id.Founders)).Uint64("raft_id", id.RaftID).
		Msg("this directory belongs to the cluster")
	return nil
}

// seeds returns the configured seed addresses, sorted and without duplicates.
func (n *Node) seeds() []string {
	return slices.Compact(slices.Sorted(slices.Values(n.o.Seeds)))
}

// askSeeds asks all seeds at the same time which cluster they belong to. Seeds that do not answer are missing in the
// result.
func (n *Node) askSeeds(ctx context.Context) map[string]bootstrap.Answer {
	ctx, cancel := context.WithTimeout(ctx, seedTimeout)
	defer cancel()
	var mu sync.Mutex
	answers := map[string]bootstrap.Answer{}
	var requests sync.WaitGroup
	for _, address := range n.seeds() {
		requests.Go(func() {
			answer, err := n.ask(ctx, address, bootstrap.ClusterRequest)
			if err != nil {
				n.logSeedError(address, err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[address] = answer
		})
	}
	requests.Wait()
	return answers
}

// logSeedError logs why a seed has not answered. A refusal is a warning, once for each reason.
func (n *Node) logSeedError(seed string, err error) {
	last, _ := n.member.refusals.Load(seed)
	if !peerlink.IsRefusal(err) || last == err.Error() {
		n.log.Debug().Err(err).Str("seed", seed).Msg("a seed does not respond")
		return
	}
	n.member.refusals.Store(seed, err.Error())
	n.log.Warn().Err(err).Str("seed", seed).Msg("this node and a seed refuse each other")
}

// join asks a seed to add this node to its cluster, and returns the resulting identity.
func (n *Node) join(ctx context.Context, seed string) (bootstrap.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	answer, err := n.ask(ctx, seed, bootstrap.JoinRequest)
	if err != nil {
		return bootstrap.Identity{}, fmt.Errorf("joining the cluster: %w", err)
	}
	return n.member.identity.Load().Joined(seed, answer)
}

// ask sends a request to the node at address. If that node may belong to this node's cluster, ask records its address
// and those of the other nodes that it returns.
func (n *Node) ask(ctx context.Context, address string, kind bootstrap.RequestKind) (bootstrap.Answer, error) {
	request, err := json.Marshal(bootstrap.Request{What: kind})
	if err != nil {
		return bootstrap.Answer{}, err
	}
	peer, reply, err := peerlink.Ask(ctx, n.o.Dial, n.peerSecurity(), n.dialAddress(address), n.self(), request)
	if err != nil {
		return bootstrap.Answer{}, err
	}
	var answer bootstrap.Answer
	if err := json.Unmarshal(reply, &answer); err != nil {
		return bootstrap.Answer{}, fmt.Errorf("parsing the response: %w", err)
	}
	if answer.Error != "" {
		return bootstrap.Answer{}, errors.New(answer.Error)
	}
	if n.member.identity.Load().MayShareCluster(answer.Cluster) {
		n.network.peers.record(peer.Node, peer.Peer)
		for node, at := range answer.Peers {
			n.network.peers.record(node, at)
		}
	}
	return answer, nil
}

// answerRequest answers a request of another node (bootstrap.Request).
func (n *Node) answerRequest(from peerlink.Identity, request []byte) []byte {
	answer := n.member.identity.Load().Answer(n.seeds())
	if answer.Cluster != "" {
		answer.Peers = n.network.peers.all()
	}
	var r bootstrap.Request
	err := json.Unmarshal(request, &r)
	switch {
	case err != nil:
	case r.What == bootstrap.JoinRequest:
		err = n.requestJoin(from, &answer)
	case r.What == bootstrap.AddressReport && n.member.identity.Load().MayShareCluster(from.Cluster):
		n.network.peers.record(from.Node, from.Peer)
		answer.ReportStanding(n.image.Load(), from.Node, from.Directory)
	case r.What == bootstrap.AddressReport:
	case r.What != bootstrap.ClusterRequest:
		err = fmt.Errorf("node %d does not support the request %q", n.o.ID, r.What)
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

// requestJoin asks the controller to add another node to the cluster.
func (n *Node) requestJoin(from peerlink.Identity, answer *bootstrap.Answer) error {
	if !n.member.identity.Load().IsMember() || n.stage() < actorsStarted {
		return fmt.Errorf("node %d does not belong to a cluster yet, or is still starting", n.o.ID)
	}
	answered := make(chan error, 1)
	request := &msg.JoinCluster{Node: from.Node, Directory: from.Directory, Peer: from.Peer}
	request.Done = func(err error) { answered <- err }
	if err := n.clusterController().Post(request); err != nil {
		return fmt.Errorf("the cluster's controller does not accept requests: %w", err)
	}
	gaveUp := make(chan struct{})
	timer := n.o.Clock.AfterFunc(joinTimeout, func() { close(gaveUp) })
	defer timer.Stop()
	select {
	case err := <-answered:
		answer.RaftID = request.RaftID
		return err
	case <-gaveUp:
		return errors.New("the cluster's controller does not respond")
	}
}
