package kafka

import (
	"slices"
	"time"
)

// Reading an idle partition returns no records and does not open it. A Wait does. Clients know nothing of that, so records that
// are there must arrive also for a fetch that would not wait.

// openingWait is how long a fetch without a max wait waits for idle partitions to open, for object storage, or for a sync.
const openingWait = time.Second

// awaitsOpening reports whether the only records for the response are in idle partitions, or in object storage.
func (f *fetch) awaitsOpening(a *fetchAnswer) bool {
	return a.bytes == 0 && slices.ContainsFunc(f.parts, func(p fetchPart) bool { return p.opening || p.miss != nil })
}

// openForNextFetch opens the idle partitions that a response leaves out. Otherwise busy partitions would starve them.
func (f *fetch) openForNextFetch() {
	for i := range f.parts {
		if p := &f.parts[i]; p.opening {
			wait := p.wait(f.isolation)
			wait.Waiter = nobody{}
			_ = p.replica.Post(&wait) // if the partition has stopped, the next fetch returns that error
		}
	}
}

// nobody is a msg.Waiter that needs no notice.
type nobody struct{}

func (nobody) Wake()         {}
func (nobody) Expired() bool { return true }
