//troupe:norace

package member

import (
	"testing"
	"time"
)

func TestSessionDoesNotTimeOutWhileItsPullIsHeldForDecoding(t *testing.T) {
	now := time.UnixMilli(1_700_000_000_000)
	p := &partition{fetch: &fetching{token: 1}}
	m := &Member{now: now, lastRequest: now, demand: &demand{records: 1, bytes: 1}, heartbeatInFlight: true}
	m.decodeLarge(p, nil)
	now = now.Add(m.sessionTimeout())
	if m.Tick(now); m.demand == nil {
		t.Fatal("got the pull ended by the session timeout, want it held")
	}
	now = now.Add(m.sessionTimeout() - time.Millisecond)
	if m.Decoded(now, 1, Decoded{}); !m.lastRequest.Equal(now) {
		t.Errorf("got a session timeout that counts from %v, want from the end of the decoding at %v", m.lastRequest, now)
	}
}
