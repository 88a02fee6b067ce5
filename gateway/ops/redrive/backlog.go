package redrive

import (
	"context"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// countingReads limits the fetches of one count, which pages repeat every few seconds.
const countingReads = 4

// Backlog counts the dead letters of a share group that have not been sent back.
type Backlog struct {
	Group   string `json:"group"`
	Waiting int64  `json:"waiting"`
	// Exact is false if Waiting is an upper bound. It then includes offsets that were not read, which may be other groups' letters.
	Exact bool `json:"exact"`
}

// Backlog counts what a run would look at, and changes nothing. It returns nil if the group has no dead-letter topic that the client may
// read. The caller checks that the client may describe the group. ctx has the reservation of the request.
func (s *Sender) Backlog(ctx context.Context, client *auth.Client, group string) (*Backlog, error) {
	t := &step{broker: s.Broker(), authority: s.Authority, client: client, group: group, read: map[Origin]bool{},
		bookmarks: map[int32]bookmark{}}
	topic := t.broker.Shares().Config(group).DeadLetters
	if topic == "" || !rights.ListedRecords.Shows(s.Authority, client, topic) {
		return nil, nil
	}
	found := &Backlog{Group: group, Exact: true}
	if _, exists := t.broker.Admin().Image().Topic(topic); !exists {
		return found, nil
	}
	if err := t.prepare(ctx, Plan{}); err != nil {
		return nil, err
	}
	for reads := 0; t.dropFinished() > 0 && reads < countingReads; reads++ {
		r := &t.Next.Ranges[0]
		mark, _ := t.bookmarkAt(r)
		b, err := t.readLetters(ctx, r, &mark)
		if err != nil { // as behind an open transaction; the upper bound holds nevertheless
			break
		}
		t.bookmarks[r.Partition] = mark
		found.Waiting, r.From = found.Waiting+int64(len(b.letters)), b.next
	}
	unread := t.dropFinished()
	found.Waiting, found.Exact = found.Waiting+unread, unread == 0
	return found, nil
}
