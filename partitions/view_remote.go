package partitions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal/remote"
)

// defaultCacheMemory is the default of HostOptions.CacheMemory.
const defaultCacheMemory = 256 << 20

// getObjects returns how to read from object storage, also on a node that was started without it.
func (h *Host) getObjects(ctx context.Context) remote.Get {
	if h.o.Objects == nil {
		return func(string, int64, int64) ([]byte, error) { return nil, upload.ErrNoStore }
	}
	return remote.From(ctx, h.o.Objects)
}

func (h *Host) newCache() *remote.Cache {
	// Consumers retry as often as they like. Lines about lost data have a bound of their own, so that nothing crowds them out.
	log := h.o.Log.Sample(&zerolog.BurstSampler{Burst: 5, Period: time.Minute})
	return remote.NewCache(remote.CacheOptions{
		Get: h.getObjects(context.Background()), Bytes: cmp.Or(h.o.CacheMemory, defaultCacheMemory), Go: h.o.Go,
		Rate:  h.o.FetchRate,
		Now:   func() time.Time { return h.o.System.Clock().Now() },
		After: func(d time.Duration, f func()) { h.o.System.Clock().AfterFunc(d, f) },
		Failed: func(err error) {
			if remote.IsLost(err) {
				log.Error().Err(err).Msg("an object is corrupt or missing, and its consumers can't advance until it is restored")
			} else {
				h.limited.Warn("reading from object storage failed: consumers of old records wait", "", "").Err(err).Send()
			}
		},
	})
}

// CacheStats describes the reads from object storage.
func (h *Host) CacheStats() remote.CacheStats { return h.cache.Stats() }

// isUploaded reports whether object storage has an offset of the log.
func (v *view) isUploaded(offset int64) bool {
	return v.state.Tier != nil && offset < v.state.Tier.Remote.End
}

// localStart returns the offset from which on the view's reader is used. That reader would skip what it lacks, and may be newer than
// the state.
func (v *view) localStart() int64 {
	start := v.state.LocalStart()
	if v.isUploaded(start) && v.reader.TermAt(start) == 0 {
		return v.state.Tier.Remote.End
	}
	return start
}

// cachedLog identifies a partition's objects in the cache. An upload can replace them by compacted ones, which lack the tombstones for the
// values in cached blocks. So the identity changes with what precedes such an upload: another leader, a compaction here, or a period
// without tiering, in which only other replicas may have compacted.
type cachedLog struct {
	partition   *hosted
	epoch       int32
	compactedTo int64
	attachedAt  uint64
}

func (v *view) remoteReader(principal string) remote.Reader {
	l, id := &v.state.Tier.Remote, cachedLog{v.hosted, v.state.Epoch, v.compactedTo, v.state.Tier.AttachedAt}
	return remote.Reader{Cache: v.hosted.host.cache, Log: id, Manifest: upload.ManifestOf(l), End: l.End, Principal: principal}
}

// SearchAs implements msg.SearchAs.
func (v *view) SearchAs(principal string) msg.View {
	if v.state.Tier == nil {
		return v
	}
	own := *v
	own.searcher = principal
	return &own
}

// missError also tells the replica if the load has found something lost. A search knows no offsets.
func (v *view) missError(m *remote.Miss, offsets ...msg.OffsetRange) error {
	if remote.IsLost(m.Failure) {
		v.hosted.suspect(offsets...)
	}
	return &msg.Miss{Failure: m.Failure, Notify: func(w msg.Waiter) { m.Notify(w) }}
}

// readAnywhere reads local files if possible. Object storage also stands in for one that is corrupt, or was dropped a moment ago,
// unless it was compacted: an object may have a value whose tombstone the next file lacks.
func (v *view) readAnywhere(req msg.ReadRequest, limit int64) (msg.ReadResult, error) {
	if !v.isUploaded(req.Offset) {
		return v.readLocal(req, limit)
	}
	if req.Offset >= v.localStart() {
		if res, err := v.readLocal(req, limit); err == nil || req.Offset < v.compactedTo {
			return res, err
		}
	}
	res := msg.ReadResult{Release: noRelease}
	got, miss := v.remoteReader(req.Principal).Read(req.Offset, limit, req.MaxBytes, req.AtLeastOne)
	switch {
	case miss != nil:
		return res, v.missError(miss, msg.OffsetRange{From: req.Offset, To: req.Offset + 1})
	case got.Bytes == 0 && (got.Next >= limit || !v.isUploaded(got.Next)): // a gap, from when the topic was compacted
		req.Offset = got.Next
		return v.readLocal(req, limit)
	case got.Bytes > max(req.MaxBytes, msg.LargeFrame) && req.Memory != nil && !req.Memory.ReserveFrame(got.Bytes):
		return res, nil
	}
	res.Chunks, res.Bytes = got.Chunks, got.Bytes
	if req.Isolation == msg.ReadCommitted && got.Bytes > 0 {
		res.Aborted = withForkAborts(convertAborted(got.Aborted), v.state.Tier.Remote.Aborted, req.Offset, got.Next)
	}
	return res, nil
}

// withForkAborts adds the transactions that forks have aborted to those of an object, for the offsets from from up to to.
func withForkAborts(list, ofForks []msg.AbortedTransaction, from, to int64) []msg.AbortedTransaction {
	for _, a := range ofForks {
		list = slices.DeleteFunc(list, func(b msg.AbortedTransaction) bool { return b.FirstOffset == a.FirstOffset })
		if a.FirstOffset < to && a.LastOffset >= from {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, func(a, b msg.AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return list
}

// searchesRemotely reports whether a record that is only in object storage may have a timestamp of at least ts.
func searchesRemotely(s *msg.State, localStart, ts int64) bool {
	return s.LogStart < localStart && s.LogStart < s.Tier.Remote.End && ts <= s.Tier.Remote.NewestTime
}

// remoteEndOfEpoch is EndOffsetForEpoch for an epoch before all those in local files.
func (v *view) remoteEndOfEpoch(epoch int32) (found int32, end int64) {
	s := &v.state
	if !v.isUploaded(s.LogStart) {
		return epoch, s.LogStart
	}
	end = s.Tier.Remote.End
	for _, e := range slices.Backward(s.Tier.Remote.Epochs) {
		if e.Epoch <= epoch {
			return e.Epoch, max(end, s.LogStart)
		}
		end = e.Offset
	}
	return epoch, s.LogStart
}
