package adminapi

import (
	"context"
	"net/url"
)

// Restore is the request to create a topic from a restore point.
type Restore struct {
	// Source is the topic's name in the point.
	Source string `json:"source"`
	// At is the id of a point, or a time in RFC 3339 after which points are ignored. The newest one that has the topic is used,
	// if they are one history.
	At string `json:"at,omitempty"`
	// Configs replace those of the source with the same names.
	Configs map[string]string `json:"configs,omitempty"`
	// AllowGaps restores the remaining records if objects are missing or corrupt. The warnings name the gaps.
	AllowGaps bool `json:"allow_gaps,omitempty"`
	// AcceptLoss restores a tiered topic with missing objects without downloading it. Its consumers stop at the first of them.
	AcceptLoss bool `json:"accept_loss,omitempty"`
	// SkipACLs is that of Fork.
	SkipACLs bool `json:"skip_acls,omitempty"`
	// Groups has the response list the groups that had read the source. The caller commits their offsets.
	Groups bool `json:"groups,omitempty"`
}

// Restoring is the progress of a Restore.
type Restoring struct {
	Source string `json:"source"`
	Topic  string `json:"topic"`
	// Point is empty until one is chosen and checked.
	Point      string `json:"point"`
	Partitions int    `json:"partitions"`
	// Bytes is the size of the records that have to be downloaded.
	Bytes      int64 `json:"bytes"`
	Downloaded int64 `json:"downloaded"`
	// Retrying is the failure that delays the restore, or empty.
	Retrying string   `json:"retrying,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	Done     bool     `json:"done"`
	// Groups is set once a restore with Restore.Groups is done.
	Groups []RestoredGroup `json:"groups,omitempty"`
}

// RestoredGroup is a group that had read a restored topic at its point. The Offsets of a share group are its start offsets.
type RestoredGroup struct {
	Group   string            `json:"group"`
	Share   bool              `json:"share,omitempty"`
	Offsets []RestoredOffset  `json:"offsets"`
	Configs map[string]string `json:"configs,omitempty"`
}

// RestoredOffset is the offset that a group had in a partition.
type RestoredOffset struct {
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// Restore begins to create a topic. The node gives up unless Restoring is called at least once a minute.
func (c Client) Restore(ctx context.Context, topic string, q Restore) (Restoring, error) {
	return post[Restoring](ctx, c, "topics/"+url.PathEscape(topic)+"/restore", q)
}

// Restoring returns the progress of the node's last Restore of a topic, or its error.
func (c Client) Restoring(ctx context.Context, topic string) (Restoring, error) {
	return get[Restoring](ctx, c, "topics/"+url.PathEscape(topic)+"/restore")
}
