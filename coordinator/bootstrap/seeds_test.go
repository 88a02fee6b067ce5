package bootstrap

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestNameWithSeveralAddresses(t *testing.T) {
	const own, other = "own:1", "other:1"
	seeds := []string{other, own}
	empty := func(node msg.NodeID, standsFor ...string) *Answer {
		answer := emptySeed(node, seeds...)
		answer.StandsFor = standsFor
		return &answer
	}
	self, third := Contact{"10.0.0.2:1", empty(2)}, Contact{"10.0.0.3:1", empty(3)}
	for name, c := range map[string]struct {
		own, other []Contact
		want       string
	}{
		"the lowest id stands for it": {[]Contact{{"10.0.0.4:1", empty(4)}, self}, []Contact{third}, "founds with [2 3]"},
		"a higher id waits":           {[]Contact{self, {"10.0.0.1:1", empty(1)}}, []Contact{third}, "this node is not one of them"},
		"any member is joined":        {[]Contact{self, {"10.0.0.4:1", &Answer{Node: 4, Cluster: "X"}}}, nil, "joins 10.0.0.4:1"},
		"one id twice": {[]Contact{self, {"10.0.0.4:1", &Answer{Node: 2, Directory: "twin", Seeds: seeds}}}, []Contact{third},
			"two seeds have node id 2"},
		"a silent address is awaited": {[]Contact{self, {Address: "10.0.0.4:1"}}, []Contact{third}, "own:1 (at 10.0.0.4:1;"},
		"but not this host's, or another family's": {
			[]Contact{self, {Address: "192.168.0.2:1"}, {Address: "127.0.0.9:1"}, {Address: "[2001:db8::4]:1"}}, []Contact{third},
			"founds with [2 3]"},
		"nor that of the name which this node advertises": {
			[]Contact{{"10.0.0.2:1", &Answer{Node: 2, Directory: "dir2", Seeds: seeds, Advertised: own}}, {Address: "203.0.113.2:1"}},
			[]Contact{third}, "founds with [2 3]"},
		"nodes on loopback wait for each other": {[]Contact{{"127.0.0.2:1", empty(2)}, {Address: "127.0.0.4:1"}, {Address: "127.0.1.1:1"}},
			[]Contact{third}, "own:1 (at 127.0.0.4:1;"},
		"another name's silent address is awaited": {[]Contact{self}, []Contact{third, {Address: "10.0.0.4:1"}}, "other:1 (at 10.0.0.4:1;"},
		"unless its node stands for the name": {[]Contact{self}, []Contact{{"10.0.0.3:1", empty(3, other)}, {Address: "10.0.0.4:1"}},
			"founds with [2 3]"},
	} {
		s := Search{Self: Identity{Node: 2, Directory: "dir2"}, Seeds: seeds, Contacts: map[string][]Contact{own: c.own, other: c.other},
			Interfaces: []netip.Addr{netip.MustParseAddr("192.168.0.2")}}
		step := s.Decide()
		var founders []msg.NodeID
		for _, f := range step.Identity.Founders {
			founders = append(founders, f.Node)
		}
		if got := fmt.Sprintf("founds with %v, joins %s, waits: %v", founders, step.Join, step.Wait); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// searcher is a node that surveys one address at a time, so that others act in between.
type searcher struct {
	Search
	standsFor []string
	pending   []func()
}

// generatedNetwork has nodes with one or two addresses, and seeds whose names lead to any of them. If a cluster exists, one of the names
// includes a member, and the others may lack anybody.
type generatedNetwork struct {
	*rand.Rand
	nodes []*searcher
	names map[string][]int
	// loss is the share of the requests to each node that get no response.
	loss []float64
}

func generateNetwork(seed uint64) *generatedNetwork {
	n := &generatedNetwork{Rand: rand.New(rand.NewPCG(seed, 2)), names: map[string][]int{}}
	size := 1 + n.IntN(6)
	for i := range 1 + n.IntN(3) {
		n.names[fmt.Sprintf("name%d:1", i)] = n.Perm(size)[:1+n.IntN(min(size, 3))]
	}
	for i, id := range n.Perm(size) {
		s := &searcher{Search: Search{Self: Identity{Node: msg.NodeID(id), Directory: fmt.Sprint("dir", i)},
			Seeds: slices.Sorted(maps.Keys(n.names)), Interfaces: []netip.Addr{netip.AddrFrom4([4]byte{192, 168, 0, byte(i)})}}}
		n.nodes, n.loss = append(n.nodes, s), append(n.loss, []float64{0, 0, 0.5, 1}[n.IntN(4)])
	}
	if n.IntN(2) == 0 {
		member := n.nodes[n.names["name0:1"][0]]
		member.Self = member.Self.AsOnlyFounder()
	}
	return n
}

// step lets a node send its next request, or decide when it has sent all.
func (n *generatedNetwork) step(s *searcher) {
	if len(s.pending) > 0 {
		s.pending[0]()
		s.pending = s.pending[1:]
		return
	}
	s.standsFor = s.StandsFor()
	if step := s.Decide(); step.Identity.IsMember() {
		s.Self = step.Identity
	} else if step.Join != "" {
		s.Self = s.Self.asMember(n.nodes[ipOf(step.Join).As4()[3]].Self.Cluster, "", 99, nil)
	}
	s.Contacts = map[string][]Contact{}
	for _, seed := range s.Seeds {
		for _, i := range n.names[seed] {
			s.pending = append(s.pending, func() { s.Contacts[seed] = append(s.Contacts[seed], n.ask(s, i)) })
			if len(n.names[seed]) == 1 && i%2 == 0 { // the node does not listen on its second interface
				s.Contacts[seed] = []Contact{{Address: fmt.Sprintf("192.168.0.%d:1", i)}}
			}
		}
	}
	n.Shuffle(len(s.pending), func(a, b int) { s.pending[a], s.pending[b] = s.pending[b], s.pending[a] })
}

func (n *generatedNetwork) ask(from *searcher, i int) Contact {
	c := Contact{Address: fmt.Sprintf("10.0.0.%d:1", i)}
	if to := n.nodes[i]; to == from || n.Float64() >= n.loss[i] {
		c.Answer = new(to.Self.Answer(to.Seeds))
		c.Answer.StandsFor = to.standsFor
	}
	return c
}

// run returns the nodes of each cluster after some steps, and the empty ones under "".
func (n *generatedNetwork) run(steps int) map[string][]msg.NodeID {
	for range steps {
		if s := n.nodes[n.IntN(len(n.nodes))]; !s.Self.IsMember() {
			n.step(s)
		}
	}
	clusters := map[string][]msg.NodeID{}
	for _, s := range n.nodes {
		clusters[s.Self.Cluster] = append(clusters[s.Self.Cluster], s.Self.Node)
	}
	return clusters
}

func TestNoSecondClusterFormsWhicheverNodesAreSilent(t *testing.T) {
	for seed := range uint64(2000) {
		n := generateNetwork(seed)
		n.run(300)
		clear(n.loss)
		if got := n.run(1000); len(got) != 1 || got[""] != nil {
			t.Fatalf("seed %d, names %v: got the clusters %v, want one with all nodes", seed, n.names, got)
		}
	}
}
