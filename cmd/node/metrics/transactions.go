package metrics

import (
	"time"

	"github.com/troupe/troupe/coordinator/txn"
)

// transactionStats describes the transactions that this node coordinates. oldest is the age of the oldest open one.
type transactionStats struct {
	txn.Stats
	oldest time.Duration
}

var transactionMetrics = table[transactionStats]{
	{newDesc("transactions", "open", "Open transactions that this node coordinates."), gauge,
		func(s *transactionStats) float64 { return float64(s.Open) }},
	{newDesc("transactions", "oldest_seconds", "Age of the oldest open transaction that this node coordinates, 0 if there is none."), gauge,
		func(s *transactionStats) float64 { return s.oldest.Seconds() }},
	{newDesc("transactions", "missing_markers",
		"Partitions that have not confirmed the end of a transaction. `troupe txn why` names those of one transaction."), gauge,
		func(s *transactionStats) float64 { return float64(s.MissingMarkers) }},
	{newDesc("transactions", "committed_total", "Transactions that were committed."), counter,
		func(s *transactionStats) float64 { return float64(s.Committed) }},
	{newDesc("transactions", "aborted_total",
		"Transactions that were aborted by their producer, by its successor or by an operator."), counter,
		func(s *transactionStats) float64 { return float64(s.Aborted) }},
	{newDesc("transactions", "timed_out_total", "Transactions that were aborted because they exceeded their timeout."), counter,
		func(s *transactionStats) float64 { return float64(s.TimedOut) }},
}

func (m *Meter) transactionStats() transactionStats {
	s := transactionStats{Stats: m.parts.Transactions.Stats()}
	if !s.Oldest.IsZero() {
		s.oldest = max(0, m.o.Clock.Now().Sub(s.Oldest))
	}
	return s
}
