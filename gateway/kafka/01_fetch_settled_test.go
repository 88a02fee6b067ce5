package kafka

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/test/poll"
)

// poll sends a request of the session that waits for records of any of parts, calls act while it waits, and returns the number of
// the only partition in the answer and its error.
func (c *sessionClient) poll(parts []*fakePartition, act func()) (partition int32, code int16) {
	c.Helper()
	req := newFetchRequest(c.version, "topic", 0)
	req.Topics, req.SessionID, req.SessionEpoch = nil, c.id, c.epoch
	c.epoch++
	c.send(req)
	for i, p := range parts {
		poll.Until(c, "the waiter at partition "+strconv.Itoa(i), func() bool { return p.waiterCount() == 1 })
	}
	act()
	_, body := c.receive()
	resp := decodeReply[*kmsg.FetchResponse](c, req, body)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		c.Fatalf("got %+v, want one partition", resp.Topics)
	}
	return resp.Topics[0].Partitions[0].Partition, resp.Topics[0].Partitions[0].ErrorCode
}

func TestSettledPartitionsKeepTheirWaiters(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 3)
	_, addr := env.startServer()
	c := &sessionClient{client: dial(t, addr), version: 13}
	c.expectFetch("a full request", 0, []int32{0, 1, 2}, nil, 0, "0 1 2")
	for round := range int64(3) {
		if got, code := c.poll(parts, func() { parts[1].append("a") }); got != 1 || code != 0 {
			t.Fatalf("got partition %d and error %d, want the record of partition 1", got, code)
		}
		c.expectFetch("the client continues after the record", round+1, []int32{1}, nil, 0, "")
	}
	if posts := parts[0].posts(); posts != 1 {
		t.Errorf("partition 0, which never changed, got %d messages from 3 fetches that waited, want 1", posts)
	}
	if got, _ := c.poll(parts, func() { parts[0].append("b") }); got != 0 {
		t.Errorf("got partition %d, want the record of partition 0", got)
	}
}

func TestSettledPartitionIsReadAgainWhenTheRightsChange(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 1)
	_, addr := env.startServer(env.withRights)
	env.grant(rights.Consume, "topic")
	c := &sessionClient{client: dial(t, addr), version: 12}
	c.expectFetch("a full request", 0, []int32{0}, nil, 0, "0")
	c.expectFetch("nothing new", 0, nil, nil, 0, "")
	if _, code := c.poll(parts, func() { env.revoke(rights.Consume, "topic") }); code != noTopicRight {
		t.Errorf("got error %d, want %d", code, noTopicRight)
	}
}

func TestWaitersOfClosedSessionExpire(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 2)
	_, addr := env.startServer()
	c := &sessionClient{client: dial(t, addr), version: 13}
	c.expectFetch("a full request", 0, []int32{0, 1}, nil, 0, "0 1")
	c.poll(parts, func() { parts[1].append("a") })
	waiter := parts[0].waits[0].Waiter
	if waiter.Expired() {
		t.Error("the waiter at the settled partition has expired, although the session goes on")
	}
	c.epoch = finalSessionEpoch
	c.expectFetch("the last request", 0, []int32{0}, nil, 0, "0")
	if !waiter.Expired() {
		t.Error("the waiter has not expired, although the session is closed")
	}
}
