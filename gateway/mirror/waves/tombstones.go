package waves

import (
	"bytes"
	"context"
	"fmt"

	"github.com/troupe/troupe/gateway/mirror/orphans"
	"github.com/troupe/troupe/wal/record"
)

// mayLackTombstones reports whether the keys have to be compared. An earlier run may have passed holes, too.
func (d *departure) mayLackTombstones(p *partition, holes bool) bool {
	return d.topics[p.topic].Compacted && (holes || p.resumed)
}

// eachLostTombstone visits a tombstone for each key that has a value in the source, and was deleted and compacted here. It counts the
// other keys that are gone here, which retention may have removed.
func (d *departure) eachLostTombstone(ctx context.Context, p *partition, visit func(*record.Record) error) (expired int, _ error) {
	d.Waiting(fmt.Sprintf("the keys of %s are being compared", p))
	gone := orphans.Set[[]byte]{}
	_, err := p.source.Each(ctx, 0, p.sourceEnd, func(r *record.Record) error {
		switch mayBeForeign := r.Offset >= p.written || d.Force && r.Offset >= p.shared; {
		case r.Key == nil:
		case mayBeForeign:
			gone.Replace(orphans.KeyOf(r.Key))
		default: // what was written back has an unknown offset here, after the shared ones
			gone.Add(orphans.KeyOf(r.Key), min(r.Offset, p.shared), r.Value == nil, bytes.Clone(r.Key))
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	_, err = p.here.Each(ctx, 0, d.seen.stable.at(p.topic, p.number), func(r *record.Record) error {
		if r.Key != nil {
			gone.Replace(orphans.KeyOf(r.Key))
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	if p.restored { // a gap looks like compaction, and the source may have the only copy
		return len(gone), nil
	}
	start, err := p.here.Start(ctx)
	if err != nil {
		return 0, err
	}
	deleted := gone.Deleted(start)
	for _, v := range deleted {
		if err := visit(&record.Record{Offset: noOrigin, Timestamp: d.Clusters.Clock.Now().UnixMilli(), Key: v.Detail}); err != nil {
			return 0, err
		}
	}
	return len(gone) - len(deleted), nil
}
