// Package metrics has the Prometheus metrics of a node, and the actor that reports them and the last hour's throughput to the console.
//
// Metrics are read from their source when they are scraped, so no value is stored twice. Each file has the tables of one subject
// (table.go), and meter.go registers them. Those with names of topics and groups depend on who asks, and their number is bounded
// (named.go). The gateways for Kafka and HTTP register their own.
package metrics
