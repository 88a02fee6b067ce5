package partitions

import (
	"crypto/rand"
	"encoding/binary"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/upload"
)

// uploadRetryDue ends the backoff after a failed upload.
type uploadRetryDue struct{}

func (uploadRetryDue) Bytes() int { return 0 }

func randomKey() uint64 {
	var p [8]byte
	_, _ = rand.Read(p[:]) // never fails
	return binary.BigEndian.Uint64(p[:])
}

// advanceUpload commits the last upload, or starts the next one.
func (r *replicaActor) advanceUpload(c *actors.Context) {
	if r.upload != nil && !r.core.AwaitsUpload(r.upload.Upload) {
		r.cancelUpload()
	}
	if r.finishing != nil {
		return
	}
	u := r.core.AdvanceUpload(c.Now(), randomKey)
	r.drain(c) // the collector has to see an upload before its first object
	if u != nil {
		r.upload = r.host.uploader.Start(u, r.log.Reader().Files(), c.Self())
	}
	r.advanceCheck(c)
}

func (r *replicaActor) cancelUpload() {
	if r.upload != nil {
		r.upload.Cancel()
		r.upload = nil
	}
}

// finishUpload handles an upload that has ended, which may be that of an earlier term or actor.
func (r *replicaActor) finishUpload(c *actors.Context, u *upload.Job) {
	if u == r.upload {
		r.cancelUpload()
	}
	result, err := u.Result()
	if err == nil {
		r.core.UploadDone(u.Upload, result)
		return
	}
	delay := r.core.UploadFailed(u.Upload, err)
	if delay == 0 {
		return
	}
	c.After(delay, uploadRetryDue{})
	if upload.Overtaken(err) {
		return
	}
	r.host.counters.uploadFailures.Add(1)
	r.logStoreFailure(c, err, "an upload to object storage failed, and is retried; its records stay on disk")
}

func (r *replicaActor) logStoreFailure(c *actors.Context, err error, text string) {
	level := zerolog.DebugLevel
	if r.host.limited.Allow(zerolog.WarnLevel, text, "", "") {
		level = zerolog.WarnLevel
	}
	c.Log().WithLevel(level).Err(err).Str("topic", r.spec.Topic).Msg(text)
}

// hint is a request whose response is of no interest, as it is repeated.
type hint interface {
	msg.Message
	Slot() *msg.Completion
}

// hintMember sends a hint to the replica on another node.
func (r *replicaActor) hintMember(node msg.NodeID, q hint) {
	q.Slot().Done = func(error) {}
	_ = r.host.o.System.At(node, msg.PartitionName(r.spec.ID)).Post(q)
}

// reportLocalStart waits for files that are being fetched, since these may begin later than the present ones.
func (r *replicaActor) reportLocalStart() {
	if q, leader := r.core.LocalStartReport(); q != nil && r.incoming.order == nil {
		r.hintMember(leader, q)
	}
}

// dropUploaded deletes the files before an entry. A log in memory keeps its entries.
func (r *replicaActor) dropUploaded(c *actors.Context, before uint64) {
	if l := r.log.Files(); l != nil {
		if err := l.DropBefore(before); err != nil {
			c.Log().Warn().Err(err).Msg("uploaded files could not be deleted; the next round of retention tries again")
		}
	}
}

// markTiered raises the directory's format for a log that came with objects.
func (r *replicaActor) markTiered() error {
	if l := r.log.Files(); l != nil && r.core.HasObjects() {
		return l.MarkTiered()
	}
	return nil
}
