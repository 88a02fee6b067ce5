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
//	snapshot_fetch.go     an actor requests them, piece by piece, and writes them beside the log (wal.Incoming)
//	snapshot_slots.go     decides which of these actors run, and the size of their windows (snapshot_window.go)
//	snapshot_serve.go     an actor on the leader's node reads the pieces
//	snapshot_take.go      the files replace the log, and the partition is opened from them; only now raft gets the
//	                      snapshot, whose last entry it has: so it acknowledges that entry, and the leader continues
//	                      with the following ones
//	snapshot_repair.go    a damaged replica that can't be patched asks for all that by itself
//
// What is lost on the way is requested again. If requests stay unanswered, the file transfer runs into a time limit,
// and raft begins anew. The files that were fetched until then stay, and serve the next snapshot.

const (
	// pieceBytes is how much of a file one frame carries. piecesAhead is how many pieces are requested before the first
	// one has come, and the smallest window.
	pieceBytes  = 256 << 10
	piecesAhead = 4
	// maxPiecesAhead is what the transfers from one node share: 12 MiB. With the first pieces of three that have just begun, it still
	// fits into that node's queue for the link, and into a fetcher's mailbox.
	maxPiecesAhead = 48
	// maxFileTransfers limits how many partitions of a node fetch files at the same time from all near nodes, and from each distant
	// one. maxDistantFileTransfers limits all of them together.
	maxFileTransfers        = 4
	maxDistantFileTransfers = 16

	// maxRefusals is the number of invalid pieces that ends a file transfer.
	maxRefusals = 3
	// maxOfferAge is the longest time for which an offer is held, however busy it is: files that retention has deleted
	// take up disk space for as long.
	maxOfferAge = time.Hour
)

// These times are counted in raft's ticks, as those of elections are.
const (
	// requestTicks is how long a piece may take before it is requested again, and how often a file transfer that has to
	// wait reports to the leader that it is still there. stuckTicks is how long a file transfer may go without progress
	// before either end gives it up.
	requestTicks = 20
	stuckTicks   = 150
	// pauseTicks is how long a member takes no other snapshot after one has failed, as its disk is full or the pieces
	// are invalid.
	pauseTicks = 100
	// checkOffersTicks is how often a leader checks its offers, repairTicks how often a damaged replica asks for the
	// log.
	checkOffersTicks = 20
	repairTicks      = 10
)

// ticks returns the duration of n ticks.
func (h *Host) ticks(n int) time.Duration { return time.Duration(n) * h.o.TickInterval }

// snapshotData is the data of a raft snapshot. The snapshot's index is that of the last entry in the manifest.
//
//	0  1  version 1
//	1  8  the number of the request that it answers (snapshot_repair.go), 0 if raft wanted it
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
