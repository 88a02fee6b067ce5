package kafka

import "github.com/troupe/troupe/actors/msg"

// hasEnough reports whether an answer has the request's min bytes, or as much as it can get. If committed records
// follow those that were read, the read was stopped by a size limit or by the end of a file, and waiting would not
// add any records.
func (f *fetch) hasEnough(a *fetchAnswer) bool {
	if a.bytes >= f.minBytes {
		return true
	}
	for i := range f.parts {
		if a.bytes > 0 && f.parts[i].hasMoreRecords(f.isolation) {
			return true
		}
	}
	return false
}

// awaitsSync reports whether the response would take the client to the end of a partition, while records that were acknowledged before
// the request are not visible yet. That concerns a client that begins to read, or that does not wait. One that follows the log would
// only get each record a sync later.
func (f *fetch) awaitsSync() bool {
	if f.session != nil || !f.isFirst && f.maxWait > 0 {
		return false
	}
	for i := range f.parts {
		if p := &f.parts[i]; p.highWatermark < p.acknowledged && p.read.End(p.request.offset) >= p.highWatermark {
			return true
		}
	}
	return false
}

// hasMoreRecords reports whether the partition has readable records after those that were read.
func (p *fetchPart) hasMoreRecords(isolation msg.Isolation) bool {
	return p.read.End(p.request.offset) < p.readable(isolation)
}
