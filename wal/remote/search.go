package remote

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe/troupe/wal/record"
)

// Found is the result of a search by time. Both fields are -1 if there is no such record.
type Found struct{ Offset, Timestamp int64 }

var notFound = Found{-1, -1}

// The series of searches, whose values are Found. A search is one job, and its result is cached for the reader's next attempt.
type (
	timeSeries struct {
		log any
		ts  int64
	}
	greatestSeries struct {
		log any
		end int64
	}
)

// ForTime returns the first record with an offset from from up to limit whose timestamp is at least ts.
func (r Reader) ForTime(ts, from, limit int64) (Found, *Miss) {
	for from < min(limit, r.End) {
		result, miss := r.cachedSearch(timeSeries{r.Log, ts}, search{Reader: r, from: from, least: ts})
		if miss != nil {
			return notFound, miss
		}
		if found := result.value.(Found); found != notFound && found.Offset < limit {
			return found, nil
		}
		from = result.to // the result may be that of an earlier manifest
	}
	return notFound, nil
}

// MaxTimestamp returns the first record with the greatest timestamp, from an offset on.
func (r Reader) MaxTimestamp(from int64) (Found, *Miss) {
	result, miss := r.cachedSearch(greatestSeries{r.Log, r.End}, search{Reader: r, from: from, greatest: true})
	if miss != nil {
		return notFound, miss
	}
	return result.value.(Found), nil
}

func (r Reader) cachedSearch(series any, s search) (content, *Miss) {
	c := r.Cache
	c.mu.Lock()
	defer c.unlock()
	if e := c.find(series, s.from); e != nil {
		return e.content, c.use(e)
	}
	return content{}, c.enqueue(r.Principal, &entry{series: series, content: content{from: s.from, to: r.End}, load: s.run})
}

// search descends from a manifest to records. The timestamps of pages, objects and blocks are only upper bounds, since retention and
// forks cut them.
type search struct {
	Reader
	from int64
	// It looks for the first record with a timestamp of at least least, or for the first with the greatest one.
	least    int64
	greatest bool
	found    Found
}

// extent is a range of offsets, and a bound on its timestamps.
type extent struct{ start, end, maxTimestamp int64 }

func (p page) extent() extent   { return extent{p.Start, p.End, p.MaxTimestamp} }
func (o Object) extent() extent { return extent{o.Start, o.End, o.MaxTimestamp} }
func (b block) extent() extent  { return extent{b.Start, b.End, b.MaxTimestamp} }

// mayImprove reports whether an extent may have a better record than the one found.
func (s *search) mayImprove(e extent) bool {
	switch {
	case e.end <= s.from || e.start >= s.End || e.maxTimestamp < s.least:
		return false
	case s.greatest && e.maxTimestamp != s.found.Timestamp:
		return e.maxTimestamp > s.found.Timestamp
	}
	return s.found == notFound || e.start < s.found.Offset
}

// descend visits the parts that may improve the result, the most promising first.
func descend[T any](s *search, parts []T, extentOf func(T) extent, visit func(T) error) error {
	if s.greatest {
		parts = slices.Clone(parts)
		slices.SortStableFunc(parts, func(a, b T) int { return cmp.Compare(extentOf(b).maxTimestamp, extentOf(a).maxTimestamp) })
	}
	for _, p := range parts {
		if s.mayImprove(extentOf(p)) {
			if err := visit(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// run searches. The result also holds for any later start up to the record that it has found.
func (s search) run() (content, error) {
	m, err := s.manifest()
	if err != nil {
		return content{}, err
	}
	s.found = notFound
	tail := page{summary: summarize(nil, m.root.Tail)}
	err = descend(&s, append(slices.Clip(m.root.Pages), tail), page.extent, func(p page) (err error) {
		list := m.root.Tail
		if p != tail {
			if list, err = s.page(p); err != nil {
				return err
			}
		}
		return descend(&s, list, Object.extent, s.visitObject)
	})
	if s.found == notFound {
		return content{from: s.from, to: s.End, value: notFound}, err
	}
	return content{from: s.from, to: s.found.Offset + 1, value: s.found}, err
}

func (s *search) visitObject(o Object) error {
	footer, err := s.footer(o)
	if err != nil {
		return err
	}
	return descend(s, footer.between(o.Start, o.End), block.extent, func(b block) error {
		data, err := readBlock(s.Cache.o.Get, o.Key, b)
		if err != nil {
			return err
		}
		var batches []record.Batch
		for f := range framesOf(data) {
			for _, batch := range batchesOf(f, o.Start, o.End) {
				batches = append(batches, batch)
			}
		}
		if err := descend(s, batches, batchExtent, s.visitBatch); err != nil {
			return fmt.Errorf("looking for a time in object %s: %w", o.Key, err)
		}
		return nil
	})
}

func batchExtent(b record.Batch) extent {
	return extent{b.BaseOffset(), b.LastOffset() + 1, b.MaxTimestamp()}
}

func (s *search) visitBatch(b record.Batch) error {
	s.Cache.decoding.Lock()
	defer s.Cache.decoding.Unlock()
	return b.VisitTimestamps(func(offset, timestamp int64) bool {
		if s.mayImprove(extent{offset, offset + 1, timestamp}) {
			s.found = Found{offset, timestamp}
		}
		return s.greatest || s.found == notFound
	})
}
