// Package datadir creates data directories, and reads and writes the files that a node keeps there beside those of package wal:
//
//	node.json             whose the directory is; coordinator/bootstrap defines its content
//	node.json.copy        the same, for the operator to restore it from
//	listeners.json        which addresses were chosen at the last start, in the first directory of a node with an object store
//	peers.json            the last known addresses of the other nodes, in the first directory only
//	managed-users.json    the users of a Kafka container's last start (cmd/node/declared), in the first directory only
//	certified-hosts.json  the hosts that the listeners' certificates have had, in the first directory only
//
// A file is replaced atomically and durably. A directory that has logs but no identity never gets a new one.
package datadir
