package elections

import "time"

// patience is how long no election may succeed before the remaining ones count as hopeless.
const patience = 10 * time.Second

// Possible reports whether a partition is replicated, and has enough running replicas to elect a leader.
func Possible(running, replicas int) bool { return running > max(1, replicas/2) }

// Progress follows the number of partitions without a leader in which an election is Possible. The zero value has seen none.
type Progress struct {
	fewest int
	until  time.Time
}

// Observe takes the number of such partitions, and returns how many are worth waiting for.
func (p *Progress) Observe(count int, now time.Time) int {
	if p.until.IsZero() || count < p.fewest {
		p.fewest, p.until = count, now.Add(patience)
	}
	if now.After(p.until) {
		return 0
	}
	return count
}
