package top

import "github.com/troupe/troupe/actors/msg"

// Snapshot is the activity of a cluster in the last seconds. Rates are per second.
type Snapshot struct {
	// Seconds is the shortest time that a node has measured. Nodes begin at the first request, and Ready means that their windows are full.
	Seconds int  `json:"seconds"`
	Ready   bool `json:"ready"`
	// Missing are the nodes that have not responded, and are not known to be down.
	Missing  []msg.NodeID `json:"missing"`
	Findings []Finding    `json:"findings"`
	Slow     []SlowNode   `json:"slow"`
	// Total is the sum of all ActiveClients, also those that are not listed.
	Total         Usage       `json:"total"`
	ActiveClients int         `json:"active_clients"`
	Topics        []Topic     `json:"topics"`
	Partitions    []Partition `json:"partitions"`
	Users         []User      `json:"users"`
	Clients       []Client    `json:"clients"`
}

// Topic is the traffic of a topic, in stored bytes and without replication.
type Topic struct {
	Topic      string  `json:"topic"`
	BytesIn    float64 `json:"bytes_in"`
	RecordsIn  float64 `json:"records_in"`
	BytesOut   float64 `json:"bytes_out"`
	RecordsOut float64 `json:"records_out"`
}

// Partition is the traffic of a partition. Node has appended most of it.
type Partition struct {
	Topic
	Partition int32      `json:"partition"`
	Node      msg.NodeID `json:"node"`
}

// Usage is what clients do. Bytes are those of requests and responses.
type Usage struct {
	BytesIn   float64 `json:"bytes_in"`
	RecordsIn float64 `json:"records_in"`
	BytesOut  float64 `json:"bytes_out"`
	Requests  float64 `json:"requests"`
	Errors    float64 `json:"errors"`
	Connects  float64 `json:"connects"`
	Commits   float64 `json:"commits"`
	// BatchRecords is the average number of records in a produced batch.
	BatchRecords float64 `json:"batch_records"`
	// Throttled is the share of the time, from 0 to 1, in which a quota has paused the client, on the node where it is largest.
	Throttled float64 `json:"throttled"`
}

// User is the sum of a user's clients.
type User struct {
	User    string `json:"user"`
	Clients int    `json:"clients"`
	Usage
}

// Identity is what the connections of a client have in common. Unknown parts are empty.
type Identity struct {
	ID       string `json:"id"`
	User     string `json:"user"`
	Address  string `json:"address"`
	Protocol string `json:"protocol"`
	Library  string `json:"library"`
	Version  string `json:"version"`
}

// Client is the sum of a client's connections to all nodes.
type Client struct {
	Identity
	Usage
}

// SlowNode has the rate of a node's slow requests, and where the average one has spent its time, in milliseconds.
// Queue is the wait for memory, validation and earlier writes to the partition, Disk the leader's own write or read, and Replication the
// wait for followers after that.
type SlowNode struct {
	Node        msg.NodeID `json:"node"`
	Requests    float64    `json:"requests"`
	Quota       float64    `json:"quota_ms"`
	Queue       float64    `json:"queue_ms"`
	Disk        float64    `json:"disk_ms"`
	Replication float64    `json:"replication_ms"`
}

// The kinds of findings.
const (
	ProducerPerRecord   = "producer-per-record"
	ConnectionPerRecord = "connection-per-record"
	CommitPerRecord     = "commit-per-record"
	HotPartition        = "hot-partition"
)

// Finding is a mistake of a client.
type Finding struct {
	Kind string `json:"kind"`
	// Client is nil for a hot partition without a main producer. Parts of its ID that change are written as *.
	Client    *Identity  `json:"client,omitempty"`
	Partition *Partition `json:"partition,omitempty"`
	// Rate is that of producers, connections, commits or records.
	Rate   float64 `json:"rate"`
	Text   string  `json:"text"`
	Remedy string  `json:"remedy"`
}
