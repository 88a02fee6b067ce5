// Package differential compares gateway/client/streams with Kafka Streams. It runs the same topologies on the same generated inputs in a
// streams.Driver and in Kafka's TopologyTestDriver (testdata/Topologies.java), and compares what each input record causes. The results that
// it leaves out are in differences_test.go, and under "Differences from Kafka Streams" in docs/reference/streams.md.
//
// It has only a long test, which needs Java and Maven. TROUPE_STREAMS_SEEDS sets the number of inputs for each topology.
package differential
