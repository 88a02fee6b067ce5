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
package leaders
