// Package loss simulates crashes. It kills a real broker while producers write, optionally removes from its files what
// was not durable, starts it again, and looks for every acknowledged record.
//
// The broker under test runs on a Disk that keeps a copy of everything that a sync or a direct write has made durable: the ledger.
// Each sector that differs from the ledger may be old or new after a power loss, and a name that is not in it may be gone. What a disk
// would have kept is never corrupted.
package loss
