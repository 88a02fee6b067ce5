// Package leaders keeps a table of the partition leaders that this node has heard of, on all nodes, and defines the
// format in which nodes announce them to each other. The gateway uses the table to direct clients to a partition's
// leader.
//
// Announcer tells the other nodes which partitions this one leads, and fills the table with what they announce.
//
// Watch waits for leaders. A node has one, which the gateways and the node's start share.
//
// An entry never goes back to an earlier epoch. The table is a hint, as announcements can be late or lost: only raft
// knows who leads. A node that a client was wrongly directed to answers that it is not the leader.
//
// # How the table converges
//
// Frames get lost when a link breaks or a relay drops them, and overtake each other when their path changes. So the frames to each
// peer are numbered (header.go), and an empty one follows every second. The receiver ignores a frame that was overtaken. After a gap it
// requests a snapshot of all that the sender leads, until it has a whole one, and withdraws the leaderships that are not in it
// (receive.go). While nothing changes, that costs one small frame per peer and second, whatever the number of partitions.
//
// The bus is a second path, which a cluster may lack. What it delivers has to be confirmed over the link, or causes a snapshot.
package leaders
