package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/joining"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// The pause between two rounds of requests to the seeds grows from minSeedPause to maxSeedPause.
const (
	minSeedPause = 20 * time.Millisecond
	maxSeedPause = 200 * time.Millisecond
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
		n.network.joining.Survey(ctx, &f, n.discovered()...)
		v := f.Decide()
		if v.Identity.IsMember() {
			return n.becomeFounder(v.Identity)
		}
		if v.Join != "" {
			v.Identity, v.Wait = n.network.joining.JoinAt(ctx, v)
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
	if err := datadir.WriteIdentity(n.o.Dir, id); err != nil {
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

func (n *Node) discovered() []string {
	if n.o.Discovered == nil {
		return nil
	}
	return n.o.Discovered()
}

// resolve implements joining.Options.Resolve.
func (n *Node) resolve(ctx context.Context, seed string) ([]string, error) {
	return n.network.dialer.Resolve(ctx, n.dialAddress(seed))
}

// confirm implements joining.Options.Confirm.
func (n *Node) confirm(ctx context.Context, seed, address string) error {
	return n.network.dialer.Confirm(ctx, n.dialAddress(seed), address)
}

// sendRequest implements joining.Options.Send. The caller has applied dialAddress.
func (n *Node) sendRequest(ctx context.Context, address string, request []byte) (peerlink.Identity, []byte, error) {
	return peerlink.Ask(ctx, n.network.dialer.Dial, n.peerSecurity(), address, n.self(), request)
}

// requestJoin asks the controller to add another node to the cluster.
func (n *Node) requestJoin(from peerlink.Identity, answer *bootstrap.Answer) error {
	if !n.member.identity.Load().IsMember() || n.stage() < actorsStarted {
		return fmt.Errorf("node %d does not belong to a cluster yet, or is still starting", n.o.ID)
	}
	if err := n.missingMajority(); err != nil {
		return err
	}
	answered := make(chan error, 1)
	request := &msg.JoinCluster{Node: from.Node, Directory: from.Directory, Peer: from.Peer}
	request.Done = func(err error) { answered <- err }
	if err := n.clusterController().Post(request); errors.Is(err, msg.ErrStopped) {
		return fmt.Errorf("node %d reaches no controller, as the metadata log is electing its leader", n.o.ID)
	} else if err != nil {
		return fmt.Errorf("the cluster's controller does not accept requests: %w", err)
	}
	gaveUp := make(chan struct{})
	timer := n.o.Clock.AfterFunc(joining.JoinTimeout, func() { close(gaveUp) })
	defer timer.Stop()
	select {
	case err := <-answered:
		answer.RaftID = request.RaftID
		return err
	case <-gaveUp:
		return errors.New("the cluster's controller does not respond")
	}
}

// missingMajority returns an error if this node reaches no majority of the metadata log's voters. An emptied node can't make up for one.
func (n *Node) missingMajority() error {
	voters := n.metadataVoters()
	missing := slices.DeleteFunc(slices.Clone(voters), func(v msg.NodeID) bool { return v == n.o.ID || n.network.announcer.Reaches(v) })
	if leader, known := n.actors.host.Leadership(metadataPartition); 2*len(missing) < len(voters) ||
		known && leader.Leader != msg.NoNode && !slices.Contains(missing, leader.Leader) { // the image may be behind a recovery
		return nil
	}
	return fmt.Errorf("the cluster's metadata has no majority, as node %d lacks the voters %v of %v: start them with their data "+
		"directories, since an empty one has no vote; only if these are lost for good, see "+
		"docs/recover/failures.md#the-metadata-has-lost-its-quorum", n.o.ID, missing, voters)
}

// metadataVoters returns the voters of the metadata log, sorted. They are the founders until this node has an image.
func (n *Node) metadataVoters() (voters []msg.NodeID) {
	for _, q := range n.image.Load().Quorum() {
		if q.Voter {
			voters = append(voters, q.Node)
		}
	}
	if len(voters) == 0 {
		for _, founder := range n.member.identity.Load().Founders {
			voters = append(voters, founder.Node)
		}
	}
	slices.Sort(voters)
	return voters
}
