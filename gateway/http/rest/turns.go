package rest

import "time"

// longestRound bounds how long a stream's partitions wait for one that is slow, offline or in object storage.
const longestRound = 250 * time.Millisecond

// turns has the partitions of a stream that have a backlog fetch once in each round. This node's partitions return their records
// first, so they would otherwise take most of a busy stream. A partition without a backlog neither waits nor is waited for.
type turns struct {
	// awaited are still fetching in the round that ends at end. waiting have had their turn.
	awaited map[int]bool
	waiting []int
	end     time.Time
}

// finish ends a partition's turn. With a backlog, it gets the next one from due.
func (t *turns) finish(index int, hasBacklog bool) {
	delete(t.awaited, index)
	if hasBacklog {
		t.waiting = append(t.waiting, index)
	}
}

// due begins the next round if the last one is over, and returns its partitions. A late one joins again when its fetch returns.
func (t *turns) due(now time.Time) []int {
	if len(t.waiting) == 0 || len(t.awaited) > 0 && now.Before(t.end) {
		return nil
	}
	next := t.waiting
	*t = turns{awaited: map[int]bool{}, end: now.Add(longestRound)}
	for _, index := range next {
		t.awaited[index] = true
	}
	return next
}
