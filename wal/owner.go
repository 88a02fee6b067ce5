package wal

// Owner identifies the replica that a log belongs to, and whether the log is complete. It is stored in the journal.
type Owner struct {
	// Replica is the raft id of the replica that has voted and acknowledged entries with this log. It is 0 if there was
	// none yet, or if the log is older than this field.
	Replica uint64
	// Cached is set if entries have been acknowledged without a sync since the log was last opened (write.caching).
	Cached bool
	// Forgot is set if the machine went down or a sync failed while Cached was set. Acknowledged entries may be missing.
	Forgot bool
	// Missing is set, together with Forgot, if the log was on another disk, which is not there any more. Everything that
	// the replica has acknowledged is missing here, and Replica is its raft id, or 0 if that is not known yet.
	Missing bool
}

// The flags of an Owner in the journal.
const (
	ownerCached  = 1
	ownerForgot  = 2
	ownerMissing = 4
)

func (o Owner) flags() (f byte) {
	if o.Cached {
		f |= ownerCached
	}
	if o.Forgot {
		f |= ownerForgot
	}
	if o.Missing {
		f |= ownerMissing
	}
	return f
}

func ownerOf(replica uint64, flags byte) Owner {
	return Owner{Replica: replica, Cached: flags&ownerCached != 0, Forgot: flags&ownerForgot != 0, Missing: flags&ownerMissing != 0}
}

// Owner returns the owner last passed to SetOwner, or the journal's when the log was opened.
func (l *Log) Owner() Owner { return l.owner }

// SetOwner sets the log's owner. It becomes durable with the next Sync, together with the hard state and the frames of
// that call.
func (l *Log) SetOwner(o Owner) { l.owner, l.ownerChanged = o, o != l.owner || l.ownerChanged }
