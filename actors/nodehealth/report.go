package nodehealth

import (
	"encoding/binary"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Status is what a node reports of itself.
type Status struct {
	Sick msg.Sickness
	// Strained means that a disk has stalled lately, though perhaps not enough to be slow.
	Strained bool
	// ClockUnconfirmed means that no majority of the nodes is known to agree on the time.
	ClockUnconfirmed bool
	// Corrupt means that a log has corruption that is not repaired yet. That is no Sickness, as it affects no other partition.
	Corrupt bool
}

// report is a request for another node's time, or the response. Numbers are big-endian, and later releases may append fields.
//
//	0   1  flags: 1 response, 2 Strained, 4 ClockUnconfirmed, 8 Corrupt
//	1   1  Sick
//	2   8  asked
//	10  8  the sender's time of day, in milliseconds since 1970
type report struct {
	Status
	response bool
	// asked is when the request was sent, since the start of the node that sent it.
	asked time.Duration
	wall  time.Time
}

const reportBytes = 18

func (r report) encode() []byte {
	p := append(make([]byte, 0, reportBytes), 0, byte(r.Sick))
	for bit, set := range []bool{r.response, r.Strained, r.ClockUnconfirmed, r.Corrupt} {
		if set {
			p[0] |= 1 << bit
		}
	}
	p = binary.BigEndian.AppendUint64(p, uint64(r.asked))
	return binary.BigEndian.AppendUint64(p, uint64(r.wall.UnixMilli()))
}

func decodeReport(p []byte) (r report, ok bool) {
	if len(p) < reportBytes {
		return r, false
	}
	r.response, r.Strained, r.ClockUnconfirmed, r.Sick = p[0]&1 != 0, p[0]&2 != 0, p[0]&4 != 0, msg.Sickness(p[1])
	r.Corrupt = p[0]&8 != 0
	r.asked, r.wall = time.Duration(binary.BigEndian.Uint64(p[2:])), time.UnixMilli(int64(binary.BigEndian.Uint64(p[10:])))
	return r, true
}
