package waves

import (
	"cmp"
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
	// keptHere is set if this cluster's limit is higher.
	keptHere bool
	// overrun are the groups whose backlog exceeds the limit already, in both clusters, as that of an abandoned group does.
	overrun []string
	// slowest is the slowest of the other groups, firstUnread its offset, and backlog what the source has stored after that. Without such
	// a group, all new records count as unread.
	slowest              string
	firstUnread, backlog int64
	all, unread          storedSize
}

func (d *departure) growthOf(ctx context.Context, p *partition, readers []importer.Translation) (_ *growth, err error) {
	size := storedSize{uncompressed: d.limits[p.topic].text("compression.type") == "uncompressed"}
	g := &growth{limit: d.limits[p.topic].retention(retentionBytes), firstUnread: p.next, all: size, unread: size}
	if g.limit == math.MaxInt64 || d.seen.stable.at(p.topic, p.number) <= p.next {
		return g, nil
	}
	g.keptHere = d.configs[p.topic].retention(retentionBytes) > g.limit
	for _, t := range d.readersOf(p, readers) {
		var backlog int64
		if t.Here < p.next {
			if backlog, err = p.source.StoredBytes(ctx, min(t.Here, p.shared), p.sourceEnd); err != nil {
				return nil, fmt.Errorf("reading %s: %w", p, err)
			}
		}
		if backlog <= g.limit || g.keptHere {
			g.slowest, g.firstUnread, g.backlog = t.Group, t.Here, backlog
			break
		}
		g.overrun = append(g.overrun, t.Group)
	}
	return g, nil
}

// readersOf takes the groups that read here, and adds those that read in the source, which get the new records too. The slowest is first.
func (d *departure) readersOf(p *partition, readers []importer.Translation) []importer.Translation {
	readers = those(readers, func(t importer.Translation) bool { return t.Topic == p.topic && t.Partition == p.number })
	for _, name := range sortedKeys(d.inSource) {
		at, has := d.inSource[name].offsetIn(p.topic, p.number)
		if has && name != d.progressID() && !slices.ContainsFunc(readers, func(t importer.Translation) bool { return t.Group == name }) {
			readers = append(readers, importer.Translation{Group: name, Here: min(at, p.next)})
		}
	}
	slices.SortStableFunc(readers, func(a, b importer.Translation) int { return cmp.Compare(a.Here, b.Here) })
	return readers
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
func (d *departure) checkGrowth(p *partition, g *growth) []string {
	gained, needed, whose := g.all.total(), g.backlog+g.unread.total(), ""
	if gained == 0 {
		return nil
	}
	for _, name := range g.overrun {
		d.warn("the source's retention.bytes deletes records of %s that group %q has not read, as its backlog exceeds that limit already",
			p, name)
	}
	if g.keptHere && gained > needed {
		needed = gained
	} else if g.slowest != "" {
		whose = fmt.Sprintf(" that group %q has not read", g.slowest)
	}
	if needed > g.limit {
		return d.unlessForced("records of %s may take so much room that the source would delete some%s: raise retention.bytes there well "+
			"above %d", p, whose, needed)
	}
	if gained > g.limit && len(g.overrun) == 0 {
		d.warn("the source's retention.bytes may delete records of %s that all groups have read", p.topic)
	}
	return nil
}
