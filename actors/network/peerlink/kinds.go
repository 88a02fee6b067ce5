package peerlink

// Lane is one of the two connections of a link. Frames of one lane arrive in order or not at all. The lanes don't wait
// for each other.
type Lane uint8

const (
	// Urgent is for small frames that must not wait: votes, heartbeats, answers, pings.
	Urgent Lane = iota
	// Bulk is for large frames: log entries and files.
	Bulk
	lanes = 2
)

// urgentUpTo is the largest payload, in bytes, that does not noticeably delay a heartbeat behind it.
const urgentUpTo = 256 << 10

// LaneFor returns the lane for an urgent payload of that size: Urgent, or Bulk if it is too large. Payloads of
// different sizes may overtake each other.
func LaneFor(bytes int) Lane {
	if bytes > urgentUpTo {
		return Bulk
	}
	return Urgent
}

func (l Lane) String() string {
	switch l {
	case Urgent:
		return "urgent"
	case Bulk:
		return "bulk"
	}
	return "unknown"
}

// Kind is the type of a frame's payload and selects its handler. The numbers are part of the protocol and are never
// reused. Frames of a kind without a handler are dropped.
type Kind uint8

const (
	// Pings and their answers belong to the link itself. Their payload is the ping's number, eight bytes.
	ping Kind = 1
	pong Kind = 2

	// Raft carries raft messages without entries, of many groups.
	Raft Kind = 16
	// RaftEntries carries one raft message with its entries or with the description of a snapshot. It has checksums of
	// its own.
	RaftEntries Kind = 17
	// Leaders carries announcements of partition leaders (actors/network/leaders).
	Leaders Kind = 18
	// Actor carries a request for an actor or its answer (actors/remote).
	Actor Kind = 19
	// Files carries pieces of a partition's sealed files and the messages that control the file transfer. It has
	// checksums of its own.
	Files Kind = 20
	// Neighbours lists the nodes that the sender has links to. Relayed carries a frame to or from a node that one end
	// of this link has no link to (actors/network/relay).
	Neighbours Kind = 21
	Relayed    Kind = 22
	// Call carries a part of a request with a binary body, or of its response (actors/remote).
	Call Kind = 23
	// Health carries a node's health and time of day (actors/nodehealth).
	Health Kind = 24
	// Notices carries commit indexes and releases of many fortified groups, or their acknowledgement.
	Notices Kind = 25
	// Members carries the news that a member of a group has its session on the sender (gateway/broker/groups), or that the sender
	// got a request for a consumer that it does not have (gateway/http/rest).
	Members Kind = 26
)

// hasChecksum reports whether payloads of this kind have checksums of their own, so that the frame does not add a
// second one.
func (k Kind) hasChecksum() bool { return k == RaftEntries || k == Files }
