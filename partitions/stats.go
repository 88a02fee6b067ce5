package partitions

import (
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/keyindex"
	"github.com/troupe/troupe/partitions/replica"
)

// Stats are a host's counters since its start.
type Stats struct {
	// Elections counts the terms that replicas here have seen begin, Taken the leaderships that they have taken.
	Elections, Taken uint64
	// FileBytesIn and FileBytesOut count the bytes of log files that came from other nodes, and that went to them.
	FileBytesIn, FileBytesOut uint64
	// Cleanings counts the completed passes of the log cleaner, and CleaningFailures those that failed. CleanedBytes are
	// the bytes of log that were rewritten, KeptBytes those that remained of them.
	Cleanings, CleaningFailures, CleanedBytes, KeptBytes uint64
	// ExpiredByTime, ExpiredBySize and ExpiredByOldTimestamps count the offsets that retention has deleted in partitions that are led
	// here, by their replica.ExpiryCause. ExpiredBytes are the bytes of all of them.
	ExpiredByTime, ExpiredBySize, ExpiredByOldTimestamps, ExpiredBytes uint64
	// Repairs counts the logs that have ceased to be corrupt. ScrubPasses counts the scrubber's passes over all logs.
	Repairs, ScrubPasses, ScrubbedBytes uint64
	// Keys are the counters of conditional writes and key indexes.
	Keys keyindex.Stats
}

// counters are the running values of Stats.
type counters struct {
	elections, taken                                     atomic.Uint64
	cleanings, cleaningFailures, cleanedBytes, keptBytes atomic.Uint64
	repairs, scrubPasses, scrubbedBytes                  atomic.Uint64
	uploadFailures                                       atomic.Uint64
	expiredRecords                                       [replica.ExpiryCauses]atomic.Uint64
	expiredBytes                                         atomic.Uint64
}

// Stats returns the counters. It is safe for concurrent use.
func (h *Host) Stats() Stats {
	c := &h.counters
	s := Stats{
		Elections: c.elections.Load(), Taken: c.taken.Load(),
		Cleanings: c.cleanings.Load(), CleaningFailures: c.cleaningFailures.Load(), CleanedBytes: c.cleanedBytes.Load(),
		KeptBytes: c.keptBytes.Load(), ExpiredBytes: c.expiredBytes.Load(), Keys: h.keys.Stats(),
		Repairs: c.repairs.Load(), ScrubPasses: c.scrubPasses.Load(), ScrubbedBytes: c.scrubbedBytes.Load(),
		ExpiredByTime: c.expiredRecords[replica.ExpiredByTime].Load(), ExpiredBySize: c.expiredRecords[replica.ExpiredBySize].Load(),
		ExpiredByOldTimestamps: c.expiredRecords[replica.ExpiredByOldTimestamps].Load(),
	}
	if h.files != nil {
		s.FileBytesIn, s.FileBytesOut = h.files.Transferred()
	}
	return s
}

// countChange counts the elections and leaderships that show in a replica's change from one state to the next. The
// first state of a replica that was just opened is no change.
func (c *counters) countChange(old, s *msg.State) {
	if s.Epoch > old.Epoch && old.Epoch > 0 {
		c.elections.Add(uint64(s.Epoch - old.Epoch))
	}
	if s.Role == msg.Leader && (old.Role != msg.Leader || s.Epoch != old.Epoch) {
		c.taken.Add(1)
	}
}
