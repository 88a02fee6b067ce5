package member

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// ErrLarge is the error of Decoding.Reserve for a batch that takes more memory or time than an actor may spend on it.
var ErrLarge = errors.New("the batch expands to too much")

// decodedRecord and decodedHeader are roughly the memory of a record and of a header beside their bytes, decoded or in a message.
const decodedRecord, decodedHeader = 192, 48

// Decoding accounts for the records that are decoded for one read. The zero value has no limit.
type Decoding struct {
	// Reserve is called for what a batch needs at once, and for what the records have expanded to so far.
	Reserve record.Reserve
	used    int
}

// Begin starts a batch. Its own bytes are in memory already, and don't count.
func (d *Decoding) Begin(b record.Batch) { d.used -= len(b) }

// Add counts a record, also one that is skipped.
func (d *Decoding) Add(r *record.Record) error {
	if d.used += decodedSize(r); d.used <= 0 || d.Reserve == nil {
		return nil
	}
	return d.Reserve(d.used)
}

func decodedSize(r *record.Record) int {
	return sizeOf(r) + decodedRecord + len(r.Headers)*decodedHeader
}

func sizeOf(r *record.Record) int {
	size := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		size += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return size
}

// Decoded is the result of DecodeLarge. Next is the offset after Records, and Epoch the leader epoch of their batch.
type Decoded struct {
	Records []record.Record
	Next    int64
	Epoch   int32
	// Err means that the batch is corrupt at Next.
	Err error
}

// Decode returns as many records as a pull can deliver. It may take seconds.
func (e *DecodeLarge) Decode(reserve record.Reserve) Decoded {
	d, size := Decoded{Next: e.Offset, Epoch: e.Batch.LeaderEpoch()}, 0
	for rec, err := range e.Batch.RecordsWithin(reserve) {
		if d.Err = err; err != nil {
			return d
		}
		if rec.Offset < d.Next {
			continue
		}
		d.Records, d.Next = append(d.Records, rec), rec.Offset+1
		if size += decodedSize(&rec); len(d.Records) == e.Records || size >= model.MaxWindowBytes {
			return d
		}
	}
	d.Next = max(d.Next, e.Batch.LastOffset()+1)
	return d
}

// decodeLarge has the session decode a batch in the background. Until then the fetch and a pull stay open, and nothing else is
// fetched, or the records might never find room.
func (m *Member) decodeLarge(p *partition, b record.Batch) {
	if m.decodingFrom != nil {
		return // it is fetched again
	}
	m.decodingFrom, p.fetch.until = p, m.now.Add(model.MaxSessionMillis*time.Millisecond)
	m.emit(DecodeLarge{Token: p.fetch.token, Batch: b, Offset: p.position, Records: max(1, m.demand.records-m.demand.usedRecords)})
}

// AwaitsDecoded reports whether the result of DecodeLarge is still wanted.
func (m *Member) AwaitsDecoded(token int64) bool {
	return m.decodingFrom != nil && m.decodingFrom.fetch.token == token
}

// Decoded delivers the result of DecodeLarge, and ends its fetch.
func (m *Member) Decoded(now time.Time, token int64, d Decoded) {
	m.now = now
	if !m.AwaitsDecoded(token) {
		return
	}
	p := m.decodingFrom
	m.forgetFetch(p)
	for len(d.Records) > 0 && m.mayDeliver() {
		m.sendRecord(p, d.Records[0], d.Epoch)
		d.Records = d.Records[1:]
	}
	if len(d.Records) == 0 {
		if p.position = max(p.position, d.Next); d.Err != nil {
			m.failCorrupt(p, d.Err)
		}
	}
	m.settle()
}

// failCorrupt stops reading a partition until the client seeks.
func (m *Member) failCorrupt(p *partition, err error) {
	p.err = msg.Errorf(kerr.CorruptMessage, "reading partition %d of %s at offset %d: %v", p.place.Partition, p.place.Topic, p.position,
		err)
	m.failure = p.err
}
