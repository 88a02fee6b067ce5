// Package presence tracks which nodes can reach each other over the bus. Several times a second each node publishes a
// beat that lists the nodes it hears. Two nodes are in touch if each has heard the other within the last second, so a
// connection that works in one direction only does not count.
//
// A node counts as unreachable one second after its last beat. The number of nodes remembered is bounded. This package
// does not tell which nodes are alive in the cluster: the leases in the metadata log do. The messenger (actors/remote)
// uses it to choose between the bus and the peer link for a request.
package presence
