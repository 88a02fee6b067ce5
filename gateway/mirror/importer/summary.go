package importer

import (
	"hash/maphash"

	"github.com/troupe/troupe/gateway/mirror/orphans"
	"github.com/troupe/troupe/wal/record"
)

// summary is what a comparison keeps of a record, whatever its size. Equal records have equal summaries within a process.
type summary struct {
	offset, timestamp int64
	key               orphans.Key
	// content is a hash of the value and the headers.
	content           uint64
	hasKey, tombstone bool
}

var contentSeed = maphash.MakeSeed()

func summarize(r *record.Record) summary {
	s := summary{offset: r.Offset, timestamp: r.Timestamp, hasKey: r.Key != nil, tombstone: r.Value == nil,
		content: maphash.Bytes(contentSeed, r.Value)}
	if s.hasKey {
		s.key = orphans.KeyOf(r.Key)
	}
	type chained struct {
		before, value uint64
		key           string
		null          bool
	}
	for _, h := range r.Headers {
		s.content = maphash.Comparable(contentSeed, chained{s.content, maphash.Bytes(contentSeed, h.Value), h.Key, h.Value == nil})
	}
	return s
}
