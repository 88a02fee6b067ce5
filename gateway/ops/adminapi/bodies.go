package adminapi

import "github.com/troupe/troupe/actors/msg"

// Node describes a node in the response to GET /admin/nodes.
type Node struct {
	ID       msg.NodeID `json:"id"`
	Rack     string     `json:"rack,omitempty"`
	Fenced   bool       `json:"fenced"`
	Draining bool       `json:"draining"`
	Leaving  bool       `json:"leaving"`
	Health
	// Warnings are only in the response to a drain. They say what the node's stop costs even then.
	Warnings []string `json:"warnings,omitempty"`
}

// Balanced is the response to POST /admin/balance: how many replicas are being moved, and for how many partitions a
// change of the leader was requested.
type Balanced struct {
	Moves   int `json:"moves"`
	Leaders int `json:"leaders"`
}

// Partition is the response to GET /admin/partitions: the state of a partition, as its leader sees it.
type Partition struct {
	Topic         string     `json:"topic"`
	Partition     int32      `json:"partition"`
	Leader        msg.NodeID `json:"leader"`
	Epoch         int32      `json:"epoch"`
	LogStart      int64      `json:"log_start"`
	HighWatermark int64      `json:"high_watermark"`
	LogEnd        int64      `json:"log_end"`
	Replicas      []Replica  `json:"replicas"`
}

// Replica describes one replica of a partition. Numbers that are not known are -1.
type Replica struct {
	Node   msg.NodeID `json:"node"`
	RaftID uint64     `json:"raft_id"`
	// Voter is false for a learner, a replica that is being added.
	Voter bool `json:"voter"`
	// LogEnd is the offset after the replica's last record. Lag is how many records it is behind the leader.
	LogEnd int64 `json:"log_end"`
	Lag    int64 `json:"lag"`
	// HeardMillis is the time since the leader last heard from the replica, and CaughtUpMillis the time since the
	// replica last had all records.
	HeardMillis    int64 `json:"heard_ms"`
	CaughtUpMillis int64 `json:"caught_up_ms"`
	// Doing is the state of the replication, if it is not the normal one: probing, snapshot, paused or joining.
	Doing string `json:"doing,omitempty"`
}

// Recovered is the response to POST /admin/partitions/TOPIC/NUMBER/recover-unsafe: the replica on Node is the only
// voter. The replicas on the nodes in Left can't return under their raft ids.
type Recovered struct {
	Topic     string       `json:"topic"`
	Partition int32        `json:"partition"`
	Node      msg.NodeID   `json:"node"`
	Left      []msg.NodeID `json:"left"`
	// Empty means that recover-lost has started the partition without records. Node is then its preferred leader.
	Empty bool `json:"empty,omitempty"`
}

// Fork is the body of POST /admin/topics/TOPIC/fork.
type Fork struct {
	// Topic is the name of the new topic.
	Topic string `json:"topic"`
	// Ends has the offset after the last record for each partition, in order. Without it, the new topic gets all records. A
	// partition ends earlier if the new topic would otherwise get part of a transaction.
	Ends []int64 `json:"ends,omitempty"`
	// Configs replace those of the source with the same names, or all if OnlyConfigs is set.
	Configs      map[string]string `json:"configs,omitempty"`
	OnlyConfigs  bool              `json:"only_configs,omitempty"`
	ValidateOnly bool              `json:"validate_only,omitempty"`
	// Original is the topic whose backup the source holds, if that is the staging topic of a restore under another name.
	Original string `json:"original,omitempty"`
	// SkipACLs creates the topic although a DENY of reading the source, or the original, does not apply to it.
	SkipACLs bool `json:"skip_acls,omitempty"`
	// AcceptLoss allows a point within the records that a restore, an import or a link has copied to the source.
	AcceptLoss bool `json:"accept_loss,omitempty"`
}

// Forked is the response to POST /admin/topics/TOPIC/fork. ID is empty if the request was only validated. Partitions
// then has only the ends of a point in the past, and is empty if the cluster has had no transactions.
type Forked struct {
	Source     string            `json:"source"`
	Topic      string            `json:"topic"`
	ID         string            `json:"id,omitempty"`
	Partitions []ForkedPartition `json:"partitions"`
	// Warnings say why the new topic may differ from what the source had at the point.
	Warnings []string `json:"warnings,omitempty"`
}

// ForkedPartition describes a partition of a forked topic. End is the offset after the last record that it shares with the
// source. The replicas on the nodes in Copying receive the records from the others.
type ForkedPartition struct {
	Partition int          `json:"partition"`
	LogStart  int64        `json:"log_start"`
	End       int64        `json:"end"`
	Copying   []msg.NodeID `json:"copying,omitempty"`
}
