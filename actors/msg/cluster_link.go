package msg

import "time"

// The topic configs of copies. A topic is linked while it has LinkNameConfig and StoredBatchesConfig is true.
const (
	StoredBatchesConfig = "accept.stored.batches"
	ImportSourceConfig  = "import.source"
	ImportEndsConfig    = "import.ends"
	LinkNameConfig      = "link.name"
	LinkPathConfig      = "link.path"
)

// CopyConfigs are the configs that make a topic the copy of one in another cluster. A fork, backup or copy of it must not have them.
var CopyConfigs = []string{ImportSourceConfig, ImportEndsConfig, StoredBatchesConfig, LinkNameConfig, LinkPathConfig}

// BackupSource is the ImportSourceConfig of the topic in which a restore stages its records.
const BackupSource = "backup"

// LinkLedgerTopic records which ACLs and quotas the links have copied. A link deletes those that it lists and the source lacks.
const LinkLedgerTopic = "__troupe_link"

// ReadOnlyLink is the reason for which a linked topic rejects producers.
const ReadOnlyLink = "the topic is the read-only copy of a cluster link: produce to the cluster that `troupe link list` shows as its source"

// PausedByLink is the reason for which producers have to retry while it is undecided whether a topic becomes a copy.
const PausedByLink = "writes to the topic are paused while a cluster link changes its direction: try again, and see `troupe link status`"

// StoredCredentialsTag is a tagged field of DescribeUserScramCredentials that Kafka ignores. A request with it asks for the stored
// credentials of all users. Troupe's response has them in the same field, as JSON of []ScramCredential, and no results.
const StoredCredentialsTag = 0x74726f

// LinkOf returns the name of the link that copies into a topic with these overrides, or "".
func LinkOf(overrides map[string]string) string {
	if overrides[StoredBatchesConfig] != "true" {
		return ""
	}
	return overrides[LinkNameConfig]
}

// ClusterLink copies topics from another cluster into this one (gateway/mirror/link). It is part of the metadata.
type ClusterLink struct {
	Name string `json:"name"`
	// Version grows by 1 with each change. It begins above those of all deleted links, and above 0.
	Version       int64           `json:"version"`
	SourceCluster string          `json:"source_cluster"`
	Settings      LinkSettings    `json:"settings"`
	Credentials   LinkCredentials `json:"credentials,omitzero"`
	Paused        bool            `json:"paused,omitempty"`
	// FailedOver is set once the whole link has failed over. It copies nothing then.
	FailedOver bool `json:"failed_over,omitempty"`
	// Topics are those that the link does not copy now, by their name here.
	Topics map[string]LinkTopic `json:"topics,omitempty"`
	// Forks are the topics in which failbacks have kept records.
	Forks []LinkFork `json:"forks,omitempty"`
}

// LinkSettings say what a link copies, and from where. They hold no secret.
type LinkSettings struct {
	// Bootstrap lists Kafka listeners of the source, HOST:PORT,….
	Bootstrap string `json:"bootstrap"`
	// Topics, Excluded and ExcludedGroups are patterns of path.Match. No Topics stands for all.
	Topics         []string `json:"topics,omitempty"`
	Excluded       []string `json:"excluded,omitempty"`
	ExcludedGroups []string `json:"excluded_groups,omitempty"`
	// Skip has some of groups, acls, quotas and users.
	Skip []string `json:"skip,omitempty"`
	// Prefix precedes the names of the copies.
	Prefix string `json:"prefix,omitempty"`
	// ReplicationFactor is that of the copies, 0 for the cluster's default.
	ReplicationFactor int16 `json:"replication_factor,omitempty"`
	// BytesPerSecond limits the bandwidth of the whole link, 0 is no limit.
	BytesPerSecond int64 `json:"bytes_per_second,omitempty"`
}

// LinkCredentials say how a link connects to its source. They must never be shown.
type LinkCredentials struct {
	TLS bool `json:"tls,omitempty"`
	// AnyName accepts certificates for other host names.
	AnyName bool `json:"any_name,omitempty"`
	// Authorities, Certificate and Key are texts in PEM format.
	Authorities string `json:"authorities,omitempty"`
	Certificate string `json:"certificate,omitempty"`
	Key         string `json:"key,omitempty"`
	// User and Password are those of a delegation token if Delegated is set.
	Mechanism string `json:"mechanism,omitempty"`
	User      string `json:"user,omitempty"`
	Password  string `json:"password,omitempty"`
	Delegated bool   `json:"delegated,omitempty"`
	// With OAUTHBEARER, User and Password are the id and the secret of a client, and Extensions is NAME=VALUE,…. With AWS_MSK_IAM they are
	// an access key, or empty for the node's role.
	TokenURL   string `json:"token_url,omitempty"`
	Scope      string `json:"scope,omitempty"`
	Extensions string `json:"extensions,omitempty"`
}

// LinkTopicState says why a link does not copy a topic.
type LinkTopicState string

