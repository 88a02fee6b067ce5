package console

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// nodeMetrics are the metrics that the pages show of each node.
var nodeMetrics = []string{
	"troupe_wal_appended_bytes_total", "troupe_wal_read_bytes_total", "troupe_directory_free_bytes", "troupe_directory_total_bytes",
	"troupe_kafka_connections", "process_start_time_seconds", "process_resident_memory_bytes", "process_cpu_seconds_total",
}

// metricsTimeout limits how long the nodes are waited for.
const metricsTimeout = 2 * time.Second

// measured holds the metrics of a node by name.
type measured struct {
	node   msg.NodeID
	values map[string]float64
}

// metrics asks all nodes for metrics, if the client may see them. The returned function waits for the answers, and leaves out
// those that don't come in time.
func (q *request) metrics(names []string) func() map[msg.NodeID]map[string]float64 {
	client, sent := q.console.o.Admin(), 0
	nodes := client.Image().Nodes()
	answers := make(chan measured, len(nodes))
	if !q.call.Shows(rights.ClusterDetails, "") {
		nodes = nil
	}
	for _, n := range nodes {
		if n.Fenced {
			continue
		}
		sent++
		one := &msg.ReadMetrics{Names: names}
		one.Done = func(error) { // with an error, there are no metrics
			values := map[string]float64{}
			for _, m := range one.Metrics {
				values[m.Name] = m.Value
			}
			answers <- measured{n.ID, values}
		}
		if err := client.At(n.ID, msg.MetricsName).Post(one); err != nil {
			one.Refuse(err)
		}
	}
	return func() map[msg.NodeID]map[string]float64 {
		late := make(chan struct{})
		timer := q.console.o.Clock.AfterFunc(metricsTimeout, func() { close(late) })
		defer timer.Stop()
		all := map[msg.NodeID]map[string]float64{}
		for range sent {
			select {
			case m := <-answers:
				all[m.node] = m.values
			case <-late:
				return all
			}
		}
		return all
	}
}
