package partitions

import (
	"errors"
	"sync/atomic"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/compaction"
	"github.com/troupe/troupe/wal"
)

// planCleaning asks a partition whether its log should be compacted. The answer goes to the cleaner.
type planCleaning struct {
	id       msg.TopicPartition
	cleaner  msg.Target
	answered bool
}

func (*planCleaning) Bytes() int { return 0 }

// cleaningPlan is the answer. log is nil if the log should not be compacted now. waits is set if that can change before
// the log does.
type cleaningPlan struct {
	id      msg.TopicPartition
	waits   bool
	log     LogFiles
	reader  ReaderFiles
	plan    compaction.Plan
	options compaction.Options
	// hasIDs and resumeAt are those of the partition's replicaActor.
	hasIDs   *atomic.Bool
	resumeAt *atomic.Int64
}

func (*cleaningPlan) Bytes() int { return 0 }

func (q *planCleaning) answer(p *cleaningPlan) {
	if !q.answered {
		q.answered, p.id = true, q.id
		_ = q.cleaner.Post(p) // the cleaner stops with the node
	}
}

// Refuse is called when the partition has failed. It reports its log again when it is opened.
func (q *planCleaning) Refuse(error) { q.answer(&cleaningPlan{}) }

// reportLogChange reports to the cleaner that the log may need compaction.
func (r *replicaActor) reportLogChange() {
	r.noteSealedSize()
	if r.log.Files() != nil && r.spec.TopicConfig.Compact {
		_ = r.host.o.System.Lookup(cleanerName).Post(logChanged{r.spec.ID}) // the cleaner stops with the node
	}
}

// reportClosedLog is reportLogChange for an idle partition. The cleaner then opens it. A log of one file has nothing to
// compact, as the last one never is, unless max.compaction.lag.ms ends that file. The caller holds mu.
func (h *hosted) reportClosedLog() {
	l, config := h.log, h.spec.TopicConfig
	if config.Compact {
		h.rollAtSize.CompareAndSwap(0, worthRolling) // until the log is opened, all of it may be in the last file
	} else {
		h.rollAtSize.Store(0)
	}
	if l != nil && config.Compact && (l.Size > l.FirstSize || l.End > l.Start && config.LimitsCompactionLag()) {
		_ = h.host.o.System.Lookup(cleanerName).Post(logChanged{h.spec.ID}) // the cleaner stops with the node
	}
}

// planCleaning plans what the next pass over the log would do.
func (r *replicaActor) planCleaning(c *actors.Context, q *planCleaning) {
	log := r.log.Files()
	config := r.spec.TopicConfig
	r.noteSealedSize()
	if log == nil || !config.Compact || r.core.Damage() != nil {
		r.setHoldup(CompactionLacksRoom, false)
		r.setHoldup(CompactionHeldBack, false)
		q.answer(&cleaningPlan{})
		return
	}
	low, minDirtyRatio := log.LowOnSpace(), config.MinDirtyRatio
	if low && isNearlyFull(log) {
		minDirtyRatio = 0 // whatever is freed may let producers continue
	} else if low {
		minDirtyRatio = min(minDirtyRatio, lowSpaceDirtyRatio)
	}
	if low && log.OutOfSpace() {
		r.core.SkipAbsentMembers(c.Now())
		if r.log.Tail().Bytes >= worthRolling {
			r.core.Roll() // the last files of many partitions may be all that fills the disk
		}
	}
	index, stable := r.core.CompactBefore(c.Now())
	segments, now := r.log.Segments(), r.host.trustedTime(c.Now())
	bounds := compaction.Bounds{Compacted: log.Compacted(), Stable: stable, Index: min(index, log.LastReplaceable()),
		HighWatermark: r.published.HighWatermark, HasIDs: r.hasIDs.Load()}
	plan := compaction.NewPlan(segments, bounds, compaction.Config{
		MinDirtyRatio: minDirtyRatio, MinLag: config.MinCompactionLag, MaxLag: config.MaxCompactionLag,
		DeleteRetention: config.DeleteRetention, SegmentBytes: min(config.SegmentBytes, log.JoinLimit()),
		IDCount: config.MessageIDCount, IDTime: config.MessageIDTime, IDHeader: []byte(msg.MessageIDHeader),
	}, now)
	plan.Resume(r.resumeAt.Load())
	p := &cleaningPlan{plan: plan, hasIDs: &r.hasIDs, resumeAt: &r.resumeAt}
	heldBack := plan.To < segments[len(segments)-1].BaseOffset
	p.waits = heldBack || plan.From < plan.To && (low || config.LimitsCompactionLag())
	if low && log.HasReplaced() {
		p.waits = true // for the readers of replaced files
		r.freeReplaced(log, func() {})
	}
	r.hasSpareFiles.Store(!low && (plan.From < plan.To || log.HasReplaced()))
	r.setHoldup(CompactionHeldBack, low && heldBack && !plan.Due() && isNearlyFull(log))
	r.cleaning.Store(plan.Due()) // the plan is for this open log; the cleaner or its pass resets it
	if plan.Due() {
		p.log, p.reader = log, r.log.Reader().Files()
		p.options = compaction.Options{Now: now, Aborted: p.reader.Aborted(0, plan.To), Producers: r.producerEnds()}
	} else {
		r.setHoldup(CompactionLacksRoom, false)
	}
	q.answer(p)
}

