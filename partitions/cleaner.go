package partitions

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// CleanerOptions configure the compaction of a node's logs.
type CleanerOptions struct {
	// Threads is how many logs are compacted at the same time; 0 means none.
	Threads int
	// MapBytes is the memory for the keys of all these logs together.
	MapBytes int64
	// BytesPerSecond limits what is read and written; 0 means no limit.
	BytesPerSecond float64
	// Pause is how often the logs are checked.
	Pause time.Duration
}

// cleaner is the actor that decides which of a node's logs are compacted. Partitions report that their log may need it
// (logChanged). In each round, the cleaner asks these partitions, and has the log that has waited longest compacted, by
// an actor of its own (cleaner_pass.go). It is the only one that starts passes, so a log has one at a time.
type cleaner struct {
	host  *Host
	limit *rate.Limiter
	CleanerOptions
	// logs are those that may need compaction, and running those that are being compacted.
	logs, running map[msg.TopicPartition]bool
	// changed has the number of early rounds that are left for each of logs (cleaner_space.go).
	changed map[msg.TopicPartition]int
	// asked is how many partitions have yet to answer in this round, and due are the logs that should be compacted.
	asked int
	due   []*cleaningPlan
	timed bool // a cleaningDue is scheduled
	// passedOver counts the rounds in a row in which a log was due, and not started.
	passedOver map[msg.TopicPartition]int
}

var _ actors.Actor = (*cleaner)(nil)

// logChanged reports to the cleaner that a log may need compaction, cleaningDue begins a round, and cleaningEnded
// reports the end of a pass.
type (
	logChanged    struct{ id msg.TopicPartition }
	cleaningDue   struct{}
	cleaningEnded struct {
		id  msg.TopicPartition
		err error
	}
)

func (logChanged) Bytes() int      { return 0 }
func (cleaningDue) Bytes() int     { return 0 }
func (cleaningEnded) Bytes() int   { return 0 }
func (*CleanerOptions) Bytes() int { return 0 }

// cleaningBurst is how many bytes the limit allows at once.
const cleaningBurst = 1 << 20

const cleanerName = "cleaner"

// ConfigureCleaner sets the options of the node's cleaner. It compacts nothing before that. Without a host, nothing
// happens.
func (h *Host) ConfigureCleaner(o CleanerOptions) {
	if h == nil || h.o.System.Lookup(cleanerName).Post(&o) == nil {
		return
	}
	ref, err := h.o.System.Spawn(actors.Spec{Name: cleanerName, New: func() actors.Actor {
		return &cleaner{host: h, limit: rate.NewLimiter(rate.Inf, cleaningBurst), logs: map[msg.TopicPartition]bool{},
			running: map[msg.TopicPartition]bool{}, changed: map[msg.TopicPartition]int{}}
	}})
	if err == nil {
		err = ref.Post(&o)
	}
	if err != nil {
		h.o.Log.Error().Err(err).Msg("no logs are compacted")
	}
}

func (n *cleaner) Started(*actors.Context) error { return nil }
func (n *cleaner) Stopped(*actors.Context)       {}

func (n *cleaner) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *CleanerOptions:
		n.CleanerOptions = *m
		n.limit.SetLimit(rate.Inf)
		if m.BytesPerSecond > 0 {
			n.limit.SetLimit(rate.Limit(m.BytesPerSecond))
		}
	case logChanged:
		n.logs[m.id], n.changed[m.id] = true, earlyRounds
	case cleaningDue:
		n.timed = false
		n.ask(c, false)
	case earlyRoundDue:
		n.ask(c, true)
	case *cleaningPlan:
		n.answered(m)
	case cleaningEnded:
		n.ended(c, m)
	}
}

// ended handles the end of a pass. After a failure, the log is tried again when it has changed, as it may fail again.
func (n *cleaner) ended(c *actors.Context, m cleaningEnded) {
	delete(n.running, m.id)
	switch {
	case m.err == nil:
		n.logs[m.id] = true
		n.ask(c, false) // there may be more to do, here or elsewhere
	case errors.Is(m.err, errNoRoom) || errors.Is(m.err, kerr.ThrottlingQuotaExceeded):
		n.logs[m.id] = true
		fallthrough
	default:
		n.host.counters.cleaningFailures.Add(1)
		c.Log().Warn().Err(m.err).Stringer("partition", m.id).Msg("a log could not be compacted; it is tried again later")
	}
}

// Idle schedules the next round.
func (n *cleaner) Idle(c *actors.Context) {
	if !n.timed && n.Threads > 0 && len(n.logs) > 0 {
		n.timed = true
		c.After(n.Pause, cleaningDue{})
	}
}

// ask begins a round, unless one is in progress or enough logs are being compacted.
func (n *cleaner) ask(c *actors.Context, early bool) {
	if n.asked > 0 || len(n.running) >= n.Threads {
		return
	}
	ids := make([]msg.TopicPartition, 0, len(n.logs))
	for id := range n.logs {
		if !n.running[id] && (!early || n.changed[id] > 0 || n.passedOver[id] > 0) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, msg.TopicPartition.Compare)
	for _, id := range ids {
		p, here := n.host.partitions.Load(id)
		if !here || p.(*hosted).Post(&planCleaning{id: id, cleaner: c.Self()}) != nil {
			delete(n.logs, id)
			delete(n.changed, id)
			continue
		}
		if early && n.changed[id] > 0 {
			n.changed[id]--
		}
		n.asked++
	}
}

// answered handles a partition's answer. After the last one, it starts as many passes as are allowed.
func (n *cleaner) answered(p *cleaningPlan) {
	n.asked--
	if !p.waits {
		delete(n.logs, p.id)
	}
	if !p.waits || p.log != nil { // a pass that fails is repeated only after the pause
		delete(n.changed, p.id)
	}
	if p.log != nil {
		n.due = append(n.due, p)
	}
	if n.asked > 0 {
		return
	}
	n.startDue(n.startPass)
}

// startDue ends a round. The share of uncompacted bytes decides only among logs that have waited equally long. Otherwise a busy log, or
// one whose pass always fails, would keep the others from being compacted.
func (n *cleaner) startDue(start func(*cleaningPlan) bool) {
	waited := n.passedOver
	slices.SortStableFunc(n.due, func(a, b *cleaningPlan) int {
		return cmp.Or(cmp.Compare(waited[b.id], waited[a.id]), cmp.Compare(b.plan.DirtyRatio, a.plan.DirtyRatio))
	})
	n.passedOver = map[msg.TopicPartition]int{}
	for _, p := range n.due {
		n.logs[p.id] = true
		if len(n.running) < n.Threads && start(p) {
			n.running[p.id] = true
			continue
		}
		n.passedOver[p.id] = waited[p.id] + 1
		if partition, here := n.host.partitions.Load(p.id); here {
			partition.(*hosted).cleaning.Store(false)
		}
	}
	n.due = nil
}
