package waves

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/klauspost/compress/snappy"

	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/wal/record"
)

// storedSize estimates the room that records take in the source. The way back writes them with snappy, whatever their codec was.
type storedSize struct {
	uncompressed bool // by the topic's compression.type
	pending      []byte
	bytes        int64
}

func (s *storedSize) add(r *record.Record) {
	// A record's own fields take about that much, and a block is smaller than most batches, which compress better.
	const fieldBytes, blockBytes = 10, 32 << 10
	s.bytes += int64(fieldBytes + 2*len(r.Headers))
	s.pending = append(append(s.pending, r.Key...), r.Value...)
	for _, h := range r.Headers {
		s.pending = append(append(s.pending, h.Key...), h.Value...)
	}
	if len(s.pending) >= blockBytes {
		s.total()
	}
}

func (s *storedSize) total() int64 {
	size := len(s.pending)
	if !s.uncompressed {
		size = min(size, len(snappy.Encode(nil, s.pending)))
	}
	s.bytes, s.pending = s.bytes+int64(size), s.pending[:0]
	return s.bytes
}

// growth is what a partition gains in the source. It counts nothing if retention.bytes is no limit there.
type growth struct {
	limit int64
	// firstUnread is the offset of the slowest group. Without groups, it is that of the first record to be written.
	firstUnread int64
	slowest     string
	all, unread storedSize
}

// growthOf takes the groups that read here. It adds those that read in the source, which get the new records too.
func (d *departure) growthOf(p *partition, readers []importer.Translation) *growth {
	size := storedSize{uncompressed: d.limits[p.topic].text("compression.type") == "uncompressed"}
	g := &growth{limit: d.limits[p.topic].retention(retentionBytes), firstUnread: p.next, all: size, unread: size}
	if g.limit == math.MaxInt64 {
		return g
	}
	readers = those(readers, func(t importer.Translation) bool { return t.Topic == p.topic && t.Partition == p.number })
	for _, name := range sortedKeys(d.inSource) {
		at, has := d.inSource[name].offsetIn(p.topic, p.number)
		if has && name != d.progressID() && !slices.ContainsFunc(readers, func(t importer.Translation) bool { return t.Group == name }) {
			readers = append(readers, importer.Translation{Group: name, Here: min(at, p.next)})
		}
	}
	for _, t := range readers {
		if g.slowest == "" || t.Here < g.firstUnread {
			g.firstUnread, g.slowest = t.Here, t.Group
		}
	}
	return g
}

func (g *growth) add(r *record.Record) {
	if g.limit == math.MaxInt64 {
		return
	}
	g.all.add(r)
	if r.Offset >= g.firstUnread {
		g.unread.add(r)
	}
}

// checkGrowth names a partition whose new records would push unread ones out of the source, or ones that this cluster is to keep. A
// partition that is merely full passes.
func (d *departure) checkGrowth(ctx context.Context, p *partition, g *growth) ([]string, error) {
	gained, needed, whose := g.all.total(), g.unread.total(), ""
	if gained == 0 {
		return nil, nil
	}
	if g.slowest != "" {
		whose = fmt.Sprintf(" that group %q has not read", g.slowest)
	}
	keptHere := d.configs[p.topic].retention(retentionBytes) > g.limit
	if g.firstUnread < p.next {
		stored, err := p.source.StoredBytes(ctx, min(g.firstUnread, p.shared), p.sourceEnd)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", p, err)
		}
		if stored > g.limit && !keptHere { // that group loses records in either cluster, as an abandoned one does
			d.warn("the source's retention.bytes deletes records of %s%s, as its backlog exceeds that limit already", p, whose)
			stored = 0
		}
		needed += stored
	}
	if keptHere && gained > needed {
		needed, whose = gained, ""
	}
	if needed > g.limit {
		return d.unlessForced("records of %s may take so much room that the source would delete some%s: raise retention.bytes there well "+
			"above %d", p, whose, needed), nil
	}
	if gained > g.limit {
		d.warn("the source's retention.bytes may delete records of %s that all groups have read", p.topic)
	}
	return nil, nil
}
