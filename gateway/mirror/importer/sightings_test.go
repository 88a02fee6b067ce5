package importer

import "testing"

// The source gets a record each millisecond, so offsets are times. The copy falls behind for an hour.
func TestLagOfABacklogFollowsFromTheSourcesEndsWhateverTheTimestamps(t *testing.T) {
	const began, hour = 1_000_000_000, 3_600_000
	for _, ahead := range []int64{0, hour, -hour} {
		var s sightings
		asOf := s.note(sighting{end: began, at: began}, began, 0)
		for now := int64(began + 10); now < began+hour; now += 10 {
			next := began + (now-began)/2
			asOf = max(asOf, s.note(sighting{end: now, at: now}, next, next+ahead))
			if got, want := now-asOf, now-next; got < want || got > want+want/6+10 || len(s.ahead) > 100 {
				t.Fatalf("with a clock %d ms ahead: got a lag of %d ms from %d sightings, want %d ms or a little more, from at most 100",
					ahead, got, len(s.ahead), want)
			}
		}
	}
}

func TestLagOfAFirstCopyFollowsFromTimestampsUnlessTheyAreInTheFuture(t *testing.T) {
	var s sightings
	for _, c := range []struct{ now, next, newest, want int64 }{{1000, 10, 400, 400}, {2000, 20, 1500, 0}, {3000, 50, 9000, 3000}} {
		if got := s.note(sighting{end: 50, at: c.now}, c.next, c.newest); got != c.want {
			t.Errorf("at offset %d of 50, with the timestamp %d: got the moment %d, want %d", c.next, c.newest, got, c.want)
		}
	}
}

func TestLagFallsWhileTheBacklogOfAnOutageIsCopied(t *testing.T) {
	var s sightings
	s.note(sighting{end: 1000, at: 1000}, 1000, 1000)
	for now, next := int64(60_000), int64(10_000); next < 60_000; now, next = now+1000, next+10_000 {
		if got := s.note(sighting{end: now, at: now}, next, next); got != next {
			t.Errorf("at %d ms: got the moment %d, want %d", now, got, next)
		}
	}
}
