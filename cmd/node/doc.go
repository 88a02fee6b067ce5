// Package node assembles one node from the other packages: it opens the data directory, starts the actors, follows the
// cluster's metadata, runs the partitions that the metadata assigns to this node, and opens the listeners for clients.
//
// A data directory is only used by the node that it belongs to. A node that can no longer trust its disk ends at once. With
// several data directories on different disks, that holds for the first one, and the others go offline with their partitions.
// A clean stop answers all in-flight requests before it closes the logs. The node makes no decisions about the cluster:
// the controller does, and the node carries them out.
//
// Beside the wiring, the package keeps what needs several parts of a running node:
//
//   - its options and their checks, its listeners, and the addresses that the bus dials (routes.go);
//   - the steps of the start and the stop, with the wait for a cluster (joining.go), the first users (users.go), and the exit of a
//     node whose replica of the metadata log was replaced (stale_replica.go);
//   - readiness (ready.go, health.go), metrics, and the reports of partitions to the controller (reports.go).
//
// Three packages below this one don't know the Node: datadir has the files of a data directory, joining the requests between nodes
// without a link, and replicas makes the partitions follow the metadata.
//
// A node starts in this order, and stops in the opposite one:
//
//	listeners bound      their ports are part of the registration; clients wait in the backlog
//	directories          identity checked or created, stores opened and locked
//	actors               the metadata log's partition, the controller
//	image                applied up to the registration of this start; partitions of this node started
//	listeners served     clients are answered
package node
