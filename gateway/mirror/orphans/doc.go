// Package orphans finds the keys whose tombstone a log has missed. Imports, backups and the way back each compare a compacted log with
// another one, which may have removed a tombstone before it was copied. An orphan is a value that the other log lacks, and that no later
// record replaces. It proves a deletion only if retention can't have removed it there.
package orphans
