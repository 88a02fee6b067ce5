package conn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// SetLibrary records what the client has said about its software. It must be called on the connection's goroutine.
func (c *Connection) SetLibrary(name, version string) {
	c.library, c.version = activity.Clip(name), activity.Clip(version)
}

// countRequest counts a call for its client, unless it is one of those that establish who that is.
func (c *Connection) countRequest(call *Call) {
	switch kmsg.Key(call.api.Key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return
	}
	from := c.client.Load()
	counters := c.usage.Use(c.server.Activity, activity.Client{Protocol: activity.Kafka, User: from.Principal.Name, Address: from.Address,
		ID: call.ClientID, Library: c.library, Version: c.version})
	counters.Add(activity.Requests, 1)
	counters.Add(activity.BytesIn, call.Size())
}

// Counters returns those of the call's client, or nil.
func (c *Call) Counters() *activity.Counters { return c.conn.usage.Counters() }

// Produced counts a valid batch.
func (c *Call) Produced(to msg.TopicPartition, records int) {
	c.conn.usage.Carried(records)
	c.Counters().Produced(to, 1, records)
}

// Arrived returns when the last byte of the request was read.
func (c *Call) Arrived() time.Time { return c.startTime }
