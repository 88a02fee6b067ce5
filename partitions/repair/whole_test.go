package repair

import (
	"testing"
	"time"
)

func TestAnswerIncludesWhatTheLeaderHadWhenItWasFirstAsked(t *testing.T) {
	var q Requests
	now := time.Unix(100, 0)
	for _, tt := range []struct {
		name                            string
		member, number, term, end, want uint64
	}{
		{"the first request", 2, 7, 1, 10, 10},
		{"another member's", 3, 7, 1, 15, 15},
		{"a repeated one", 2, 7, 1, 20, 10},
		{"another number", 2, 8, 1, 30, 30},
		{"another term", 2, 8, 2, 40, 40},
	} {
		now = now.Add(time.Second)
		if got := q.Note(tt.member, tt.number, tt.term, tt.end, now); got != tt.want {
			t.Errorf("%s: got index %d, want %d", tt.name, got, tt.want)
		}
	}
	q.Expire(now)
	if !q.Has(2) || q.Has(3) {
		t.Errorf("got the recent request: %v, and the old one: %v; want only the recent one", q.Has(2), q.Has(3))
	}
}
