//troupe:norace

package bootstrap

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

var threeSeeds = []string{"a:1", "b:1", "c:1"}

// emptySeed returns the answer of a seed that belongs to no cluster.
func emptySeed(node msg.NodeID, seeds ...string) Answer {
	return Answer{Node: node, Directory: fmt.Sprintf("dir%d", node), FoundingSecret: fmt.Sprintf("secret%d", node), Seeds: seeds}
}

// memberSeed returns the answer of a seed of the cluster that nodes 1 to 3 founded.
func memberSeed(node msg.NodeID, cluster string) Answer {
	return Answer{Node: node, Directory: fmt.Sprintf("dir%d", node), Cluster: cluster, Secret: "s", Founders: []metadata.Replica{
		{Node: 1, Directory: "dir1", RaftID: 1}, {Node: 2, Directory: "dir2", RaftID: 2}, {Node: 3, Directory: "dir3", RaftID: 3},
	}}
}

// contacts gives each seed one address.
func contacts(answers map[string]Answer) map[string][]Contact {
	all := map[string][]Contact{}
	for seed, answer := range answers {
		all[seed] = []Contact{{seed, &answer}}
	}
	return all
}

func TestEmptyNodeFoundsJoinsOrWaits(t *testing.T) {
	cases := []struct {
		name  string
		self  msg.NodeID
		heard map[string]Answer
		// join is the seed that the node asks, and wait a part of the reason for waiting; both are "" if it becomes a founder
		join, wait string
		adopts     uint64 // its raft id as a founder
	}{
		{"all seeds are empty and agree", 1, map[string]Answer{"a:1": emptySeed(1, threeSeeds...), "b:1": emptySeed(2, threeSeeds...),
			"c:1": emptySeed(3, threeSeeds...)}, "", "", 1},
		{"nobody answers", 1, nil, "", "no response from seeds a:1, b:1, c:1", 0},
		{"one is silent", 1, map[string]Answer{"a:1": emptySeed(1, threeSeeds...), "b:1": emptySeed(2, threeSeeds...)}, "",
			"no response from seeds c:1", 0},
		{"one has another list", 1, map[string]Answer{"a:1": emptySeed(1, threeSeeds...), "b:1": emptySeed(2, "a:1", "b:1"),
			"c:1": emptySeed(3, threeSeeds...)}, "", "b:1 (a:1,b:1)", 0},
		{"one has no list", 1, map[string]Answer{"a:1": emptySeed(1, threeSeeds...), "b:1": emptySeed(2),
			"c:1": emptySeed(3, threeSeeds...)}, "", "start all nodes with the same list", 0},
		{"two have one node id", 1, map[string]Answer{"a:1": emptySeed(1, threeSeeds...),
			"b:1": {Node: 1, Directory: "other", Seeds: threeSeeds}, "c:1": emptySeed(3, threeSeeds...)}, "", "two seeds have node id 1",
			0},
		{"this node is none of them", 4, map[string]Answer{"a:1": emptySeed(1, threeSeeds...), "b:1": emptySeed(2, threeSeeds...),
			"c:1": emptySeed(3, threeSeeds...)}, "", "this node is not one of them", 0},
		{"one has founded already, with this node", 2, map[string]Answer{"a:1": memberSeed(1, "X"), "b:1": emptySeed(2, threeSeeds...)},
			"", "", 2},
		{"one has a cluster, of which this node knows nothing", 4,
			map[string]Answer{"b:1": memberSeed(2, "X"), "c:1": emptySeed(3, threeSeeds...)}, "b:1", "", 0},
		{"a wiped founder", 9, map[string]Answer{"a:1": emptySeed(9, threeSeeds...), "b:1": memberSeed(2, "X"),
			"c:1": memberSeed(3, "X")}, "b:1", "", 0},
		{"all others of a cluster are away", 9, map[string]Answer{"a:1": emptySeed(9, threeSeeds...)}, "", "no response", 0},
		{"seeds of two clusters", 4, map[string]Answer{"a:1": memberSeed(1, "X"), "b:1": memberSeed(2, "Y")}, "",
			"seeds of one cluster only", 0},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			self := Identity{Version: IdentityVersion, Node: c.self, Directory: fmt.Sprintf("dir%d", c.self)}
			v := (&Search{Self: self, Seeds: threeSeeds, Contacts: contacts(c.heard)}).Decide()
			if v.Join != c.join {
				t.Errorf("joins %q, want %q", v.Join, c.join)
			}
			if (v.Wait == nil) != (c.wait == "") || v.Wait != nil && !strings.Contains(v.Wait.Error(), c.wait) {
				t.Errorf("waits for %v, want %q", v.Wait, c.wait)
			}
			if v.Identity.RaftID != c.adopts || v.Identity.IsMember() != (c.adopts > 0) {
				t.Errorf("becomes %+v, want raft id %d", v.Identity, c.adopts)
			}
		})
	}
}

