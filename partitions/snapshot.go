package partitions

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/troupe/troupe/wal"
)

// A replica gets log files if entries can't bring it up to date: it needs some that the leader's log no longer has, it
// is new and far behind, or its own log is damaged. The steps are:
//
//	snapshot_offer.go     the leader holds the committed beginning of its log, and sends the member a raft snapshot
//	snapshot_take.go      the member withholds the snapshot from raft, and has the files fetched
//	package transfer      requests them from the leader's node, piece by piece, and writes them beside the log
//	snapshot_take.go      the files replace the log, and the partition is opened from them; only now raft gets the
//	                      snapshot, whose last entry it has: so it acknowledges that entry, and the leader continues
//	                      with the following ones
//	package repair        a damaged replica that can't be patched asks for all that by itself
//
// What is lost on the way is requested again. If requests stay unanswered, the file transfer runs into a time limit,
// and raft begins anew. The files that were fetched until then stay, and serve the next snapshot.

// These times are counted in raft's ticks, as those of elections are.
const (
	// pauseTicks is how long a member takes no other snapshot after one has failed, as its disk is full or the pieces
	// are invalid.
	pauseTicks = 100
	// checkOffersTicks is how often a leader checks its offers.
	checkOffersTicks = 20
)

// ticks returns the duration of n ticks.
func (h *Host) ticks(n int) time.Duration { return time.Duration(n) * h.o.TickInterval }

// snapshotData is the data of a raft snapshot. The snapshot's index is that of the last entry in the manifest.
//
//	0  1  version 1
//	1  8  the number of the request that it answers (partitions/repair/whole.go), 0 if raft wanted it
//	9     the manifest, as wal.Manifest encodes it
type snapshotData struct {
	request  uint64
	manifest wal.Manifest
}

const snapshotVersion = 1

func (d *snapshotData) encode() []byte {
	return d.manifest.Append(binary.BigEndian.AppendUint64([]byte{snapshotVersion}, d.request))
}

func decodeSnapshot(p []byte) (*snapshotData, error) {
	if len(p) < 9 || p[0] != snapshotVersion {
		return nil, fmt.Errorf("reading a snapshot's description: %d bytes of an unknown version", len(p))
	}
	m, err := wal.ParseManifest(p[9:])
	if err != nil {
		return nil, fmt.Errorf("reading a snapshot's description: %w", err)
	}
	return &snapshotData{binary.BigEndian.Uint64(p[1:]), m}, nil
}