// isNearlyFull reports whether the disk of a log has little room beyond its reserve. Room would not tell: between two large batches that
// are rejected, it accepts a small one.
func isNearlyFull(log LogFiles) bool { return log != nil && !log.HasRoomToReplace(0) }

// freeReplaced deletes the files that compaction has replaced, unless they may be needed by work that reads one state of the log for a
// long time. The log knows about transfers and forks, and views continue with the new files. done may be called on any goroutine.
func (r *replicaActor) freeReplaced(log LogFiles, done func()) {
	pinned := r.pins != nil && r.pins.count.Any()
	if !log.HasReplaced() || pinned || r.upload != nil || r.check != nil || r.surveys.Load() > 0 || r.core.LoadsKeys() {
		done()
		return
	}
	log.FreeReplaced(done)
}

func (r *replicaActor) producerEnds() map[int64]compaction.ProducerEnd {
	ends := map[int64]compaction.ProducerEnd{}
	r.core.LastBatches(func(producer int64, epoch int16, last int64) {
		ends[producer] = compaction.ProducerEnd{LastOffset: last, Epoch: epoch}
	})
	return ends
}

// changeLog has the partition's actor change its log for a pass. Its answer is a logChangeDone.
type changeLog struct {
	log LogFiles // as the pass has it from its plan
	// change may return a file to write.
	change func(LogFiles) (*wal.Replacement, error)
	// file is a finished file that change needs, or nil. It is deleted if change is not called.
	file *wal.Replacement
	// frees is set if the answer has to wait until replaced files are deleted.
	frees bool
	pass  msg.Target
	done  bool
}

func (*changeLog) Bytes() int { return 0 }

// logChangeDone is the answer to a changeLog.
type logChangeDone struct {
	file *wal.Replacement
	err  error
}

func (logChangeDone) Bytes() int { return 0 }

// Refuse answers with err. The log is unchanged.
func (q *changeLog) Refuse(err error) {
	if q.file != nil {
		q.file.Discard()
	}
	q.answer(nil, err)
}

func (q *changeLog) answer(file *wal.Replacement, err error) {
	if q.done {
		return
	}
	q.done = true
	if q.pass.Post(logChangeDone{file, err}) != nil && file != nil {
		file.Discard()
	}
}

// errReopened means that the log was closed since the pass over it began.
var errReopened = errors.New("the log was opened again in the meantime")

func (r *replicaActor) changeLog(q *changeLog) {
	if r.log.Files() != q.log {
		q.Refuse(errReopened)
		return
	}
	q.file = nil
	file, err := q.change(q.log)
	r.showLog() // readers of the old view would keep replaced files on the disk
	if q.frees {
		r.freeReplaced(q.log, func() { q.answer(file, err) })
		return
	}
	q.answer(file, err)
}
