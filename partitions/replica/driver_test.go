package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// driver is an actor without the actor: it owns a log and drives a core over it, as the package's comment shows.
type driver struct {
	core   *Core
	log    *replicatest.Log
	now    time.Time
	sent   []*raftpb.Message
	synced uint64
	frames *countedFrames
	moved  [][]uint64
	move   uint64 // of the last of them
	// recovered and lost are what was told last.
	recovered         *Recovered
	quarantineReports int
	questions         []*msg.AddToTransaction
	trace             func(format string, args ...any)
	// campaignAt is when the core wants TryCampaign to be called, or zero.
	campaignAt time.Time
}

// countedFrames counts the frames that are taken and released.
type countedFrames struct {
	replicatest.PoisonedFrames
	taken, given int
}

func (s *countedFrames) Take(size int) wal.Frame {
	s.taken++
	return s.PoisonedFrames.Take(size)
}

func (s *countedFrames) Give(f wal.Frame) {
	s.given++
	s.PoisonedFrames.Give(f)
}

// receive passes a message to the core as a link would: its memory is read as late as possible, and is not shared.
func (d *driver) receive(m *raftpb.Message, now time.Time) error {
	for _, e := range m.GetEntries() {
		if err := checkEntry(e); err != nil {
			panic(fmt.Sprintf("entry %d from member %d was changed on its way: %v", e.GetIndex(), m.GetFrom(), err))
		}
	}
	return d.core.Step(proto.CloneOf(m), msg.NodeID(m.GetFrom()), now)
}

// newDriver opens a replica over a log, on a node without links. Voters are raft ids, which are also the numbers of their nodes.
func newDriver(self uint64, voters []uint64, log *replicatest.Log, cfg *msg.TopicConfig, now time.Time) (*driver, error) {
	return newLinkedDriver(self, voters, log, cfg, leadership.Links{Fortifies: func() bool { return true }}, now)
}

func newLinkedDriver(self uint64, voters []uint64, log *replicatest.Log, cfg *msg.TopicConfig, l leadership.Links,
	now time.Time) (*driver, error) {
	d := &driver{log: log, now: now, frames: &countedFrames{}, trace: func(string, ...any) {}}
	own := *cfg // a test may change that of one member
	spec := Spec{ID: replicatest.Partition, Topic: "t", Self: self, TopicConfig: &own}
	for _, v := range voters {
		spec.Voters = append(spec.Voters, Voter{Node: msg.NodeID(v), RaftID: v})
	}
	var err error
	d.core, err = New(Config{Spec: spec, Links: l, Log: log, Owner: log.Owner(), Frames: d.frames, Logger: new(zerolog.Nop())}, now)
	return d, err
}

// campaignAfter notes a delay that the core has returned. An earlier campaign takes its place.
func (d *driver) campaignAfter(delay time.Duration, now time.Time) {
	if at := now.Add(delay); delay > 0 && (d.campaignAt.IsZero() || at.Before(d.campaignAt)) {
		d.campaignAt = at
	}
}

// tick ticks, after a campaign that is due. That wakes the core, so its ticks take care of further attempts.
func (d *driver) tick(now time.Time) {
	if !d.campaignAt.IsZero() && !now.Before(d.campaignAt) {
		d.campaignAt = time.Time{}
		d.core.TryCampaign(now)
	}
	d.core.Tick(now)
}

// drive proposes what waits, and does what the core wants done; syncs wait for flush.
func (d *driver) drive() error {
	err := d.drain()
	for err == nil && d.core.CanPropose() {
		d.core.Propose(d.now)
		err = d.drain()
	}
	if err == nil {
		d.core.leadership.AnnounceCommits(d.now)
	}
	return err
}

func (d *driver) drain() error {
	for d.core.HasReady() {
		rd, err := d.core.Ready(d.now)
		if err != nil {
			return err
		}
		for _, m := range rd.Messages {
			if d.core.NodeOf(m.GetTo()) != msg.NoNode { // as the actor can't send to where it does not know
				d.sent = append(d.sent, m)
			}
		}
		if len(rd.Frames) > 0 {
			if rd.First <= d.log.LastIndex() {
				d.trace("cut behind %d", rd.First-1)
				if err := d.log.TruncateBack(rd.First - 1); err != nil {
					return err
				}
			}
			for i, f := range rd.Frames {
				if slices.Contains(rd.RollBefore, i) {
					d.trace("roll")
					_ = d.log.Roll()
				}
				if err := d.log.Append(rd.First+uint64(i), rd.Frames[i:i+1]); err != nil {
					return err
				}
				d.trace("write %d: %s, term %d, offsets %d to %d", rd.First+uint64(i), f.Kind(), f.Term(), f.BaseOffset(), f.NextOffset()-1)
			}
		}
		for _, a := range rd.Aborted {
			d.log.AddAborted(a)
		}
		for _, q := range rd.Registrations {
			d.questions = append(d.questions, q)
			number := ""
			if q.Number != 0 {
				number = fmt.Sprintf(", number %d", q.Number)
			}
			d.trace("ask the coordinator of %s: producer %d, epoch %d, only verify %v%s", q.Producer.TransactionalID, q.Producer.ID,
				q.Producer.Epoch, q.VerifyOnly, number)
		}
		if rd.Owner != nil {
			d.log.SetOwner(*rd.Owner)
		}
		switch rd.Sync {
		case SyncNow:
			d.trace("sync%s", hardState(rd))
			d.log.Sync(rd.HardState, func(error) {
				d.synced++
			})
		case SyncLater:
			d.trace("sync later")
			d.log.SyncLater(rd.HardState)
		}
		if rd.Roll {
			d.trace("roll")
			_ = d.log.Roll()
		}
		if rd.State != nil {
			d.trace("save the state of %d", rd.StateIndex)
			d.log.SaveState(rd.StateIndex, rd.State, nil)
		}
		if rd.Moved != nil {
			d.moved, d.move = append(d.moved, rd.Moved), rd.Move
		}
		if rd.Recovered != nil {
			d.recovered = rd.Recovered
		}
		if rd.Quarantined {
			d.quarantineReports++
		}
		if rd.DropBelow > 0 {
			first, _ := d.log.DropHead(rd.DropBelow)
			d.trace("drop below offset %d: the log begins with entry %d", rd.DropBelow, first)
		}
		d.core.Written()
	}
	d.core.Answer()
	return nil
}

func hardState(rd Ready) string {
	if rd.HardState == nil {
		return ""
	}
	return fmt.Sprintf(", term %d, vote %d", rd.HardState.Term, rd.HardState.Vote)
}

// flush makes n syncs durable (-1: all there are, and those that follow from them) and drives on.
func (d *driver) flush(n int) error {
	for {
		d.log.Flush(n)
		d.core.Durable(d.synced)
		if err := d.drive(); err != nil {
			return err
		}
		if n >= 0 || len(d.log.Pending) == 0 {
			return nil
		}
	}
}

// sink collects answers.
type sink struct{ f func(a *msg.Append) }

func (s sink) Appended(a *msg.Append) { s.f(a) }

func batches(b ...record.Batch) []record.Batch { return b }
