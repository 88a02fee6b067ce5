// Package planner decides where replicas and preferred leaders should be. It is pure: Make takes a description of the cluster and returns
// moves, each with its reason, and what can't be done yet. The controller calls it in an actor of its own, and starts the moves.
//
// The goals have an order:
//
//	repair.go    replicas leave decommissioned and dead nodes, lost ones are replaced, and topics get their replication factor
//	protect.go   each partition is spread over the racks; then each disk has free space
//	goals.go     the nodes have their share of leaders, bytes, traffic and replicas; then their share of each topic
//
// No step makes an earlier goal worse, and each one makes its own goal better by a minimum. So while the load stays the same, no placement
// can come back, and planning ends. That also holds if only the first moves of each plan are made (Cluster.MaxMoves), since a partition
// that is moving counts as if it had arrived. Against a load that changes there are the tolerances of goals.go, the median of meter.go,
// and Cluster.Left.
//
// The search (balance.go) is greedy. It takes the node that is farthest from its share, and shifts load between it and one other node: a
// leadership, a replica, or else one in each direction. It prefers what copies the fewest bytes. It does not find every placement that
// exists, such as one that takes a rotation among three nodes.
//
// The controller reads the nodes' sizes, traffic and free space every 30 s, and before it starts moves. Each node reports its 8,000 largest
// or busiest replicas, and the average size of the rest.
//
// Reading order: plan.go (input and output), model.go, then the files above.
//
// # Tolerances
//
// Bytes count as even within 10 % or 16 MiB of a node's share, traffic within 10 % or 1 MiB/s of the mean, and leaders and replicas within
// 10 %. A node may exceed its share of a topic by 10 %, plus two partitions or 1 % of a node's load. Topics under 16 MiB and 1 MiB/s are
// left out.
package planner
