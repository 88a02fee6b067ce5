package bootstrap

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Contact is the outcome of a ClusterRequest to one address of a seed. A seed's name may have several addresses, of one node or of many.
type Contact struct {
	// Address is IP:PORT.
	Address string
	// Answer is nil if the address was silent.
	Answer *Answer
}

// Describe returns the seed, and the contact's address if that differs.
func (c Contact) Describe(seed string) string {
	if c.Address == seed {
		return seed
	}
	return fmt.Sprintf("%s (at %s)", seed, c.Address)
}

// StandsFor returns the seeds that this node is sure to stand for, for Answer.StandsFor.
func (s *Search) StandsFor() (seeds []string) {
	for _, seed := range s.Seeds {
		if answer, _ := s.representative(seed); answer != nil && answer.Directory == s.Self.Directory {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// representative returns the node that stands for a seed: of those at its addresses, the one with the lowest id. While that is uncertain,
// it returns nil, and what to wait for.
//
// A silent address may hide a lower id, or a member of a cluster. But it may also be a further address of a node that has responded, and
// only that node can tell.
func (s *Search) representative(seed string) (lowest *Answer, awaited string) {
	var silent []string
	var own []netip.Addr
	for _, c := range s.Contacts[seed] {
		if c.Answer == nil {
			silent = append(silent, c.Address)
			continue
		}
		if lowest == nil || c.Answer.Node < lowest.Node {
			lowest = c.Answer
		}
		if c.Answer.Directory == s.Self.Directory {
			own = append(own, ipOf(c.Address))
		}
	}
	switch {
	case lowest == nil:
		return nil, seed
	case lowest.Advertised == seed: // the name is that node's own
		silent = nil
	case len(own) > 0:
		silent = slices.DeleteFunc(silent, func(address string) bool { return !s.mayBeOtherNode(ipOf(address), own) })
	case slices.Contains(lowest.StandsFor, seed):
		silent = nil
	}
	if len(silent) > 0 {
		slices.Sort(silent) // name servers shuffle them, and each new reason is logged
		return nil, fmt.Sprintf("%s (at %s; if that is no other node, give the node with this name --peer-advertise %[1]s)", seed,
			strings.Join(silent, " and "))
	}
	return lowest, ""
}

// mayBeOtherNode judges a silent address of a name at whose addresses own this node has responded. It does not wait for its host's other
// addresses, or for another IP family. Nodes that listen on loopback may share a host, though.
func (s *Search) mayBeOtherNode(silent netip.Addr, own []netip.Addr) bool {
	debianHost := netip.AddrFrom4([4]byte{127, 0, 1, 1}) // the host's own name in /etc/hosts
	return silent != debianHost && !slices.Contains(s.Interfaces, silent) && slices.ContainsFunc(own, func(at netip.Addr) bool {
		return at.Is4() == silent.Is4() && (at.IsLoopback() || !silent.IsLoopback())
	})
}

func ipOf(address string) netip.Addr {
	at, _ := netip.ParseAddrPort(address) // only a seed without a host has none, and it has no other address to compare with
	return at.Addr().Unmap().WithZone("")
}
