package publish

import (
	"container/list"
	"sync"
)

// maxWaiters bounds the functions that wait in unanswered, since clients can send marks, too.
const maxWaiters = 1000

// unanswered has the appends whose publishers wait for a response, oldest first, and between them the functions that wait for all
// earlier ones. It is safe for concurrent use.
type unanswered struct {
	mu      sync.Mutex
	all     list.List // of *pendingAppend and func(); the first is an append
	waiters int
}

func (u *unanswered) add(q *pendingAppend) *list.Element {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.all.PushBack(q)
}

// remove removes an append whose responses are sent. e may be nil.
func (u *unanswered) remove(e *list.Element) {
	if e == nil {
		return
	}
	var due []func()
	u.mu.Lock()
	for u.all.Remove(e); u.all.Len() > 0; u.all.Remove(u.all.Front()) {
		f, isWaiter := u.all.Front().Value.(func())
		if !isWaiter {
			break
		}
		due = append(due, f)
	}
	u.waiters -= len(due)
	u.mu.Unlock()
	for _, f := range due {
		f()
	}
}

// after calls f when the present appends have their responses. It returns false instead if too many functions wait.
func (u *unanswered) after(f func()) bool {
	u.mu.Lock()
	none, hasRoom := u.all.Len() == 0, u.waiters < maxWaiters
	if !none && hasRoom {
		u.all.PushBack(f)
		u.waiters++
	}
	u.mu.Unlock()
	if none {
		f()
	}
	return hasRoom
}

func (u *unanswered) appends() (all []*pendingAppend) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for e := u.all.Front(); e != nil; e = e.Next() {
		if q, is := e.Value.(*pendingAppend); is {
			all = append(all, q)
		}
	}
	return all
}
