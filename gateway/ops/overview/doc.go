// Package overview collects the state of a cluster as its nodes report it: nodes, partitions, offsets, sizes and moves. It needs
// nothing but a connection over Kafka's protocol, and shows what its client may see.
//
// People look at a cluster when a part of it has failed. So Collect never leaves the choice of a node to the client, which would pick
// a dead one in turn: it names the node of each request, and a node that does not respond affects only what is said about that node.
package overview
