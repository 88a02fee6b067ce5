// Package overview collects the state of a cluster as its nodes report it: nodes, partitions, offsets, sizes and moves. It needs
// nothing but a connection over Kafka's protocol, and shows what its client may see.
package overview
