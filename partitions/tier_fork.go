package partitions

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/remote"
)

// A fork of a tiered partition refers to the manifest of its source's leader, and writes no object. If its point lies beyond the objects,
// it also shares files. If not, it shares none, as each replica may have dropped them.

// checkForkHasFiles returns an error if this replica has dropped records that the fork's objects lack.
func (r *replicaActor) checkForkHasFiles(p *msg.ForkPoint) error {
	from := p.LogStart
	if p.Remote != nil {
		from = p.Remote.End
	}
	if t := r.published.Tier; t != nil && from < p.End && from < t.LocalStart {
		return msg.Errorf(kerr.OffsetOutOfRange, "forking partition %s of %s: the records from offset %d on were uploaded and dropped "+
			"here meanwhile; try again", r.spec.ID, r.spec.Topic, from)
	}
	return nil
}

// startFork has a fork made, after any reads from object storage.
func (h *Host) startFork(o *forkOrder) {
	name := "fork/" + o.request.Fork.String()
	if o.request.Point.Remote == nil {
		h.startForker(name, o)
		return
	}
	h.o.Go(func() {
		err := o.findOpen()
		if err == nil {
			err = o.readBeginning(h.getObjects(context.Background()))
		}
		if err != nil {
			o.Refuse(err)
			return
		}
		h.startForker(name, o)
	})
}

// readBeginning sets remote, if the point lies within the objects.
func (o *forkOrder) readBeginning(get remote.Get) error {
	p := o.request.Point
	if p.End > p.Remote.End {
		return nil
	}
	o.remote = &wal.RemoteBeginning{Term: uint64(max(p.Remote.EpochAt(p.End-1), firstEpoch))}
	if p.End == p.Remote.End {
		return nil
	}
	m, err := remote.ReadManifest(get, upload.ManifestOf(p.Remote))
	if err == nil {
		o.remote.Frame, o.remote.Aborted, err = m.FrameAcross(get, p.End)
	}
	if err != nil {
		return msg.Errorf(kerr.KafkaStorageError, "forking partition %s of %s at offset %d: %v", o.of.ID, o.of.Topic, p.End, err)
	}
	return nil
}

// ownPoint returns the point with only the objects' records that the fork reads there. A frame that it cuts becomes its first file.
func (o *forkOrder) ownPoint() *msg.ForkPoint {
	p := *o.request.Point
	if o.remote != nil {
		p.Remote = new(*p.Remote)
		p.Remote.End = o.remote.Base(p.End)
	}
	return &p
}
