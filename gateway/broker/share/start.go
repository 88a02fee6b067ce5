package share

import (
	"cmp"
	"errors"

	"github.com/troupe/troupe/actors/msg"
)

// errUnconfirmed means that the group would skip records by a config that may be out of date. Its client may have set another one a moment
// ago, at another node.
var errUnconfirmed = errors.New("the group's config is not confirmed")

// firstOffset returns where the group begins if it has no state.
func (a *actor) firstOffset(p *partition, view msg.View) (int64, error) {
	state := view.State()
	switch {
	case !state.ServesAsLeader(a.o.Node, a.now):
		a.wake(a.now.Add(5 * tickSpacing))
		return 0, errLater
	case a.config.Earliest, a.keepsUnfinished(p):
		return state.LogStart, nil
	case !p.configConfirmed:
		if _, err := state.Latest(a.config.Isolation); err == nil && p.opening == nil {
			p.opening = state
		}
		return 0, errUnconfirmed
	case a.config.Back > 0 && state.Idle && state.LogStart < state.Readable(a.config.Isolation):
		a.awaitLog(p, state.LogStart) // opens it
		return 0, errLater
	case a.config.Back > 0 && !state.Idle:
		p.startTime = cmp.Or(p.startTime, max(0, a.now.Add(-a.config.Back).UnixMilli()))
		found, err := msg.SearchAs(view, p.principal.Name).OffsetForTime(p.startTime, a.config.Isolation)
		if err != nil || found.Offset >= 0 {
			return found.Offset, err
		}
	}
	return cmp.Or(p.opening, state).Latest(a.config.Isolation)
}

// confirmConfig lets partitions without state continue once this node has caught up with the metadata.
func (a *actor) confirmConfig(waiting []*partition) {
	if a.sync.confirming || waiting == nil {
		return
	}
	a.sync.confirming = true
	post := a.poster()
	a.o.CatchUp(func() {
		post(func(a *actor) {
			a.sync.confirming = false
			for _, p := range waiting {
				p.configConfirmed = true
			}
		})
	})
}
