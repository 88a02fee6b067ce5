package metrics

import (
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/gateway/broker/share"
)

// shareMetrics are about the partitions that this node leads.
var shareMetrics = table[share.Stats]{
	{newDesc("share", "groups", "Share groups that are in use in partitions led here."), gauge,
		func(s *share.Stats) float64 { return float64(s.Groups) }},
	{newDesc("share", "partitions", "Partitions led here that share groups use, once for each group."), gauge,
		func(s *share.Stats) float64 { return float64(s.Partitions) }},
	{newDesc("share", "delivered_total", "Deliveries of records to share groups, with the repeated ones."), counter,
		func(s *share.Stats) float64 { return float64(s.Delivered) }},
	{newDesc("share", "accepted_total", "Records that workers have accepted."), counter,
		func(s *share.Stats) float64 { return float64(s.Accepted) }},
	{newDesc("share", "released_total", "Deliveries that workers have released for another attempt."), counter,
		func(s *share.Stats) float64 { return float64(s.Released) }},
	{newDesc("share", "rejected_total", "Records that workers have rejected."), counter,
		func(s *share.Stats) float64 { return float64(s.Rejected) }},
	{newDesc("share", "expired_locks_total", "Deliveries whose lock expired without an acknowledgement."), counter,
		func(s *share.Stats) float64 { return float64(s.Expired) }},
	{newDesc("share", "dead_lettered_total", "Records that were given up, and whose dead letter is written."), counter,
		func(s *share.Stats) float64 { return float64(s.DeadLettered) }},
	{newDesc("share", "dropped_total", "Records that were given up in groups without a dead-letter topic."), counter,
		func(s *share.Stats) float64 { return float64(s.Dropped) }},
	{newDesc("share", "dead_letter_failures_total", "Failed attempts to write dead letters. Each is repeated after a second."), counter,
		func(s *share.Stats) float64 { return float64(s.LetterFailures) }},
}

// shareLossMetrics are about the groups that this node coordinates.
var shareLossMetrics = table[*group.Losses]{
	{newDesc("share", "lost_total", "Offsets that retention or DeleteRecords removed before a share group coordinated here finished them."),
		counter, func(l **group.Losses) float64 { return float64((*l).Lost.Load()) }},
	{newDesc("share", "expiring_records", "Unfinished records of share groups coordinated here that have used 75 % of their retention."),
		gauge, func(l **group.Losses) float64 { return float64((*l).Expiring.Load()) }},
}