// The first seed may be cut off from its cluster, or decommissioned.
func TestFailedJoinTriesNextSeed(t *testing.T) {
	f := Search{Self: Identity{Node: 4, Directory: "dir4"}, Seeds: threeSeeds,
		Contacts: contacts(map[string]Answer{"a:1": memberSeed(1, "X"), "c:1": memberSeed(3, "X")})}
	for i, want := range []string{"a:1", "c:1", "a:1"} {
		if f.FailedJoins = i; f.Decide().Join != want {
			t.Errorf("refused %d times it asks %s, want %s", i, f.Decide().Join, want)
		}
	}
}

// In whatever order the seeds receive answers, each founds the same cluster or learns of it from another.
func TestSeedsFoundOneCluster(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 1))
		nodes := map[string]*Search{}
		for i, address := range threeSeeds {
			nodes[address] = &Search{Self: Identity{Version: IdentityVersion, Node: msg.NodeID(3 - i), Directory: fmt.Sprintf("dir%d", i),
				FoundingSecret: fmt.Sprint("s", i)},
				Seeds: threeSeeds, Contacts: map[string][]Contact{}}
		}
		for step := 0; step < 10_000 && !allMembers(nodes); step++ {
			asker, asked := nodes[threeSeeds[random.IntN(3)]], threeSeeds[random.IntN(3)]
			if asker.Self.IsMember() {
				continue
			}
			asker.Contacts[asked] = []Contact{{asked, new(nodes[asked].answer())}}
			if random.IntN(4) == 0 {
				delete(asker.Contacts, threeSeeds[random.IntN(3)])
			}
			if v := asker.Decide(); v.Identity.IsMember() {
				asker.Self = v.Identity
			} else if v.Join != "" {
				t.Fatalf("seed %d: a founder joins", seed)
			}
		}
		first := nodes["a:1"].Self
		raftIDs := map[uint64]bool{}
		for _, address := range slices.Sorted(maps.Keys(nodes)) {
			id := nodes[address].Self
			raftIDs[id.RaftID] = true
			if !id.IsMember() || id.Cluster != first.Cluster || id.Secret != first.Secret ||
				!reflect.DeepEqual(id.Founders, first.Founders) {
				t.Fatalf("seed %d: %+v and %+v are of two clusters", seed, first, id)
			}
		}
		if len(raftIDs) != 3 || raftIDs[0] {
			t.Fatalf("seed %d: raft ids %v", seed, raftIDs)
		}
	}
}

// answer returns what the node answers as a seed.
func (f *Search) answer() Answer { return f.Self.Answer(f.Seeds) }

func allMembers(nodes map[string]*Search) bool {
	for _, n := range nodes {
		if !n.Self.IsMember() {
			return false
		}
	}
	return true
}

func TestNodeWithoutSeedsFoundsCluster(t *testing.T) {
	a := Identity{Version: IdentityVersion, Node: 7, Directory: "d", FoundingSecret: "s"}.AsOnlyFounder()
	if !a.IsMember() || a.RaftID != firstRaftID || len(a.Founders) != 1 || len(a.Cluster) != 22 || a.Secret == a.Cluster {
		t.Errorf("%+v", a)
	}
	if b := (Identity{Version: IdentityVersion, Node: 7, Directory: "other", FoundingSecret: "s"}).AsOnlyFounder(); b.Cluster == a.Cluster {
		t.Error("two directories founded one cluster")
	}
}
