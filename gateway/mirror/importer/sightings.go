package importer

// sightings measure a copy's lag in time by the source's high watermarks, since producers control the timestamps. A copy that has reached a
// high watermark has all records that the source had when it reported that watermark. Times are in milliseconds.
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
	// Sightings are at least lag/sightingSpacing apart. That bounds their number, and overstates the lag by at most as much.
	sightingSpacing = 16
	outageMillis    = 10_000
)

// note adds a sighting. It returns the latest time at which the source had no record from offset next on, or 0 if none is known.
//
// The age of a backlog from before the start, or from an outage, is known only from timestamps. Until that backlog is copied, note returns
// newest, the latest copied timestamp, unless the producer's clock is evidently ahead.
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
