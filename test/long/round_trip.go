package long

import (
	"os"
	"time"
)

// RoundTrip returns the round trip between the nodes of a test: that of TROUPE_ROUND_TRIP, such as 150ms, or else the usual one.
func RoundTrip(usual time.Duration) time.Duration {
	if d, err := time.ParseDuration(os.Getenv("TROUPE_ROUND_TRIP")); err == nil {
		return d
	}
	return usual
}
