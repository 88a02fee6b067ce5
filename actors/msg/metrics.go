package msg

import "time"

// MetricsName is the name of the actor that reports a node's metrics to the others. Each node has one.
const MetricsName = "metrics"

// ReadMetrics asks a node for the metrics with these names, as /metrics has them. Those that differ only in their labels are added
// up, but the space of each file system counts once.
type ReadMetrics struct {
	Completion
	Names   []string `json:"Names"`
	Metrics []Metric `json:"-"`
}

// Metric is a value of a counter or a gauge.
type Metric struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
}

// A node measures its throughput every ThroughputInterval, and keeps the last ThroughputIntervals measurements: an hour.
const (
	ThroughputInterval  = 10 * time.Second
	ThroughputIntervals = 360
)

// ReadThroughput asks the same actor for the throughput of a topic on its node. The zero Topic stands for all topics but the internal
// ones.
type ReadThroughput struct {
	Completion
	Topic TopicID `json:"Topic"`
	// Intervals has those since the node's start, the latest last.
	Intervals []Throughput `json:"-"`
}

// Throughput holds the rates of one interval, per second: what was produced, and what was read. Replication is not included.
type Throughput struct {
	BytesIn   float32 `json:"bytes_in,omitempty"`
	RecordsIn float32 `json:"records_in,omitempty"`
	BytesOut  float32 `json:"bytes_out,omitempty"`
	// Unknown is set if the node has no measurement.
	Unknown bool `json:"unknown,omitempty"`
}

// Add adds the rates of another measurement.
func (t *Throughput) Add(o Throughput) {
	t.BytesIn += o.BytesIn
	t.RecordsIn += o.RecordsIn
	t.BytesOut += o.BytesOut
}

// ReadRefusals asks the same actor what the cluster's rules have refused on its node.
type ReadRefusals struct {
	Completion
	Refusals []Refusal `json:"-"`
}

// Refusal is something that clients asked for and that the rules forbid. While the rules are only recorded, they got it
// nevertheless.
type Refusal struct {
	Principal string `json:"principal"`
	// Operation and Resource have Kafka's names, such as READ and TOPIC.
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Name      string `json:"name"`
	// Host is the address of the last client, and Count how many requests there were.
	Host  string    `json:"host"`
	Count int64     `json:"count"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	// Dropped counts other refusals that a full list has lost. They are of the same principal, unless that has none left.
	Dropped int64 `json:"dropped,omitempty"`
	// Groups are those of the last client at its identity provider, or say why they are unknown. MoreGroups counts those that don't fit.
	Groups     []string `json:"groups,omitempty"`
	MoreGroups int      `json:"more_groups,omitempty"`
}
