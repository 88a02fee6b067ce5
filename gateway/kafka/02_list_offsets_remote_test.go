package kafka

import (
	"testing"
	"time"
)

func TestRemoteSearchWaitsForTheTimeoutOfTheRequest(t *testing.T) {
	for millis, want := range map[int32]time.Duration{0: remoteSearchTimeout, 1000: time.Second, 300_000: 5 * time.Minute} {
		l := offsetListing{req: newListOffsetsRequest(10, "topic", 0, -1, 1, 0)}
		l.req.TimeoutMillis = millis
		if got := l.timeout(); got != want {
			t.Errorf("a request with %d ms: got %v, want %v", millis, got, want)
		}
	}
}
