package replica

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// forkedRemote returns ForkPoint.Remote for a fork at the offset end.
func (c *Core) forkedRemote(end int64) *msg.RemoteLog {
	if end == c.logStart || !c.HasObjects() || !c.TopicConfig.Tiering.Enabled && !c.NeedsObjects() {
		return nil
	}
	return new(c.tier.remote)
}

// inheritRemote returns the objects with which a fork begins. Sizes and times are those of the source, which expire nothing early,
// until the fork's first leader has written a manifest of its own.
func inheritRemote(p *msg.ForkPoint) msg.RemoteLog {
	if p.Remote == nil || p.Remote.End <= p.LogStart {
		return msg.RemoteLog{}
	}
	r := *p.Remote
	r.IDsEnd = min(r.IDsEnd, r.End)
	r.Epochs = slices.DeleteFunc(slices.Clone(r.Epochs), func(e msg.EpochStart) bool { return e.Offset >= r.End })
	// Those that end later are open at the point.
	r.Aborted = slices.DeleteFunc(slices.Clone(r.Aborted), func(a msg.AbortedTransaction) bool { return a.LastOffset >= p.End })
	aborted := slices.DeleteFunc(slices.Clone(p.Open), func(t msg.OpenTransaction) bool { return t.Commit != nil })
	firstMarker := p.End + int64(len(p.Open)-len(aborted)) // abortInherited follows ForkCommits
	for i, t := range aborted {
		if t.FirstOffset < r.End {
			r.Aborted = append(r.Aborted,
				msg.AbortedTransaction{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset, LastOffset: firstMarker + int64(i)})
		}
	}
	slices.SortFunc(r.Aborted, func(a, b msg.AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return r
}
