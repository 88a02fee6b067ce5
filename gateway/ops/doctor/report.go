package doctor

import (
	"time"

	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// Report is what a node knows of itself beyond its configs.
type Report struct {
	adminapi.Health
	Machine
	Version  string `json:"version"`
	LogLevel string `json:"log_level"`
	// Memory is what the process may use in bytes, or 0 if that is unknown.
	Memory           int64 `json:"memory"`
	ActivePartitions int   `json:"active_partitions"`
	// ClockAhead is relative to the median of the nodes.
	ClockAhead time.Duration `json:"clock_ahead_ns"`
	// CertificateExpires is zero without TLS.
	CertificateExpires time.Time `json:"certificate_expires,omitzero"`
	// ListenerCertificates has the expiry of those that Kafka listeners have of their own, by their file or config.
	ListenerCertificates map[string]time.Time `json:"listener_certificates_expire,omitempty"`
	Seeds                []string             `json:"seeds"`
	Directories          []Directory          `json:"directories"`
	// Topics counts those of the cluster, also if the user may not describe them.
	Topics             int  `json:"topics"`
	ObjectStoreFailing bool `json:"object_store_failing"`
	// ObjectStoreMissing means that the cluster has an object store, and the node was started without one.
	ObjectStoreMissing bool          `json:"object_store_missing,omitempty"`
	RestorePoints      RestorePoints `json:"restore_points,omitzero"`
	// AwaitsAdoption means that the cluster was restored, and has not adopted its store.
	AwaitsAdoption bool `json:"awaits_adoption,omitempty"`
	// DeletionSuspended means that the cluster deletes no objects until an operator allows it.
	DeletionSuspended bool `json:"object_deletion_suspended,omitempty"`
	// Faults are those of the whole cluster. Details complete those of this node.
	Faults  []clusterhealth.Fault          `json:"faults"`
	Details map[clusterhealth.Cause]string `json:"fault_details,omitempty"`
	// Drained are the nodes of the cluster that are drained, and not being decommissioned.
	Drained []int32 `json:"drained,omitempty"`
	// OtherPasswords names the users whose stored password was not the one in the node's configuration when it started.
	OtherPasswords []string `json:"users_with_other_passwords,omitempty"`
	// ExpiringJobs counts the unfinished records that retention deletes soon, in the share groups that the node coordinates.
	ExpiringJobs int64   `json:"expiring_jobs,omitempty"`
	Holdups      Holdups `json:"holdups,omitzero"`
	// LateTransactions names the partitions led by the node, as TOPIC:PARTITION, in which a transaction has outlasted every timeout.
	LateTransactions []string       `json:"late_transactions,omitempty"`
	ReceiveBuffers   ReceiveBuffers `json:"receive_buffers,omitzero"`
	// Files are for a bundle, by name. They are sent only on request.
	Files map[string]string `json:"files,omitempty"`
}

// Holdups names the partitions of a node whose compaction, retention or catching up is held up, by the cause (partitions.Holdup).
type Holdups struct {
	CompactionLacksRoom []string `json:"compaction_lacks_room,omitempty"`
	CompactionHeldBack  []string `json:"compaction_held_back,omitempty"`
	FutureTimestamp     []string `json:"future_timestamp,omitempty"`
	CopyLacksRoom       []string `json:"copy_lacks_room,omitempty"`
}

// ReceiveBuffers counts the client connections whose receive buffers the kernel has enlarged, as it does for those that send much. Bytes is
// what these take when they are full, as while the node holds its producers back. No budget of the node covers that.
type ReceiveBuffers struct {
	Connections int   `json:"connections"`
	Bytes       int64 `json:"bytes"`
}

// Machine describes where a node runs. What is unknown is zero.
type Machine struct {
	Host      string `json:"host"`
	Linux     string `json:"linux"`
	OpenFiles uint64 `json:"open_files_limit"`
}

// Directory is a data directory. Sizes are those of its disk in bytes, or -1.
type Directory struct {
	Path       string `json:"path"`
	FileSystem string `json:"file_system"`
	Free       int64  `json:"free"`
	Total      int64  `json:"total"`
	// Anonymous is the result of OnAnonymousVolume.
	Anonymous bool `json:"anonymous_volume,omitempty"`
}
