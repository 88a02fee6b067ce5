// Package restore brings a cluster, or one topic, back from a restore point (coordinator/points).
//
// # A topic
//
// A restored topic begins like a fork (topic.go). It is placed by its size (placement.go, layout.go), each replica makes its log from the
// store (founder.go), and the controller creates the topic with these logs. Tiered partitions only refer to the point's manifest. The
// others are downloaded (download.go), on request without what the store has lost (gaps.go). A manifest can't have such gaps, so then a
// tiered partition with losses is downloaded, too. Until the topic is created nothing is visible, and every step can be repeated.
//
// The offsets after the point are used again. So the logs begin at msg.EpochAfterLoss, by which clients notice the truncation, and group
// coordinators remove the members that came with their logs (coordinator/group/restored.go).
//
// Nothing pins the point. A tiered topic is created only if the point is still declared, and the collector has not marked since.
//
// # A cluster
//
// Nodes with a source found their cluster with CollectorState.Restoring, and no node serves clients while that is set. Every node then
// takes all steps (cluster.go), so there is no progress to hand over when one is killed:
//
//  1. Check the point against a listing (check.go), and bind the cluster to it, with deletion suspended.
//  2. Wait for the collector's claim, which suspends deletion in the original, too, unless the store is read-only.
//  3. Write the configs, ACLs, users, quotas and links (records.go).
//  4. Restore the topics that are missing, with their ids. The groups' topic comes last, since coordinators drop the offsets of topics
//     that they don't know.
//
// point.go finds and reads points, also for commands without a cluster, and choice.go picks one. jobs.go restores topics for operators,
// and groups.go finds their groups. remedies.go adds the topic to errors, and the flags that get past them.
//
// # Gaps
//
// Transactions that are open where a gap begins are aborted, unless the sequence numbers around a gap of several records prove that it had
// only the records of one producer.
package restore
