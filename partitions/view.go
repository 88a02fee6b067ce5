package partitions

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// view is a partition as its actor last published it. It never changes, and what it shows is committed: its reader may
// reach further, but is never asked for anything beyond the high watermark.
type view struct {
	id    msg.TopicPartition
	topic string
	state msg.State
	// now is the clock by which a leader's lease expires.
	now func() time.Time
	// reader reaches at least as far as the high watermark. It is nil while the log is not open.
	reader Reader
	// producers returns the idempotent producers as they are when it is called.
	producers func() []msg.ProducerState
	// members returns the group's members as they are when it is called.
	members func() []msg.Member
	// idle is the partition if it is idle. Then there is no reader, and what can't be answered from state opens the log.
	idle *hosted
	// traffic counts what consumers get. It is nil while the log is not open.
	traffic *trafficCounter
	// hosted is the partition. It is nil while the log is not open.
	hosted *hosted
	// compactedTo is the end of the compacted part of the files, if the partition has objects.
	compactedTo int64
	// searcher is the principal of SearchAs.
	searcher string
}

var _ msg.View = (*view)(nil)

// closedView returns the view of a partition whose log is not open, with err as the reason.
func closedView(s replica.Spec, err error) *view {
	v := &view{id: s.ID, topic: s.Topic, state: msg.State{Leader: msg.NoNode, Err: err}}
	for _, r := range s.Voters {
		v.state.Replicas = append(v.state.Replicas, r.Node)
	}
	return v
}

// showLog gives readers a view of the log as it is now, with the state that was published last.
func (r *replicaActor) showLog() {
	r.published.Size = r.log.Size()
	v := r.emptyView
	v.state, v.reader = r.published, r.log.Reader()
	if v.state.Tier != nil {
		v.compactedTo = r.core.CompactedTo()
	}
	r.setView(&v)
}

func (v *view) State() *msg.State { return &v.state }

// check returns why the view must not be read: its log is not open, or the replica led and another one may lead by now.
func (v *view) check() error {
	switch s := &v.state; {
	case v.reader == nil:
		return s.Err
	case s.Lease != nil && s.Expired(v.now()):
		return msg.Errorf(kerr.NotLeaderForPartition,
			"reading partition %s of %s: this replica has not heard a majority of its group lately, and another may lead it; look up the "+
				"leader and try again", v.id, v.topic)
	}
	return nil
}

func (v *view) Read(req msg.ReadRequest) (msg.ReadResult, error) {
	s := &v.state
	if err := v.check(); err != nil {
		return msg.ReadResult{Release: noRelease}, err
	}
	if err := s.CheckEnd(req.Offset); err != nil {
		return msg.ReadResult{Release: noRelease}, err
	}
	if req.Offset < s.LogStart || req.Offset > s.HighWatermark {
		return msg.ReadResult{Release: noRelease},
			msg.Errorf(kerr.OffsetOutOfRange, "reading partition %s of %s at offset %d: the log reaches from %d to %d",
				v.id, v.topic, req.Offset, s.LogStart, s.HighWatermark)
	}
	limit := v.state.Readable(req.Isolation)
	if req.Offset >= limit {
		return msg.ReadResult{Release: noRelease}, nil
	}
	if v.idle != nil {
		return v.readIdle(req)
	}
	res, err := v.readAnywhere(req, limit)
	if v.traffic != nil {
		res.Counter = v.traffic
	}
	return res, err
}

func (v *view) readLocal(req msg.ReadRequest, limit int64) (msg.ReadResult, error) {
	res, err := v.readBatches(req, limit)
	if later := v.afterCompaction(err); later != nil {
		return later.readLocal(req, limit)
	}
	if err == nil && req.Isolation == msg.ReadCommitted && v.reader.HasAborted() {
		res.Aborted = convertAborted(v.reader.Aborted(req.Offset, res.End(req.Offset)))
	}
	return res, err
}

// afterCompaction returns v with the log's current files if err may mean that compaction has freed one of its own, and else nil. A view
// may be kept for any time, so the cleaner doesn't wait for views on a disk that is short of space.
func (v *view) afterCompaction(err error) *view {
	if !errors.Is(err, wal.ErrCutOff) || v.hosted == nil {
		return nil
	}
	current := v.hosted.view.Load()
	if current.files() == nil || current.reader == v.reader || current.state.Tier != nil || current.state.Epoch != v.state.Epoch {
		return nil
	}
	if current.files().Segments()[0].BaseOffset > v.state.LogStart { // retention has deleted records that v has
		return nil
	}
	later := *v
	later.reader = current.reader
	return &later
}

func convertAborted(list []wal.AbortedTransaction) (converted []msg.AbortedTransaction) {
	for _, a := range list {
		converted = append(converted, msg.AbortedTransaction{ProducerID: a.ProducerID, FirstOffset: a.FirstOffset,
			LastOffset: a.LastOffset})
	}
	return converted
}

// files returns nil while the log is not open, or if it is in memory.
func (v *view) files() ReaderFiles {
	if v.reader == nil {
		return nil
	}
	return v.reader.Files()
}

func (v *view) readBatches(req msg.ReadRequest, limit int64) (msg.ReadResult, error) {
	if files := v.files(); files != nil {
		return v.readSections(files, req, limit)
	}
	chunks, n, release, err := v.reader.Read(req.Offset, limit, req.MaxBytes, req.AtLeastOne)
	if release == nil {
		release = noRelease
	}
	if err != nil {
		release()
		return msg.ReadResult{Release: noRelease}, v.readError(err)
	}
	return msg.ReadResult{Chunks: chunks, Bytes: n, Release: release, GapEnd: gapEnd(req, n, limit)}, nil
}