const (
	// TopicFailedOver is the state of a copy that takes producers.
	TopicFailedOver LinkTopicState = "failed-over"
	// TopicClosed is the state of an original that is about to follow its former copy. Nobody writes to it.
	TopicClosed LinkTopicState = "closed"
	// TopicRewinding is the state of a closed topic while it loses the records that its former copy lacks.
	TopicRewinding LinkTopicState = "rewinding"
)

// LinkTopic is a topic that a link does not copy now.
type LinkTopic struct {
	State LinkTopicState `json:"state"`
	// ID is that of the topic here when it entered the state.
	ID TopicID `json:"id"`
	// Shared has for each partition an offset before which both clusters have the same records. It is nil if none is known.
	Shared []int64 `json:"shared,omitempty"`
	// FailoverTime is when a failover has opened the topic, in milliseconds. It is 0 after a switchover, and below metadata.SetBackLevel.
	FailoverTime int64 `json:"failover_time,omitempty"`
	// Configs are the overrides that a closed topic had before.
	Configs map[string]string `json:"configs,omitempty"`
	// Origin is the ImportSourceConfig that a rewinding topic gets, and Fork the topic that keeps its records. A closed topic has an Origin
	// while its failover is undone.
	Origin string `json:"origin,omitempty"`
	Fork   string `json:"fork,omitempty"`
}

// LinkFork is a topic with the records that another one had before a failback.
type LinkFork struct {
	Topic string `json:"topic"`
	Fork  string `json:"fork"`
	// From has for each partition the offset from which the records may be missing in the other cluster. It is nil if all may be.
	From []int64 `json:"from,omitempty"`
}

// AlterLink creates, changes or deletes a link, together with the configs of topics. It fails with INVALID_UPDATE_VERSION unless
// Link.Version is the present version of the link, or 0 for a new one.
type AlterLink struct {
	Completion
	Link   ClusterLink     `json:"link"`
	Delete bool            `json:"delete,omitempty"`
	Topics []LinkedConfigs `json:"topics,omitempty"`
}

// LinkedConfigs replace the CopyConfigs of a topic.
type LinkedConfigs struct {
	ID      TopicID           `json:"id"`
	Configs map[string]string `json:"configs,omitempty"`
}

// LinksName is the name of the actor that reports on the links of its node. Each node has one.
const LinksName = "cluster-links"

// AskLink asks a node about its part of a link.
type AskLink struct {
	Completion
	Name string `json:"name"`
	// Brief leaves out the partitions.
	Brief bool `json:"brief,omitempty"`
	// Trial has the node fail if the link lacks a permission for what it copies beside records.
	Trial bool `json:"trial,omitempty"`
	// Ends, if it is set, has the node copy the offsets of groups now. It holds the final ends of the partitions, by topic.
	Ends map[string][]int64 `json:"ends,omitempty"`

	Report LinkReport `json:"-"`
}

// LinkReport is what a node knows of a link. Topics have their names in the source.
type LinkReport struct {
	// Version is that of the link that the node runs, 0 if it has none.
	Version int64 `json:"version"`
	// Coordinates is set by the node that copies all but records. Only that one reports Failures, Skipped and Returned.
	Coordinates bool              `json:"coordinates,omitempty"`
	Partitions  []CopyProgress    `json:"partitions,omitempty"`
	Problems    []string          `json:"problems,omitempty"`
	Failures    map[string]string `json:"failures,omitempty"`
	// Skipped are the topics that the source has copied from this cluster.
	Skipped  []string                 `json:"skipped,omitempty"`
	Returned map[string]ReturnedTopic `json:"returned,omitempty"`
	// Warnings name what the copies lack. Unlike Problems, they don't keep the link from advancing.
	Warnings []string `json:"warnings,omitempty"`
	// TopicsAge is the age of the last list of the source's topics and partitions that the node has created here, or nil.
	TopicsAge *time.Duration `json:"topics_age,omitempty"`
}

// CopyProgress is how far a node has copied a partition. Its names in JSON are short, as a report has one for each.
type CopyProgress struct {
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	// Next is the end of the copy. Start and End are the log start and the high watermark of the source, as last heard.
	Next  int64 `json:"n"`
	Start int64 `json:"s,omitempty"`
	End   int64 `json:"e"`
	// Open is set if the copy waits for an open transaction.
	Open bool `json:"open,omitempty"`
	// Verified is set once the end of the copy was compared with the source, and Checked while no comparison is due.
	Verified bool `json:"v,omitempty"`
	Checked  bool `json:"c,omitempty"`
	// Behind is the age of the last moment of which the copy has all records, or -1 if that is unknown.
	Behind  time.Duration `json:"b"`
	Failure string        `json:"failure,omitempty"`
	// Stale is set if the node no longer copies the partition.
	Stale bool `json:"stale,omitempty"`
	// Unheard is set if the last fetch has failed, so that End is outdated.
	Unheard bool `json:"unheard,omitempty"`
}

// ReturnedTopic describes the original of a topic that has failed over.
type ReturnedTopic struct {
	// Ahead counts its offsets beyond those that both clusters share.
	Ahead int64 `json:"ahead"`
	// Written is set if it has got records since it was first seen after the failover.
	Written bool `json:"written,omitempty"`
}
