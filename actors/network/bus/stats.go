package bus

// Stats is a snapshot of the bus's metrics.
type Stats struct {
	// Routes is the number of established routes to other nodes' servers.
	Routes int
	// Heard is the number of nodes whose beats this node receives.
	Heard int
	// Dropped counts the messages, since the start, that were lost because a subscriber was too slow.
	Dropped uint64
}

// Stats returns the current metrics.
func (b *Bus) Stats() Stats {
	stats := Stats{Routes: b.server.NumRoutes()}
	b.mu.Lock()
	defer b.mu.Unlock()
	stats.Heard = len(b.presence.Live(b.clock.Now()))
	for _, s := range b.subscriptions {
		// Dropped fails only for a closed subscription.
		if n, err := s.Dropped(); err == nil {
			stats.Dropped += uint64(n)
		}
	}
	return stats
}