func (v *view) readSections(r ReaderFiles, req msg.ReadRequest, limit int64) (msg.ReadResult, error) {
	p, err := r.ReadPieces(req.Offset, limit, req.MaxBytes, req.AtLeastOne,
		wal.ReadOptions{Sections: req.Sections, Unverified: req.Unverified, Memory: req.Memory})
	if err != nil {
		p.Release()
		return msg.ReadResult{Release: noRelease}, v.readError(err)
	}
	res := msg.ReadResult{Chunks: p.Chunks, Bytes: p.Bytes, Release: p.Release}
	if !p.NoMemory {
		res.GapEnd = gapEnd(req, p.Bytes, limit)
	}
	for _, s := range p.Sections {
		res.Sections = append(res.Sections, msg.Section(s))
	}
	return res, nil
}

// gapEnd returns ReadResult.GapEnd for a read that has searched the log up to limit.
func gapEnd(req msg.ReadRequest, bytes int, limit int64) int64 {
	if bytes == 0 && req.AtLeastOne {
		return limit
	}
	return 0
}

func noRelease() {}

// readError gives a reader's error a Kafka error code.
func (v *view) readError(err error) error {
	dropped := errors.Is(err, wal.ErrCompacted) || errors.Is(err, wal.ErrCutOff)
	if dropped && v.hosted != nil && v.hosted.View().State().Tier != nil {
		return msg.ErrNotReadable // the next view knows whether the records are in object storage
	}
	if errors.Is(err, wal.ErrCompacted) {
		// The file was deleted since the view was published: retention was faster than the reader.
		return msg.Errorf(kerr.OffsetOutOfRange, "reading partition %s of %s: %v", v.id, v.topic, err)
	}
	return storageError{err}
}

func (v *view) OffsetForTime(ts int64, iso msg.Isolation) (msg.TimedOffset, error) {
	searcher := v.searcher
	v, err := v.open()
	if err != nil {
		return noOffset, err
	}
	local, limit := v.localStart(), v.state.Readable(iso)
	if searchesRemotely(&v.state, local, ts) {
		found, miss := v.remoteReader(searcher).ForTime(ts, v.state.LogStart, min(local, limit))
		if miss != nil {
			return noOffset, v.missError(miss)
		}
		if found.Offset >= 0 {
			return v.timedOffset(found.Offset, found.Timestamp, true, nil)
		}
	}
	offset, at, ok, err := v.reader.ForTime(ts, local, limit)
	if later := v.afterCompaction(err); later != nil {
		return later.OffsetForTime(ts, iso)
	}
	return v.timedOffset(offset, at, ok, err)
}

func (v *view) MaxTimestamp() (msg.TimedOffset, error) {
	searcher := v.searcher
	v, err := v.open()
	if err != nil {
		return noOffset, err
	}
	local := v.localStart()
	offset, at, ok, err := v.reader.MaxTimestamp(local, v.state.HighWatermark)
	if later := v.afterCompaction(err); later != nil {
		return later.MaxTimestamp()
	}
	if err == nil && searchesRemotely(&v.state, local, at) {
		found, miss := v.remoteReader(searcher).MaxTimestamp(v.state.LogStart)
		if miss != nil {
			return noOffset, v.missError(miss)
		}
		if found.Offset >= 0 && found.Timestamp >= at {
			offset, at, ok = found.Offset, found.Timestamp, true
		}
	}
	return v.timedOffset(offset, at, ok, err)
}

var noOffset = msg.TimedOffset{Offset: -1, Timestamp: -1, Epoch: -1}

func (v *view) timedOffset(offset, at int64, ok bool, err error) (msg.TimedOffset, error) {
	if err != nil {
		return noOffset, v.readError(err)
	}
	if !ok {
		return noOffset, nil
	}
	return msg.TimedOffset{Offset: offset, Timestamp: at, Epoch: v.EpochAt(offset)}, nil
}

// EndOffsetForEpoch returns the high watermark for the leader's own epoch, as records after it may still be removed. An
// epoch that is older than all those left in the log ended at the log start, as far as readers can tell.
func (v *view) EndOffsetForEpoch(epoch int32) (int32, int64, error) {
	s := &v.state
	switch err := v.check(); {
	case err != nil || epoch == -1 || epoch > s.Epoch:
		return -1, -1, err
	case epoch == s.Epoch:
		return epoch, s.HighWatermark, nil
	case epoch < 0:
		return epoch, s.LogStart, nil
	}
	v, err := v.open()
	if err != nil {
		return -1, -1, err
	}
	found, end, ok := v.reader.EndOffsetForTerm(uint64(epoch))
	if !ok {
		epoch, end = v.remoteEndOfEpoch(epoch)
		return epoch, end, nil
	}
	return int32(found), max(min(end, s.HighWatermark), s.LogStart), nil
}

func (v *view) EpochAt(offset int64) int32 {
	if offset < v.state.LogStart || offset >= v.state.HighWatermark {
		return -1
	}
	if v.isUploaded(offset) {
		return v.state.Tier.Remote.EpochAt(offset)
	}
	if v.idle != nil {
		if epoch, ok := v.idle.epochAt(offset); ok {
			return epoch
		}
	}
	v, err := v.withLog()
	if err != nil {
		return -1
	}
	if term := v.reader.TermAt(offset); term > 0 {
		return int32(term)
	}
	return -1
}

func (v *view) Producers() ([]msg.ProducerState, error) {
	v, err := v.withLog()
	if err != nil {
		return nil, err
	}
	return v.producers(), nil
}

func (v *view) Members() []msg.Member {
	if v.idle != nil {
		return v.idle.members()
	}
	if v.members == nil {
		return nil
	}
	return v.members()
}
