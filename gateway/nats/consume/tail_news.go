package consume

import (
	"encoding/binary"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

const newsPrefix = "troupe.news.tails."

// NewsSubject returns the subject of the bus on which leaders announce the records of tails to a node. Its messages go to
// Consumers.HearNews.
func NewsSubject(node msg.NodeID) string { return newsPrefix + strconv.Itoa(int(node)) }

// feedsLevel is the feature level from which on every node has feeds.
const feedsLevel = 13

// A leader repeats its last announcement, which a broken route may have lost, after 1, 2, 4 … lastReminder times reminderInterval.
const reminderInterval, lastReminder = time.Second, 32

// Bus is the node's NATS server. Its methods have the contracts of those of bus.Bus.
type Bus interface {
	Publish(subject string, data []byte) error
	HasLocalSubscribers(subject string) bool
	NodesWithSubscribers(subject string) []msg.NodeID
	GatherSubscribers(subject string) bus.Audience
	SplitsQueueGroup(subject string) bool
}

// tailNews says that a partition's tail has got to End. On the bus it is big-endian, and the topic's name follows.
type tailNews struct {
	Leader    msg.NodeID
	Epoch     int32
	Partition msg.TopicPartition
	// From is the End of the leader's last announcement, or where its tail has begun.
	From, End int64
	// Sent means that the leader has sent the records to all subscribers itself. Only Partition and End count then.
	Sent bool
}

func (tailNews) Bytes() int { return 0 }

// sendsItself reports whether a leader has to send the records of a topic to the subscribers of all nodes. An earlier release would not
// read them, and only NATS can share them among the members of a queue group on several nodes.
func (c *Consumers) sendsItself(topic string) bool {
	return c.o.Image().Level() < feedsLevel || c.o.Bus.SplitsQueueGroup(protocol.TailSubject(topic)) ||
		c.o.Bus.SplitsQueueGroup(protocol.ASCIITailSubject(topic))
}

// announceTail leaves the stable records to the feeds of the nodes.
func (r *reader) announceTail(c *actors.Context, state *msg.State) {
	r.tail.more = false
	switch {
	case r.tail.catchUp(state):
		r.announce(tailNews{Epoch: state.Epoch, From: r.tail.next, End: state.LastStable})
		r.tail.next, r.tail.quiet, r.tail.announced = state.LastStable, 0, c.Now()
		r.scheduleReminder(c)
	case !r.tail.begun && r.tail.next == state.LastStable:
		// A feed that was cut off, or whose leader has failed, would otherwise wait for the next record to catch up.
		r.announce(tailNews{Epoch: state.Epoch, From: state.LastStable, End: state.LastStable})
	}
	r.tail.begun = true
}

// announceSent keeps the feeds from reading what this leader has sent.
func (r *reader) announceSent() { r.announce(tailNews{End: r.tail.next, Sent: true}) }

// announce tells only the nodes with subscribers, so that a tail costs no more in a larger cluster.
func (r *reader) announce(news tailNews) {
	news.Leader, news.Partition = r.c.o.Node, r.id
	r.c.passToFeed(r.at.Topic, news)
	data, _ := binary.Append(nil, binary.BigEndian, &news) // all fields have a fixed size
	data = append(data, r.at.Topic...)
	for _, node := range r.c.otherNodesTailing(r.at.Topic) {
		if err := r.c.o.Bus.Publish(NewsSubject(node), data); err != nil {
			r.c.o.Log.Debug().Err(err).Msg("the records of a tail could not be announced to another node")
		}
	}
}

func (c *Consumers) otherNodesTailing(topic string) []msg.NodeID {
	nodes := append(c.o.Bus.NodesWithSubscribers(protocol.TailSubject(topic)),
		c.o.Bus.NodesWithSubscribers(protocol.ASCIITailSubject(topic))...)
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// tailReminder is the timer of scheduleReminder.
type tailReminder struct{}

func (tailReminder) Bytes() int { return 0 }

func (r *reader) scheduleReminder(c *actors.Context) {
	if !r.reminds {
		r.reminds = true
		c.After(reminderInterval, tailReminder{})
	}
}

// remind announces no records, so that a node with a new subscriber does not begin with old ones.
func (r *reader) remind(c *actors.Context) {
	r.reminds = false
	r.tail.quiet++
	if !r.tail.on || r.tail.quiet > lastReminder {
		return
	}
	if p, view := r.c.o.Broker.Reader().Led(r.id); p != nil && r.tail.quiet&(r.tail.quiet-1) == 0 && !r.tail.atEnd {
		r.announce(tailNews{Epoch: view.State().Epoch, From: r.tail.next, End: r.tail.next})
	}
	r.scheduleReminder(c)
}

// HearNews takes a message on this node's NewsSubject. It does not block.
func (c *Consumers) HearNews(data []byte) {
	var news tailNews
	if n, err := binary.Decode(data, binary.BigEndian, &news); err == nil {
		c.passToFeed(string(data[n:]), news)
	}
}
