package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/gateway/http"
)

// restoreLogInterval is how often the progress of a cluster's restore is logged, if it has changed.
const restoreLogInterval = 2 * time.Second

func (o *Options) checkRestore() error {
	switch {
	case o.restores() && o.ObjectStore == nil:
		return errors.New("--restore-from needs the --object-store that has the restore points")
	case !o.restores() && len(o.RestoreSkip) > 0:
		return errors.New("--restore-skip has no effect without --restore-from")
	case !o.restores() && (o.RestoreAllowGaps || o.RestoreReadOnly):
		return errors.New("--restore-allow-gaps and --restore-read-only have no effect without --restore-from")
	}
	return nil
}

func (o *Options) restores() bool { return o.RestoreFrom.Storage != "" }

// startRestorer lets the node take part in restores.
func (n *Node) startRestorer(context.Context) error {
	n.actors.restorer = restore.New(restore.Options{Admin: n.adminClient(), Store: n.objects.Bound, Logs: n.directories,
		Directory: n.actors.host, Log: n.log, Context: n.lifetime.running})
	_, err := n.actors.system.Spawn(n.actors.restorer.Founder())
	return err
}

// topicRestorer is only called once /admin is open.
func (n *Node) topicRestorer() http.TopicRestorer { return n.actors.restorer }

// awaitRestore keeps the listeners for clients closed until the cluster is restored, if it was founded for that.
func (n *Node) awaitRestore(ctx context.Context) error {
	if n.Image().Collector().Restoring {
		if err := n.restoreCluster(ctx); err != nil {
			return err
		}
	} else if n.o.restores() {
		n.log.Warn().Msg("--restore-from has no effect, since the cluster exists already")
	}
	image := n.Image()
	if id := n.o.RestoreFrom.Storage; id != "" && id != image.StorageID() {
		return fmt.Errorf("the node belongs to a cluster that was not restored from %s: give --restore-from to all nodes, with empty data "+
			"directories, or to none", id)
	}
	state := image.Collector()
	if state.RestoredFrom == "" && n.o.RestoreReadOnly {
		return errors.New("--restore-read-only is for a restore, but the node belongs to a cluster that uses the object store as its " +
			"own: to rehearse a restore, start with empty data directories and seeds of their own; to run this cluster, which then " +
			"changes the store, remove the flag")
	}
	if state.RestoredFrom == "" {
		return nil
	}
	if err := n.o.checkAccess(state.Access, image); err != nil {
		return err
	}
	n.log.Warn().Str("point", state.RestoredFrom).Msg("the cluster was restored: retention and restore points wait for `troupe storage " +
		"adopt`, which must not run while the original lives; see docs/recover/restore-points.md")
	if err := n.configs().CheckDelivers(image); err != nil {
		n.log.Warn().Msg(err.Error())
	}
	return nil
}

func (n *Node) restoreCluster(ctx context.Context) error {
	if n.o.ObjectStore == nil {
		return errors.New("the cluster is being restored, so this node needs its --object-store")
	}
	c := n.actors.restorer.Cluster(restore.ClusterOptions{From: n.o.RestoreFrom, Store: n.o.ObjectStore, Skip: n.o.RestoreSkip,
		AllowGaps: n.o.RestoreAllowGaps, ReadOnly: n.o.RestoreReadOnly,
		Directory: n.member.identity.Load().Directory, CheckAccess: n.o.checkAccess})
	running, end := context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() {
		defer end()
		result <- c.Run(ctx)
	}()
	for ok := true; ok; ok = clock.Sleep(running, n.o.Clock, restoreLogInterval) {
		if progress := errors.New(c.Progress()); n.swapWaitReason(progress) {
			n.log.Info().Err(progress).Msg("waiting")
		}
	}
	n.setWaitReason(nil)
	return <-result
}

// restoreWaitReason returns the progress of the cluster's restore, or nil if there is none.
func (n *Node) restoreWaitReason() error {
	if !n.Image().Collector().Restoring {
		return nil
	}
	if reason := n.startup.waitReason.Load(); reason != nil && *reason != nil {
		return *reason
	}
	return errors.New("restoring the cluster")
}

// expiresOffsets reports whether the offsets of groups may expire. Those of a restored cluster are as old as its point.
func (n *Node) expiresOffsets() bool {
	return n.monitor.TrustsClock() && n.Image().Collector().RestoredFrom == ""
}
