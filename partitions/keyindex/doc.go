// Package keyindex holds the offset of each key's latest record, for conditional writes and lookups.
//
// Only a partition's leader has an index, and only in memory. It is a function of the log, so nothing is stored or replicated: a new
// leader reads the log (load.go), and then applies each append before it proposes it (index.go). These rules make the result the same on
// every replica, however far each has compacted its log:
//
//   - A tombstone makes its key absent, since replicas remove tombstones at different times.
//   - A key whose latest record lies before the log start is absent.
//   - Records of aborted transactions don't count.
//
// An index never evicts a key, which would then pass as absent. When a limit is reached, it rejects new keys (node.go). Its
// keys are in the hash tables of table.go.
//
// # The path of a conditional write
//
//  1. gateway/validate/conditions.go removes the condition headers from the batch, and hashes the key of each record. The msg.Append
//     carries both (actors/msg/conditions.go), so the partition reads no records.
//  2. A leader without a key index first reads its log, in steps on other actors (partitions/keys.go, load.go). Appends and lookups wait
//     meanwhile.
//  3. After the check for duplicates, partitions/replica/conditions.go compares the conditions with everything that is proposed, and adds
//     the keys to the index. From there on it is a record like any other. The index is dropped if a proposal is lost.
//  4. A conflict may show a record that is not committed yet, so its response waits for that commit. So does a lookup, which also needs the
//     leader's lease (partitions/replica/keys.go).
package keyindex
