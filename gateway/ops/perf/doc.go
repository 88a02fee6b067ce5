// Package perf measures the throughput and the latency of any cluster that speaks Kafka's protocol. It is the engine of `troupe perf`
// and of test/bench.
//
// Latency sends at a fixed rate with franz-go's producer and consumer. It counts from the time at which a record was due, so a stall
// counts for every record that it delays. Throughput repeats encoded requests on connections of its own, and reads only the headers of
// batches, so that the cluster is the limit and not the client.
//
// Latency's producer and consumers share one process and its monotonic clock. Above 5,000 records/s, several records are due together,
// every 0.2 ms.
//
// A measurement succeeds only if no record has failed and each consumer has received each acknowledged record. Its memory does not grow
// with its duration. CreateTopic chooses a random name, so that Topic.Delete can't hit a topic of somebody else.
package perf
