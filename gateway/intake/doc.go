// Package intake sends requests to the cluster on behalf of clients that this node has identified: those of its HTTP listener.
// It uses the API of NATS clients (gateway/nats/protocol), so topics are created, partitions chosen, leaders found and groups
// coordinated by the same code for all of them, from any node.
//
// Every request has the rights and the quotas of its client. One that was refused reveals nothing about the resource. An
// error has Kafka's code, and says whether anything was done. The package must not keep anything of a request that was given up,
// and a client that waits or reads slowly must not delay another one. Records are decompressed one at a time, within the reservation
// of the request's context (gateway/budget).
//
//	member.go     represents a client in a consumer group
//	request.go    administration, and requests about groups
//	exchange.go   sends a request on the node's NATS connection, and receives its answers
package intake
