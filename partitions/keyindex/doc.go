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
package keyindex
