// Package migration moves clients from another cluster to this one with `troupe import`, while producers write, the command is
// killed, and the node that it writes to, too. The copy has the same records at the same offsets, once each. Other tests
// change the source behind the import's back, or deny it permissions, and expect it to name the cause. A cluster link copies the same
// source beside the import, and fails over.
//
// The source is a node of ours, and Apache Kafka where Java and Maven are installed.
package migration
