package partitions

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// Stopped fails what is pending, saves the state if it can be trusted, and closes the log.
func (r *replicaActor) Stopped(c *actors.Context) {
	r.setTicking(false)
	if r.core != nil {
		r.core.Leadership().EndLease() // first, as the rest may wait for the disk
	}
	r.setInUse(false)
	if f := r.finishing; f != nil {
		defer func() { f.done() }() // also after a failure, as the next replica actor does not know of it
	}
	if r.host.files != nil {
		r.host.files.StopFetching(r.spec.ID)
	}
	if failure := c.FailedAssertion(); failure != nil {
		r.halt(failure)
		return
	}
	if r.log == nil {
		return
	}
	if r.idleness.log != nil && !r.handling {
		r.becomeIdle(c)
		return
	}
	if !r.handling && r.core.Damage() == nil {
		if !r.spec.TopicConfig.Compact { // else the cleaner may have to look at the log after the next start
			r.idleness.log = r.closedLog(c)
		}
		if err := r.save(); err != nil {
			c.Log().Error().Err(err).Msg("the partition's state could not be saved; recovery will replay the log")
		}
	}
	r.close(errStopsHere(r.spec))
}

func (r *replicaActor) save() error {
	hs := r.core.HardState()
	r.log.SyncLater(&hs)
	index, state, err := r.core.StateToSave()
	if err == nil && state != nil {
		r.log.SaveState(index, state, nil)
	}
	return err
}

// fail ends this replica actor: it fails everything that is pending, and the log is recovered anew. It does not return.
func (r *replicaActor) fail(c *actors.Context, err error) {
	r.close(msg.Errorf(kerr.KafkaStorageError, "partition %s of %s: %v; whether what was under way is appended is unknown; try again",
		r.spec.ID, r.spec.Topic, err))
	c.Fail(err)
}

// close fails everything that is pending with err, which the view returns from now on, and closes the log. It may be
// called twice.
func (r *replicaActor) close(err error) {
	r.setView(closedView(*r.spec, err))
	r.refuseEarly(err)
	if r.core != nil {
		r.core.Abort(err)
		r.core.Answer()
	}
	r.waiters.wakeAll()
	r.refuseForks(err)
	r.cancelUpload()
	r.cancelCheck()
	r.withdrawLoss()
	if r.log == nil {
		return
	}
	if r.host.files != nil {
		r.host.files.CloseOffers(r.spec.ID)
	}
	r.closeLog()
}

// announceClosed withdraws the leadership of a replica that stays closed. Where no other replica can be elected, nothing else would
// replace its last announcement, and the other nodes would take the partition for healthy.
func (h *hosted) announceClosed() {
	if changed := h.host.o.LeadershipChanged; changed != nil {
		changed(h.spec.ID, &h.view.Load().state)
	}
}

func (r *replicaActor) closeLog() {
	r.breakPins()
	var err error
	if l := r.log.Files(); l != nil && r.idleness.log != nil {
		err = l.CloseIdle(r.idleness.log)
	} else {
		err = r.log.Close()
	}
	if err != nil {
		r.host.o.Log.Error().Err(err).Stringer("partition", r.spec.ID).Msg("the log could not be closed")
	}
	r.log = nil
}
