package brokersim

import (
	"time"
)

// settled is how long a file that is written in the background may take to reach the disk.
const settled = 5 * time.Second

// crash applies the end of the process to the log.
func (l *memLog) crash(power bool) {
	l.crashes++
	now := l.hard
	if l.hard = l.survivingHard(); l.hard.Term != now.Term || l.hard.Vote != now.Vote {
		l.disk.cluster.sometimes(voteLost)
	}
	if power {
		unsynced := len(l.frames) - len(l.durable.frames)
		l.content = l.survivingContent()
		switch kept := len(l.frames) - len(l.durable.frames); {
		case kept > 0:
			l.disk.cluster.sometimes(tailKept)
		case unsynced > 0:
			l.disk.cluster.sometimes(tailLost)
		}
		l.dropStates()
		l.dropAborted()
		l.hard.owner.Forgot = l.hard.owner.Forgot || l.hard.owner.Cached // as a store detects by the boot id
	}
	l.durable, l.durableHard = l.content, l.hard
	l.asked, l.later = nil, nil
}

// survivingHard returns the hard state of the last completed sync, or a later one, because it is unknown how far the
// syncer came.
func (l *memLog) survivingHard() (hs hardState) {
	if l.disk.hangs {
		return l.durableHard
	}
	written := append([]hardState{l.durableHard}, l.asked...)
	if l.later != nil {
		written = append(written, *l.later)
	}
	return written[l.disk.random.IntN(len(written))]
}

// survivingContent returns the durable content, plus any prefix of what was written since then. It always keeps what is
// in both.
func (l *memLog) survivingContent() content {
	if l.disk.hangs || l.disk.random.IntN(3) == 0 || l.first != l.durable.first {
		return l.durable
	}
	both := 0
	for both < len(l.frames) && both < len(l.durable.frames) && &l.frames[both][0] == &l.durable.frames[both][0] {
		both++
	}
	keep := both + l.disk.random.IntN(len(l.frames)-both+1)
	return l.cut(l.first + uint64(keep) - 1)
}

// dropStates removes some of the states that were saved recently.
func (l *memLog) dropStates() {
	kept := l.states[:0]
	for _, s := range l.states {
		if l.disk.cluster.Now()-s.at > settled || l.disk.random.IntN(2) == 0 {
			kept = append(kept, s)
		}
	}
	l.states = kept
}
