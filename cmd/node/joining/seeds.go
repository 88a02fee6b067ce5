package joining

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// Survey updates an empty node's search with what its seeds, and the nodes at further addresses, respond now.
func (e *Exchange) Survey(ctx context.Context, s *bootstrap.Search, further ...string) {
	s.Contacts, s.Interfaces = e.contact(ctx, slices.Concat(e.o.Seeds, further), e.learn), interfaceAddresses()
	e.standsFor.Store(new(s.StandsFor()))
}

// JoinAt is Join for a step of the search. The address may be from an earlier lookup, and belong to a stranger by now.
func (e *Exchange) JoinAt(ctx context.Context, step bootstrap.Step) (bootstrap.Identity, error) {
	if err := e.o.Confirm(ctx, step.Seed, step.Join); err != nil {
		return bootstrap.Identity{}, fmt.Errorf("confirming the address of seed %s: %w", step.Seed, err)
	}
	return e.Join(ctx, step.Join)
}

// ForeignSeeds describes those of the seeds that lead to a node of another cluster.
func (e *Exchange) ForeignSeeds(ctx context.Context, seeds []string) (foreign []string) {
	// Nothing is learned: an empty node at a seed's address may have the id of a member.
	for seed, contacts := range e.contact(ctx, seeds, func(peerlink.Identity, bootstrap.Answer) {}) {
		for _, c := range contacts {
			if c.Answer != nil && !e.o.Identity().MayShareCluster(c.Answer.Cluster) && e.o.Confirm(ctx, seed, c.Address) == nil {
				foreign = append(foreign, c.Describe(seed)+" belongs to cluster "+c.Answer.Cluster)
			}
		}
	}
	slices.Sort(foreign)
	return foreign
}

// ExpectsSelfAt reports whether a caller belongs to another cluster, which has a member with this node's id at the given address. A
// stranger that has merely reached this node, through its seeds or a reused IP address, has another address for that id.
func (e *Exchange) ExpectsSelfAt(ctx context.Context, caller peerlink.Identity, at msg.Endpoint) bool {
	ctx, cancel := context.WithTimeout(ctx, JoinTimeout)
	defer cancel()
	self := e.o.Identity()
	contacts := e.contactSeed(ctx, endpoint.HostPort(caller.Peer), func(peerlink.Identity, bootstrap.Answer) {})
	return slices.ContainsFunc(contacts, func(c bootstrap.Contact) bool {
		return c.Answer != nil && c.Answer.Cluster == caller.Cluster && !self.MayShareCluster(caller.Cluster) &&
			c.Answer.Peers[self.Node] == at
	})
}

// contact asks all addresses of all seeds at the same time which cluster they belong to.
func (e *Exchange) contact(ctx context.Context, seeds []string,
	responded func(peerlink.Identity, bootstrap.Answer)) map[string][]bootstrap.Contact {
	ctx, cancel := context.WithTimeout(ctx, SeedTimeout)
	defer cancel()
	var mu sync.Mutex
	all := map[string][]bootstrap.Contact{}
	var requests sync.WaitGroup
	for _, seed := range slices.Compact(slices.Sorted(slices.Values(seeds))) {
		requests.Go(func() {
			contacts := e.contactSeed(ctx, seed, responded)
			e.warnOfSharedName(seed, contacts)
			mu.Lock()
			defer mu.Unlock()
			all[seed] = contacts
		})
	}
	requests.Wait()
	return all
}

func (e *Exchange) contactSeed(ctx context.Context, seed string, responded func(peerlink.Identity, bootstrap.Answer)) []bootstrap.Contact {
	addresses, err := e.o.Resolve(ctx, seed)
	if err != nil {
		e.logSeedError(seed, err)
	}
	contacts := make([]bootstrap.Contact, len(addresses))
	var requests sync.WaitGroup
	for i, address := range addresses {
		contacts[i].Address = address
		requests.Go(func() {
			peer, answer, err := e.send(ctx, address, bootstrap.ClusterRequest)
			if err != nil {
				e.logSeedError(contacts[i].Describe(seed), err)
				return
			}
			responded(peer, answer)
			answer.Advertised = endpoint.HostPort(peer.Peer)
			contacts[i].Answer = &answer
		})
	}
	requests.Wait()
	return contacts
}

// warnOfSharedName warns once for each seed.
func (e *Exchange) warnOfSharedName(seed string, contacts []bootstrap.Contact) {
	nodes := map[string]msg.NodeID{} // by directory
	for _, c := range contacts {
		if c.Answer != nil {
			nodes[c.Answer.Directory] = c.Answer.Node
		}
	}
	if len(nodes) < 2 {
		return
	}
	if _, warned := e.sharedNames.LoadOrStore(seed, true); !warned {
		e.o.Log.Warn().Str("seed", seed).Ints32("nodes", slices.Sorted(maps.Values(nodes))).
			Msg("a seed's name leads to several nodes, and an empty node can form a second cluster while the name lacks some of them: " +
				"give each seed a name of its own in --seeds")
	}
}

// logSeedError logs why a seed has not answered. A refusal is a warning.
func (e *Exchange) logSeedError(seed string, err error) {
	if !peerlink.IsRefusal(err) {
		e.o.Log.Debug().Err(err).Str("seed", seed).Msg("a seed does not respond")
		return
	}
	e.limited.Warn("this node and a seed reject each other", seed, err.Error()).Err(err).Str("seed", seed).Send()
}

// interfaceAddresses returns none if they can't be read, so that the search waits for more addresses, not for fewer.
func interfaceAddresses() (all []netip.Addr) {
	networks, _ := net.InterfaceAddrs()
	for _, network := range networks {
		if prefix, err := netip.ParsePrefix(network.String()); err == nil {
			all = append(all, prefix.Addr())
		}
	}
	return all
}
