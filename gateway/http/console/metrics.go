package console

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// nodeMetrics are the metrics that the pages show of each node.
var nodeMetrics = []string{
	"troupe_directory_free_bytes", "troupe_directory_total_bytes", "process_start_time_seconds", "process_resident_memory_bytes",
	logBytesMetric,
}

const logBytesMetric = "troupe_partitions_log_bytes"

// metrics requests nodeMetrics of all nodes, if the client may see them. The returned function waits for the values, by node and name.
func (q *request) metrics() func() map[msg.NodeID]map[string]float64 {
	all := map[msg.NodeID]map[string]float64{}
	if !q.call.Shows(rights.ClusterDetails, "") {
		return func() map[msg.NodeID]map[string]float64 { return all }
	}
	wait := askNodes(q.console, func() *msg.ReadMetrics { return &msg.ReadMetrics{Names: nodeMetrics} })
	return func() map[msg.NodeID]map[string]float64 {
		for node, response := range wait() {
			all[node] = map[string]float64{}
			for _, m := range response.Metrics {
				all[node][m.Name] = m.Value
			}
		}
		return all
	}
}
