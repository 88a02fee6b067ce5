package metrics

import (
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/nats/access"
	"github.com/troupe/troupe/gateway/nats/publish"
)

var publisherMetrics = table[publish.Stats]{
	{newDesc("native", "messages_total", "Messages from NATS clients received by this node."), counter,
		func(s *publish.Stats) float64 { return float64(s.Messages) }},
	{newDesc("native", "bytes_total", "Bytes of messages from NATS clients, headers and payloads."), counter,
		func(s *publish.Stats) float64 { return float64(s.Bytes) }},
	{newDesc("native", "appends_total", "Appends to partitions with messages from NATS clients."), counter,
		func(s *publish.Stats) float64 { return float64(s.Appends) }},
	{newDesc("native", "forwarded_total", "Messages forwarded to the leaders of their partitions on other nodes."), counter,
		func(s *publish.Stats) float64 { return float64(s.Forwarded) }},
	{newDesc("native", "acknowledged_total", "Messages acknowledged with their offsets."), counter,
		func(s *publish.Stats) float64 { return float64(s.Acknowledged) }},
	{newDesc("native", "refused_total", "Messages rejected with an error."), counter,
		func(s *publish.Stats) float64 { return float64(s.Refused) }},
	{newDesc("native", "duplicates_total", "Messages recognised as duplicates and not appended again."), counter,
		func(s *publish.Stats) float64 { return float64(s.Duplicates) }},
	{newDesc("native", "lost_total", "Messages that were not appended, and whose publishers did not request an acknowledgement."), counter,
		func(s *publish.Stats) float64 { return float64(s.Lost) }},
	{newDesc("native", "warned_total", "Messages without a reply subject that were accepted with a header that has no effect."), counter,
		func(s *publish.Stats) float64 { return float64(s.Warned) }},
	{newDesc("native", "stalls_total", "Number of times that the NATS gateway paused reading to slow publishers down."), counter,
		func(s *publish.Stats) float64 { return float64(s.Stalls) }},
	{newDesc("native", "connections_broken_total",
		"Number of times that the NATS gateway lost its internal connection, with the messages in flight on it."), counter,
		func(s *publish.Stats) float64 { return float64(s.Broken) }},
	{newDesc("native", "held_bytes", "Bytes of messages that have not yet been appended or forwarded."), gauge,
		func(s *publish.Stats) float64 { return float64(s.Held) }},
}

var consumerMetrics = table[groups.Stats]{
	{newDesc("native", "members", "Group members that read over NATS or HTTP through this node."), gauge,
		func(s *groups.Stats) float64 { return float64(s.Members) }},
	{newDesc("native", "delivered_total", "Messages delivered to group members over NATS or HTTP."), counter,
		func(s *groups.Stats) float64 { return float64(s.Delivered) }},
}

var loginMetrics = table[access.Stats]{
	{newDesc("native", "logged_in", "NATS clients that are authenticated."), gauge,
		func(s *access.Stats) float64 { return float64(s.Clients) }},
	{newDesc("native", "accounts", "Accounts of NATS clients that are authenticated: one for each principal and address."), gauge,
		func(s *access.Stats) float64 { return float64(s.Accounts) }},
	{newDesc("native", "unauthorized_total", "Messages from NATS clients that had no permission to send them."), counter,
		func(s *access.Stats) float64 { return float64(s.Refused) }},
	{newDesc("native", "dropped_total",
		"Messages to NATS clients that were dropped because the client read too slowly, or had used up its quota."), counter,
		func(s *access.Stats) float64 { return float64(s.Dropped) }},
}
