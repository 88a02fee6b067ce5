package importer

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// partition is a partition that is being copied. Only its lane changes it, unless a field's comment says otherwise.
type partition struct {
	topic  *topic
	number int32
	name   string // TOPIC:NUMBER
	serial int32  // spreads the partitions over lanes
	lane   atomic.Pointer[lane]
	// next is the offset after the last record written, or unknown. ahead is the offset after the last one fetched.
	next  atomic.Int64
	ahead int64
	// start, stable and end are the log start, the last stable offset and the high watermark of the source.
	start, stable, end atomic.Int64
	seen               atomic.Bool  // the three are known
	caughtUp           atomic.Bool  // the last fetch has reached the last stable offset
	unheard            atomic.Bool  // the last fetch has failed
	trimmed            atomic.Int64 // the log start that the target was given; deleteBefore changes it
	skipped            int64        // the end of the last gap

	epoch     int32     // the leader epoch of the last batch fetched
	fetchedAt time.Time // of the last fetch; zero if it has failed
	sightings sightings
	// asOf is the last moment of which the copy has all records, in milliseconds. left is its progress when another node took it over.
	asOf atomic.Int64
	left atomic.Pointer[msg.CopyProgress]
	// doubts counts the reasons to compare the end of the copy with the source, to which refresh adds. verified is that count at the
	// last comparison.
	doubts, verified atomic.Int64
	// wholeFrom is the offset from which this process has fetched the records, and found no hole between them.
	wholeFrom atomic.Int64
	audited   atomic.Pointer[checkpoint] // the auditor changes it
	failure   atomic.Pointer[error]      // see stop
}

const unknown = -1

func newPartition(t *topic, number, serial int32) *partition {
	p := &partition{topic: t, number: number, name: place{t.name, number}.String(), serial: serial}
	p.next.Store(unknown)
	p.doubt()
	return p
}

// place identifies a partition.
type place struct {
	topic     string
	partition int32
}

func (p place) String() string { return fmt.Sprintf("%s:%d", p.topic, p.partition) }

func (p *partition) place() place { return place{p.topic.name, p.number} }

func (p *partition) String() string { return p.name }

// isChecked reports whether no comparison with the source is due.
func (p *partition) isChecked() bool { return !p.inDoubt() && !p.needsAudit() }
