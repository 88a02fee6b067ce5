package importer

// sightings tell how far a copy with a backlog is behind. Timestamps can't, since producers set them. The ends that fetches report can: a
// copy that has reached one has all records of that moment. Times are in milliseconds.
type sightings struct {
	// ahead are the ends that have not been reached, in ascending order.
	ahead []sighting
	// first is the time of the first sighting, and reached is set once any end was reached.
	first   int64
	reached bool
}

// sighting is a high watermark of the source, and when it had that.
type sighting struct{ end, at int64 }

// sightingSpacing is the share of the lag by which sightings are apart, and so by which the lag can be too high. It keeps them few.
const sightingSpacing = 16

// note adds a sighting, and returns the last moment of which the records before next are all, or 0 if it has learned of none.
//
// Of the records that were there at first, only their timestamps tell the age. So the newest one counts until an end is reached, unless
// the producer's clock is evidently ahead.
func (s *sightings) note(seen sighting, next, newest int64) (asOf int64) {
	if s.first == 0 {
		s.first = seen.at
	}
	if next >= seen.end {
		s.ahead, s.reached = nil, true
		return seen.at
	}
	for len(s.ahead) > 0 && s.ahead[0].end <= next {
		asOf, s.ahead, s.reached = s.ahead[0].at, s.ahead[1:], true
	}
	switch last := len(s.ahead) - 1; {
	case last >= 0 && s.ahead[last].end == seen.end:
		s.ahead[last] = seen
	case last < 0 || seen.at-s.ahead[last].at >= (seen.at-s.ahead[0].at)/sightingSpacing:
		s.ahead = append(s.ahead, seen)
	}
	if !s.reached && newest <= s.first {
		return newest
	}
	return asOf
}
