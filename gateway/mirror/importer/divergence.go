package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Once a copy takes producers, or its source has lost records, both logs use the same offsets for different records. Their ends then don't
// tell what either lacks. Only their records do.

// divergence is where two logs stop having the same records.
type divergence struct {
	// at is the first offset that is known to differ, or at which a log ends.
	at int64
	// unsure is the offset from which the source has records before at that the copy has either removed or never had. It may be never.
	unsure int64
	// err is set if the logs could not be compared.
	err error
}

// findDivergence searches backwards from end, which both logs reach, until they have the same record. So it reads about as much as
// differs, however long the logs are.
func (c *comparison) findDivergence(ctx context.Context, sourceStart, hereStart, end int64) divergence {
	d, start := divergence{at: end, unsure: never}, max(sourceStart, hereStart)
	for back := int64(lastOffsets); end > start; end, back = end-back, 2*back {
		if c.walkFrom(max(end-back, start)).narrow(ctx, end, &d) {
			return d
		}
	}
	if sourceStart < min(hereStart, d.at) {
		d.unsure = sourceStart
	}
	return d
}

// narrow lowers d to the first difference before end. It reports whether the search is over, after a common record or an error.
func (w *walk) narrow(ctx context.Context, end int64, d *divergence) (over bool) {
	for unsure := int64(never); ; {
		a, sourceErr := w.source.peek(ctx, end)
		b, hereErr := w.here.peek(ctx, end)
		d.err = cmp.Or(sourceErr, hereErr)
		if d.err != nil || a == nil && b == nil {
			d.unsure = min(d.unsure, unsure)
			return over || d.err != nil
		}
		switch source, here := offsetOf(a), offsetOf(b); {
		case source == here && *a == *b:
			over, unsure = true, never
			w.source.skip()
			w.here.skip()
		case source < here && (w.policy.compacts || source < w.here.start):
			unsure = min(unsure, source)
			w.source.skip()
		case here < source && (w.policy.compacts || here < w.source.start):
			w.here.skip()
		default:
			d.at, d.unsure = min(source, here), unsure
			return over
		}
	}
}

func offsetOf(r *summary) int64 {
	if r == nil {
		return never
	}
	return r.offset
}

// findDivergences compares the source's partitions of topics that both clusters have. limits may have offsets at which to stop.
func (i *Importer) findDivergences(ctx context.Context, plans []plan, limits map[string][]int64) (map[place]divergence, error) {
	if len(plans) == 0 {
		return nil, nil
	}
	var originals, copies []string
	for _, p := range plans {
		originals, copies = append(originals, p.name), append(copies, p.to.Topic)
	}
	sourceStarts, sourceEnds, sourceErr := stableRanges(ctx, i.source, originals)
	hereStarts, hereEnds, hereErr := stableRanges(ctx, i.target, copies)
	if err := cmp.Or(sourceErr, hereErr); err != nil {
		return nil, err
	}
	var mu sync.Mutex
	all := map[place]divergence{}
	var searches errgroup.Group
	searches.SetLimit(verifiedAtOnce)
	for _, p := range plans {
		for n := range int32(len(p.from.Partitions)) {
			end := min(sourceEnds[p.name][n].Offset, hereEnds[p.to.Topic][n].Offset)
			if int(n) < len(limits[p.name]) {
				end = min(end, limits[p.name][n])
			}
			searches.Go(func() error {
				c := i.comparison(i.sourceClient, p.places(), n)
				d := c.findDivergence(ctx, sourceStarts[p.name][n].Offset, hereStarts[p.to.Topic][n].Offset, end)
				mu.Lock()
				defer mu.Unlock()
				all[place{p.name, n}] = d
				return nil
			})
		}
	}
	return all, searches.Wait()
}

// stableRanges returns the log starts and last stable offsets of topics. Nothing after those was copied.
func stableRanges(ctx context.Context, cluster *kadm.Client, topics []string) (starts, ends kadm.ListedOffsets, err error) {
	starts, err = kafkaclient.CompleteOffsets(cluster.ListStartOffsets(ctx, topics...))
	if err == nil {
		ends, err = kafkaclient.CompleteOffsets(cluster.ListCommittedOffsets(ctx, topics...))
	}
	return starts, ends, err
}

// ConfirmShared lowers the offsets up to which both clusters are believed to have the same records, by topic of the source, to where they
// do. After an error, some may be too high still.
func (i *Importer) ConfirmShared(ctx context.Context, shared map[string][]int64) error {
	plans, err := i.plans(ctx)
	plans = slices.DeleteFunc(plans, func(p plan) bool { return shared[p.name] == nil || p.state == Missing })
	for _, p := range plans {
		err = cmp.Or(err, p.err)
	}
	found, failed := i.findDivergences(ctx, slices.DeleteFunc(plans, func(p plan) bool { return p.to.Topic == "" }), shared)
	for at, d := range found {
		if int(at.partition) < len(shared[at.topic]) {
			shared[at.topic][at.partition] = d.at
		}
		if d.err != nil {
			failed = fmt.Errorf("%s: %w", at, d.err)
		}
	}
	return cmp.Or(err, failed)
}
