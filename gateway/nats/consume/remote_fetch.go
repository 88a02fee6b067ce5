package consume

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
)

// remoteFetch is a session's fetch that waits at a leader on another node. If that leader dies there will be no answer,
// so each node regularly checks whether the partition has a new leader.
type remoteFetch struct {
	partition msg.TopicPartition
	place     member.Place
	leader    msg.NodeID
	until     time.Time // when the session gives up on its own
}

// remoteFetchID identifies such a fetch.
type remoteFetchID struct{ session, token int64 }

// trackRemoteFetch registers a fetch that was sent.
func (c *Consumers) trackRemoteFetch(session int64, f *member.Fetch, until time.Time) {
	led, _ := c.o.Directory.Leadership(f.Partition)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remoteFetches[remoteFetchID{session, f.Token}] = remoteFetch{partition: f.Partition, place: f.Place, leader: led.Leader, until: until}
}

// checkRemoteFetches makes sessions repeat their fetches from nodes that no longer lead the partition.
func (c *Consumers) checkRemoteFetches() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Clock.Now()
	for asked, f := range c.remoteFetches {
		led, _ := c.o.Directory.Leadership(f.partition)
		moved := led.Leader != msg.NoNode && led.Leader != f.leader
		if !moved && now.Before(f.until) {
			continue
		}
		delete(c.remoteFetches, asked)
		if s := c.byNumber[asked.session]; s != nil && moved {
			_ = s.ref.Post(&remoteAnswer{token: asked.token, err: notLeader(f.place)}) // if the mailbox is full, the fetch times out later
		}
	}
}
