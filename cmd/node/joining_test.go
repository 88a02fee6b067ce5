package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/scratch"
)

// underOneName gives the name "brokers" an address for each of the peer listeners, beginning with the one at first.
func underOneName(o *Options, peers []string, first int) {
	o.Seeds = []string{"brokers:1"}
	o.Lookup = func(context.Context, string) (addresses []string, _ error) {
		for i := range peers {
			addresses = append(addresses, netip.AddrFrom4([4]byte{192, 0, 2, byte((first + i) % len(peers))}).String())
		}
		return addresses, nil
	}
	o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if at := netip.MustParseAddrPort(address); !at.Addr().IsLoopback() {
			address = peers[at.Addr().As4()[3]]
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
}

// startTogether starts three empty nodes at the same time.
func startTogether(t *testing.T, change func(o *Options, peers []string, i int)) []*Node {
	t.Helper()
	peers := ports.Free(t, 3)
	nodes := make([]*Node, len(peers))
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	var starts sync.WaitGroup
	for i, peer := range peers {
		o := options(t, scratch.Dir(t))
		o.ID, o.Peer = msg.NodeID(i+1), peer
		change(&o, peers, i)
		starts.Go(func() {
			var err error
			if nodes[i], err = Start(ctx, o); err != nil {
				t.Errorf("node %d: got %v, want it to start", o.ID, err)
				return
			}
			t.Cleanup(func() { stop(t, nodes[i]) })
		})
	}
	starts.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return nodes
}

func TestNodesWithOneNameAsTheirSeedFormOneCluster(t *testing.T) {
	t.Parallel()
	nodes := startTogether(t, underOneName)
	for _, n := range nodes {
		if got, want := n.ClusterID(), nodes[0].ClusterID(); got != want {
			t.Errorf("node %d: got the cluster %s, want %s", n.o.ID, got, want)
		}
	}
}

func TestMembersWithNewAddressesFindEachOtherUnderOneName(t *testing.T) {
	t.Parallel()
	var dirs []string
	for _, n := range startTogether(t, func(o *Options, peers []string, _ int) { o.Seeds, dirs = peers, append(dirs, o.Dir) }) {
		stop(t, n)
	}
	startTogether(t, func(o *Options, peers []string, i int) {
		o.Dir = dirs[i]
		underOneName(o, peers, i)
	})
}

func TestSeedWithAClusterOfItsOwnIsAWarningWhileItRuns(t *testing.T) {
	t.Parallel()
	theirs := start(t, withPeers(options(t, scratch.Dir(t))))
	o := withPeers(options(t, scratch.Dir(t)))
	stop(t, start(t, o))
	o.Peer = ports.Free(t, 1)[0]
	underOneName(&o, []string{o.Peer, theirs.PeerAddr()}, 0)
	ours := start(t, o)
	awaitWarning := func(want bool) {
		t.Helper()
		poll.NoError(t, func() error {
			_, faults := get(t, ours, "/admin/faults")
			return poll.Want(strings.Contains(faults, "foreign_seed") == want, "got the faults %s, want foreign_seed: %v", faults, want)
		})
	}
	awaitWarning(true)
	if got := ours.health.Details(func(string) bool { return true })["foreign_seed"]; !strings.Contains(got, theirs.ClusterID()) {
		t.Errorf("got the detail %q, want the other cluster's id", got)
	}
	if fault := ours.health.BlockingFault(); fault != nil {
		t.Errorf("got %v, want no fault that fails the check", fault)
	}
	stop(t, theirs)
	ours.watchers.Seeds.Check(t.Context())
	awaitWarning(false)
}

// The first lookup leads to a stranger, and the name servers are silent from then on, until they give up.
func TestEmptyNodeDoesNotJoinAtAnAddressThatNoLookupConfirms(t *testing.T) {
	t.Parallel()
	stranger := start(t, withPeers(options(t, scratch.Dir(t))))
	o := withPeers(options(t, scratch.Dir(t)))
	o.ID = 2
	underOneName(&o, []string{stranger.PeerAddr()}, 0)
	var lookups atomic.Int64
	first := o.Lookup
	o.Lookup = func(ctx context.Context, host string) ([]string, error) {
		if lookups.Add(1) == 1 {
			return first(ctx, host)
		}
		time.Sleep(300 * time.Millisecond)
		return nil, errors.New("timeout")
	}
	awaitWaitReason(t, o, "no response from seeds brokers:1")
	if got := stranger.Image().Quorum(); len(got) != 1 {
		t.Errorf("got the members %v in the stranger's cluster, want one", got)
	}
}

func TestEmptiedNodeReportsTheMissingMajority(t *testing.T) {
	t.Parallel()
	nodes := startTogether(t, func(o *Options, peers []string, _ int) { o.Seeds = peers })
	stop(t, nodes[1])
	stop(t, nodes[2])
	o := withPeers(options(t, scratch.Dir(t)), nodes[0].PeerAddr())
	o.ID = 2
	awaitWaitReason(t, o, "node 1 lacks the voters [2 3] of [1 2 3]: start them with their data directories")
}

// awaitWaitReason starts a node, and stops it when it waits for that reason.
func awaitWaitReason(t *testing.T, o Options, want string) {
	t.Helper()
	n, err := newNode(o.withDefaults())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	started := make(chan error)
	go func() { started <- n.start(ctx) }()
	poll.NoError(t, func() error {
		err := n.Serves()
		return poll.Want(strings.Contains(fmt.Sprint(err), want), "got %v, want %q", err, want)
	})
	cancel()
	if err := <-started; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v from the start, want it to wait", err)
	}
	stop(t, n)
}

func TestEachReasonForWaitingIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	n := &Node{log: zerolog.New(&log)}
	for i := range 10 {
		n.setWaitReason(fmt.Errorf("no response from seed n%d", i%2))
	}
	if got := log.String(); strings.Count(got, "seed n0") != 1 || strings.Count(got, "seed n1") != 1 {
		t.Errorf("got %q, want one line for each seed", got)
	}
}
