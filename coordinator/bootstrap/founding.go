package bootstrap

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// firstRaftID is the raft id of the first founder in the metadata log's group.
const firstRaftID = 1

// Search is the state of an empty node that looks for its cluster.
type Search struct {
	Self  Identity
	Seeds []string // sorted
	// Contacts holds the last outcome at each address of each seed. Further entries may lead to a cluster, but found none.
	Contacts map[string][]Contact
	// Interfaces are the addresses of this node's host.
	Interfaces []netip.Addr
	// FailedJoins counts the failed attempts to join. Each attempt uses another seed, as a seed that is cut off from
	// its cluster or decommissioned still claims to belong to it.
	FailedJoins int
}

// Step is the next action of a node that looks for its cluster.
type Step struct {
	// Identity is the node's new identity if it now belongs to a cluster.
	Identity Identity
	// Join is the address of a node whose cluster this one should join, and Seed the name that has led there.
	Join, Seed string
	// Wait is the reason for waiting, if there is nothing else to do.
	Wait error
}

// Decide follows these rules, which make sure that a cluster is founded only once:
//
//	a seed belongs to a cluster      if this directory is one of its founders, it is a member; otherwise it joins
//	every seed is empty, this node   the seeds found a cluster; its id is derived from their directories, so that each
//	is one, the lists are the same   seed computes the same one
//	anything else                    wait
//
// A seed that was wiped or cut off can't found another cluster: the other seeds report theirs, or it waits for their
// answers. A name that leads to several nodes belongs to a cluster if any of them does. Otherwise one of them stands for it, and the
// others join later.
func (s *Search) Decide() Step {
	if v, found := s.findCluster(); found {
		return v
	}
	founders, wait := s.founders()
	if wait != nil {
		return Step{Wait: wait}
	}
	return Step{Identity: s.Self.asFounder(founders)}
}

// findCluster looks for a cluster that a seed belongs to. It returns false if there is none.
func (s *Search) findCluster() (Step, bool) {
	var members []Step
	var answer *Answer // of the first member, which is at the seed first
	var first string
	for _, seed := range slices.Sorted(maps.Keys(s.Contacts)) {
		for _, c := range s.Contacts[seed] {
			switch {
			case c.Answer == nil || c.Answer.Cluster == "":
				continue
			case answer == nil:
				answer, first = c.Answer, c.Describe(seed)
			case c.Answer.Cluster != answer.Cluster:
				return Step{Wait: fmt.Errorf("seed %s belongs to cluster %s and seed %s to cluster %s: name seeds of one cluster only",
					first, answer.Cluster, c.Describe(seed), c.Answer.Cluster)}, true
			}
			members = append(members, Step{Join: c.Address, Seed: seed})
		}
	}
	if answer == nil {
		return Step{}, false
	}
	for _, founder := range answer.Founders {
		if founder.Node == s.Self.Node && founder.Directory == s.Self.Directory {
			return Step{Identity: s.Self.asMember(answer.Cluster, answer.Secret, founder.RaftID, answer.Founders)}, true
		}
	}
	return members[s.FailedJoins%len(members)], true
}

// founders returns the nodes that stand for the seeds, by directory, or the reason why they can't found a cluster yet.
func (s *Search) founders() (map[string]*Answer, error) {
	if err := s.checkNodeIDs(); err != nil {
		return nil, err
	}
	var silent, differ []string
	founders := map[string]*Answer{}
	for _, seed := range s.Seeds {
		answer, awaited := s.representative(seed)
		switch {
		case answer == nil:
			silent = append(silent, awaited)
			continue
		case !slices.Equal(answer.Seeds, s.Seeds):
			differ = append(differ, fmt.Sprintf("%s (%s)", seed, strings.Join(answer.Seeds, ",")))
		}
		founders[answer.Directory] = answer
	}
	switch {
	case len(differ) > 0:
		return nil, fmt.Errorf("these seeds were started with other --seeds than this node (%s): %s: start all nodes with the same list",
			strings.Join(s.Seeds, ","), strings.Join(differ, ", "))
	case len(silent) > 0:
		return nil, fmt.Errorf("no response from seeds %s", strings.Join(silent, ", "))
	case founders[s.Self.Directory] == nil:
		return nil, errors.New("the seeds have not founded their cluster yet, and this node is not one of them")
	}
	return founders, nil
}

func (s *Search) checkNodeIDs() error {
	directories := map[msg.NodeID]string{}
	for _, seed := range s.Seeds {
		for _, c := range s.Contacts[seed] {
			if c.Answer == nil {
				continue
			}
			if other, known := directories[c.Answer.Node]; known && other != c.Answer.Directory {
				return fmt.Errorf("two seeds have node id %d: give each node an id of its own", c.Answer.Node)
			}
			directories[c.Answer.Node] = c.Answer.Directory
		}
	}
	return nil
}

// asFounder returns the identity in the cluster that these empty nodes found.
func (id Identity) asFounder(founders map[string]*Answer) Identity {
	cluster, secret := sha256.New(), sha256.New()
	var replicas []metadata.Replica
	for _, directory := range slices.Sorted(maps.Keys(founders)) {
		answer := founders[directory]
		fmt.Fprintln(cluster, directory)
		fmt.Fprintln(secret, answer.FoundingSecret)
		replicas = append(replicas, metadata.Replica{Node: answer.Node, Directory: directory})
	}
	slices.SortFunc(replicas, func(a, b metadata.Replica) int { return cmp.Compare(a.Node, b.Node) })
	own := uint64(0)
	for i := range replicas {
		replicas[i].RaftID = firstRaftID + uint64(i)
		if replicas[i].Directory == id.Directory {
			own = replicas[i].RaftID
		}
	}
	return id.asMember(digest(cluster.Sum(nil)), digest(secret.Sum(nil)), own, replicas)
}
