package importer

// sightings tell how far a copy with a backlog is behind. Timestamps can't, since producers set them. The ends that fetches report can: a
// copy that has reached one has all records of that moment. Times are in milliseconds.
type sightings struct {
	// ahead are the ends that have not been reached, in ascending order.
	ahead []sighting
	// heard is when the source has last said where the partition ends.
	heard int64
}

// sighting is a high watermark of the source, and when it had that.
type sighting struct {
	end, at int64
	// outageEnded is when the end was first seen, if the source had not been heard for long before. Otherwise it is 0.
	outageEnded int64
}

const (
	// sightingSpacing is the share of the lag by which sightings are apart, and so by which the lag can be too high. It keeps them few.
	sightingSpacing = 16
	outageMillis    = 10_000
)

// note adds a sighting, and returns the last moment of which the records before next are all, or 0 if it has learned of none.
//
// Of the records that were there at first, or have arrived during an outage, only their timestamps tell the age. So the newest one counts
// until their end is reached, unless the producer's clock is evidently ahead.
func (s *sightings) note(seen sighting, next, newest int64) (asOf int64) {
	if s.heard == 0 || seen.at-s.heard > outageMillis {
		seen.outageEnded = seen.at
	}
	if s.heard = seen.at; next >= seen.end {
		s.ahead = nil
		return seen.at
	}
	for len(s.ahead) > 0 && s.ahead[0].end <= next {
		asOf, s.ahead = s.ahead[0].at, s.ahead[1:]
	}
	switch last := len(s.ahead) - 1; {
	case last >= 0 && s.ahead[last].end == seen.end:
		s.ahead[last].at = seen.at
	case last < 0 || seen.outageEnded > 0 || seen.at-s.ahead[last].at >= (seen.at-s.ahead[0].at)/sightingSpacing:
		s.ahead = append(s.ahead, seen)
	}
	if newest <= s.ahead[0].outageEnded {
		return max(asOf, newest)
	}
	return asOf
}
