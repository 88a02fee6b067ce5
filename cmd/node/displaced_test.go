package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/scratch"
)

// growFromOne returns a cluster whose first node has no seeds, and keeps its peer port when it is stopped.
func growFromOne(t *testing.T, size int) []*Node {
	t.Helper()
	first := options(t, scratch.Dir(t))
	first.Peer = ports.Free(t, 1)[0]
	nodes := []*Node{start(t, first)}
	for id := 2; id <= size; id++ {
		o := withPeers(options(t, scratch.Dir(t)), first.Peer)
		o.ID = msg.NodeID(id)
		nodes = append(nodes, start(t, o))
	}
	return nodes
}

func TestEmptiedFirstNodeStopsServingUntilItIsStartedWithSeeds(t *testing.T) {
	long.Test(t)
	t.Parallel()
	nodes := growFromOne(t, 3)
	poll.Until(t, "three voters", func() bool {
		return !slices.ContainsFunc(nodes, func(n *Node) bool {
			log, _ := n.actors.host.Partition(metadataPartition)
			members := log.View().Members()
			return len(members) < 3 || slices.ContainsFunc(members, func(m msg.Member) bool { return m.Learner })
		})
	})
	stop(t, nodes[0])
	o := options(t, scratch.Dir(t))
	o.Peer = nodes[0].o.Peer
	emptied := start(t, o)
	var seed string
	poll.NoError(t, func() error {
		status, text := get(t, emptied, "/readyz")
		_, remedy, _ := strings.Cut(text, "--seeds ")
		_, err := fmt.Sscanf(remedy, "%q", &seed)
		return poll.Want(status == http.StatusServiceUnavailable && err == nil, "got %d %q, want 503 and --seeds", status, text)
	})
	poll.Until(t, "the Kafka listener is closed", func() bool {
		c, err := net.Dial("tcp", emptied.KafkaAddr())
		return err != nil || c.Close() != nil
	})
	for _, path := range []string{"/healthz", "/metrics"} {
		if status, text := get(t, emptied, path); status != http.StatusOK {
			t.Errorf("%s: got %d %q, want 200, so that no supervisor starts the node again", path, status, text)
		}
	}
	stop(t, emptied)

	o.Dir, o.Seeds = scratch.Dir(t), []string{seed}
	if got, want := start(t, o).ClusterID(), nodes[1].ClusterID(); got != want {
		t.Errorf("after the remedy: got the cluster %s, want %s", got, want)
	}
}

func TestEmptiedOnlyVoterJoinsOnceTheMetadataIsRecovered(t *testing.T) {
	t.Parallel()
	nodes := growFromOne(t, 2)
	stop(t, nodes[0])
	o := withPeers(options(t, scratch.Dir(t)), nodes[1].PeerAddr())
	o.Peer = nodes[0].o.Peer
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	var emptied *Node
	started := make(chan error, 1)
	go func() {
		var err error
		emptied, err = Start(ctx, o)
		started <- err
	}()
	poll.NoError(t, func() error { return nodes[1].RecoverMetadata(ctx) })
	if err := <-started; err != nil {
		t.Fatalf("after the recovery: got %v, want the node to start", err)
	}
	defer stop(t, emptied)
	if got, want := emptied.ClusterID(), nodes[1].ClusterID(); got != want {
		t.Errorf("got the cluster %s, want %s", got, want)
	}
}

func TestOnlyItsOwnIDAndAddressDisplaceANode(t *testing.T) {
	t.Parallel()
	nodes := growFromOne(t, 2)
	stop(t, nodes[0])
	address, caller := nodes[0].o.Peer, nodes[1].self()
	for name, change := range map[string]func(*Options){
		"another id":   func(o *Options) { o.ID = 7 },
		"another name": func(o *Options) { o.PeerAdvertise = withHost("localhost", address) },
	} {
		o := options(t, scratch.Dir(t))
		o.Peer = address
		change(&o)
		stranger := start(t, o)
		if stranger.network.joining.ExpectsSelfAt(t.Context(), caller, stranger.peerAddress()) || stranger.Serves() != nil {
			t.Errorf("%s: got a node that is taken for the member (%v), want it to serve", name, stranger.Serves())
		}
		stop(t, stranger)
	}

	o := options(t, scratch.Dir(t))
	o.Peer = address
	stranger := start(t, o)
	poll.Until(t, "the remedy for a stranger", func() bool { return strings.Contains(fmt.Sprint(stranger.Serves()), "another --peer") })
	stop(t, stranger)
	createTopic(t, start(t, withPeers(o)), "served", 1)
}
