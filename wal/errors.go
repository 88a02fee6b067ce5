package wal

import (
	"errors"
	"fmt"
)

var (
	// ErrInUse means that another process uses the data directory.
	ErrInUse = errors.New("the data directory is in use by another process: stop it, or choose another directory with --data")
	// ErrVersion means that the data directory was written in an unknown format.
	ErrVersion = errors.New("the data directory has a format that this version does not know: start it with the version that wrote it, " +
		"or choose another directory with --data")
	// ErrCommitLogCorrupt means that the commit log lacks appends that were acknowledged, and that the logs may lack them, too.
	ErrCommitLogCorrupt = errors.New("the commit log is corrupt, so acknowledged records may be lost: run `troupe log repair` on " +
		"the data directory; partitions with other replicas then fetch their logs from these, and the others continue with what is left")
	// ErrJournalCorrupt means that the journal lacks records that were durable.
	ErrJournalCorrupt = errors.New("the journal is corrupt, so votes and recovery points may be lost: run `troupe log repair` on " +
		"the data directory; partitions with other replicas then fetch their logs from these, and the others continue with their records")
	// ErrFormatCorrupt means that the format file is missing, or is none that any release writes.
	ErrFormatCorrupt = errors.New("the format file is corrupt: run `troupe log repair` on the data directory, with the release " +
		"that ran last")
	// ErrCompacted means that an index is before the log's first entry.
	ErrCompacted = errors.New("the index is before the log's first entry")
	// ErrOutOfRange means that an index is after the log's last entry.
	ErrOutOfRange = errors.New("the index is after the log's last entry")
	// ErrClosed means that the log or the store is closed.
	ErrClosed = errors.New("the log is closed")
	// ErrOpen means that the log is already open. A log has one owner at a time.
	ErrOpen = errors.New("the log is open: it has one owner, who must close it first")
	// ErrCached means that the page cache could not be dropped, or the file could not be read without it. Reads may not reflect
	// the device.
	ErrCached = errors.New("the page cache can't be dropped here")
	// ErrCutOff means that TruncateBack, DropHead or Remove has removed the data since the reader was created.
	ErrCutOff = errors.New("this part of the log was removed since the reader was created: create a new one")
)

// Damage is a corrupt range of a file. It is never returned to readers and never cut off.
type Damage struct {
	File       string
	From, To   int64  // bytes
	FirstIndex uint64 // of the first unreadable entry
	Reason     string
}

// DamagedError is returned for reads and appends that are affected by damage.
type DamagedError struct{ Damage }

func (e *DamagedError) Error() string {
	return fmt.Sprintf("bytes %d to %d of %s (from index %d on) are corrupt: %s. Without another replica, stop the node "+
		"and run `troupe log repair` on its data directory",
		e.From, e.To, e.File, e.FirstIndex, e.Reason)
}
