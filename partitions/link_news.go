package partitions

import (
	"sync"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

const (
	// newsGroup is how many partitions hear at the same time that a link is broken, or back.
	newsGroup = 128
	// newsTimeout is after how long the next ones do if the last of those has not handled it.
	newsTimeout = 100 * time.Millisecond
)

// linkNews tells partitions that links to other nodes are broken or back. Those in use hear it at once, and the others in groups,
// one after the other. If a hundred thousand of them did so together, elections would wait for seconds.
//
// Nobody depends on an idle partition that hears it late. The lease of its leader counts on pings, which know of broken links, and
// a member votes for another leader only afterwards.
type linkNews struct {
	system *actors.System

	mu   sync.Mutex
	news []msg.Message
	// queue has the partitions that lack news in the order of their turns, and some that have heard it meanwhile.
	queue []*hosted
	// group counts the groups. The present one is complete when its last partition has handled newsHeard, or timeout ends.
	group   int
	timeout clock.Timer
}

// newsHeard comes after the news of the last partition in a group.
type newsHeard struct{ group int }

func (newsHeard) Bytes() int { return 0 }

func newLinkNews(s *actors.System) *linkNews { return &linkNews{system: s} }

func (l *linkNews) tell(m msg.Message, inUse, others []*hosted) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.news = append(l.news, m)
	for _, p := range inUse {
		l.owe(p)
		l.pass(p)
	}
	for _, p := range others {
		if l.owe(p) {
			l.queue = append(l.queue, p)
		}
	}
	if l.timeout == nil {
		l.tellGroup()
	}
}

// owe notes that a partition lacks the latest news, and reports whether it had heard all before.
func (l *linkNews) owe(p *hosted) bool {
	if p.lacksNews.Swap(true) {
		return false
	}
	p.newsFrom = int32(len(l.news) - 1)
	return true
}

// catchUp passes to a partition the news that it lacks, before it gets a raft message. If it responded to a leader over a new link
// first, it would take the end of the old link for the end of the new lease.
func (l *linkNews) catchUp(p *hosted) {
	if !p.lacksNews.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pass(p)
}

// pass passes to a partition all news that it lacks, in their order, and reports whether it has got any.
func (l *linkNews) pass(p *hosted) bool {
	if !p.lacksNews.Load() {
		return false
	}
	defer p.lacksNews.Store(false)
	for _, m := range l.news[p.newsFrom:] {
		if p.postRunning(m) != nil { // a stopped partition does not need them
			return false
		}
	}
	return true
}

// tellGroup tells the next group. The caller holds mu.
func (l *linkNews) tellGroup() {
	l.timeout = nil
	var last *hosted
	for n := 0; n < newsGroup && len(l.queue) > 0; {
		p := l.queue[0]
		l.queue = l.queue[1:]
		if l.pass(p) {
			last = p
			n++
		}
	}
	if len(l.queue) == 0 {
		l.news, l.queue = nil, nil
		return
	}
	l.group++
	group := l.group
	l.timeout = l.system.Clock().AfterFunc(newsTimeout, func() { l.heard(group) })
	_ = last.postRunning(newsHeard{group})
}

// heard tells the next group, unless that has happened.
func (l *linkNews) heard(group int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timeout != nil && group == l.group {
		l.timeout.Stop()
		l.tellGroup()
	}
}

// DelayLinkNews keeps news from idle partitions for a while, as many others before them would. It is for simulations.
func (h *Host) DelayLinkNews(by time.Duration) {
	l := h.linkNews
	l.mu.Lock()
	defer l.mu.Unlock()
	l.group++
	group := l.group
	l.timeout = l.system.Clock().AfterFunc(by, func() { l.heard(group) })
}
