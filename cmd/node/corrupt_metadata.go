package node

import (
	"fmt"

	"github.com/troupe/troupe/cmd/node/replicas"
	"github.com/troupe/troupe/wal"
)

// failOnCorruptMetadata ends the start of a single node whose metadata log is corrupt. It would wait for the metadata in vain.
func (n *Node) failOnCorruptMetadata(log string, d wal.Damage) {
	if log == metadataPartition.String() && !n.startup.isUpToDate() && len(n.member.identity.Load().Founders) == 1 &&
		len(n.network.links.Peers()) == 0 {
		n.startup.fail(fmt.Errorf("reading the only replica of the cluster's metadata: %w", &wal.DamagedError{Damage: d}))
	}
}

// removableLogs returns the logs among which a start deletes those that the metadata doesn't know. After a repair of the metadata, these
// may belong to a topic whose creation was dropped, so there are none.
func (n *Node) removableLogs(all replicas.Logs) replicas.Logs {
	kept := n.store.RepairCopy(metadataPartition.String())
	if kept == "" {
		return replicas.ListLogs(all)
	}
	n.log.Warn().Str("copy", kept).Msg("the metadata log was repaired, so logs of unknown topics are kept: check topics, configs, users " +
		"and ACLs, and then delete the copy")
	return unlistedLogs{all}
}

type unlistedLogs struct{ all replicas.Logs }

func (l unlistedLogs) Remove(name string) error { return l.all.Remove(name) }

func (unlistedLogs) Logs() ([]string, error) { return nil, nil }
